//! The configuration that was accepted. No I/O.

use std::sync::{Arc, OnceLock};

use super::layers::Generation;
use super::reading::Reading;
use super::setup::{RustType, Settings};
use crate::config::document::Document;
use crate::config::tree::declared_names::Names;
use crate::config::tree::raw_value::RawMap;
use crate::config::tree::value::Map;

/// The names of the operations in errors.
pub(super) const READ: &str = "config.read";
pub(super) const WRITE: &str = "config.write";

/// A configuration that was accepted.
pub(super) struct ActiveConfig<V> {
    pub(super) generation: Generation,
    /// The configuration as the caller has converted it.
    pub(super) document: Arc<Map>,
    /// The merged document of all layers, before the caller converted it.
    pub(super) merged: Arc<RawMap>,
    /// The base document that went into `merged`. None if nothing was read.
    pub(super) base: Option<Arc<RawMap>>,
    pub(super) value: V,
    /// What the program's type has read, if it is one of Rust.
    pub(super) reading: Option<Arc<Reading>>,
    pub(super) names: Names,
    /// The result of `Snapshot::document`, which its first call builds.
    pub(super) with_texts: OnceLock<Arc<Document>>,
}

impl<V> ActiveConfig<V> {
    pub(super) fn document_with_texts(&self) -> Arc<Document> {
        let build = || Arc::new(Document::with_texts_of(&self.document, &self.merged).with_names(&self.names));
        Arc::clone(self.with_texts.get_or_init(build))
    }

    pub(super) fn of_defaults(generation: Generation, settings: &Settings, value: V) -> Self {
        let (document, merged) = (Arc::clone(settings.defaults.shared_nested()), settings.defaults.raw());
        let reading =
            if let Some(RustType::WithDefaults(reading)) = &settings.rust_type { reading.clone() } else { None };
        Self {
            generation,
            document,
            merged,
            base: None,
            value,
            reading,
            names: settings.names.clone(),
            with_texts: OnceLock::new(),
        }
    }

    /// Whether the program has other values than with `other`.
    pub(super) fn differs_from(&self, other: &Self) -> bool {
        match (&self.reading, &other.reading) {
            (None, None) => self.document != other.document,
            (own, other) => own.as_ref().map(|it| &it.values) != other.as_ref().map(|it| &it.values),
        }
    }

    /// A document with the names that the program's type knows.
    pub(super) fn fields(&self) -> &Map {
        self.reading.as_ref().map_or(&self.document, |reading| &reading.fields)
    }
}
