//! The fuzz targets for configurations: those of the crate `settings`, and those of the layout in etcd.

use settings::document::{Document, DocumentExt};
pub(crate) use settings::fuzz::{duration, json, path, toml, yaml, yaml_edit};

pub(crate) use super::etcd::fuzz_history_copy as history_copy;
use super::etcd::stored_and_loaded;

/// A document is refused, or comes back from its keys and values in etcd as it was.
pub(crate) fn flatten(input: &[u8]) {
    let Ok(document) = Document::from_yaml_bytes(input) else { return };
    let Ok(leaves) = document.leaves("fuzz") else { return };
    assert_eq!(stored_and_loaded(&leaves), document);
}
