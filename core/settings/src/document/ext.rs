//! What the library and its bindings do with a [`Document`], and programs do not.

use std::sync::Arc;
use std::time::Duration;

use super::Document;
use crate::report::Stamp;
use crate::tree::flatten::{Leaves, flatten};
use crate::tree::key_map::KeyMap;
use crate::tree::path::Node;
use crate::tree::raw_value::RawMap;
use common::error::Result;

/// The internal methods of [`Document`]. The core does not re-export this trait, and rustdoc must not list it there.
#[doc(hidden)]
pub trait DocumentExt {
    /// Creates a document that also knows how its values were written.
    fn from_raw(raw: RawMap) -> Self;

    /// The values, and how they were written.
    fn raw(&self) -> Arc<RawMap>;

    /// As [`DocumentExt::raw`]; None if the document was made of plain values.
    fn written(&self) -> Option<&RawMap>;

    /// The number of leaves: scalars, lists and empty maps.
    fn value_count(&self) -> usize;

    /// Whether it has no entries.
    fn has_no_entries(&self) -> bool;

    /// For a document that was read from YAML: whether the text had no map at all, not even `{}`.
    fn is_from_empty_text(&self) -> bool;

    /// Returns what builds the snapshot of these merged values, as it will be if they are accepted as they are.
    fn as_accepted(&self) -> impl Fn() -> Self + Send + Sync + use<Self>;

    /// The leaves as they are stored in etcd.
    fn leaves(&self, op: &'static str) -> Result<Leaves>;

    /// Remembers how the numbers are written in `json`, from which this document was made.
    fn with_texts_of_json(self, json: &str) -> Self;

    /// Sets what [`Document::warnings`] returns.
    fn with_warnings(self, warnings: Vec<String>) -> Self;

    /// Sets for how long a document from a cache may have been out of date.
    fn with_age(self, age: Option<Duration>) -> Self;

    /// Sets what identifies a document that was read from a store.
    fn with_stamp(self, stamp: Stamp) -> Self;
}

impl DocumentExt for Document {
    fn from_raw(raw: RawMap) -> Self {
        Self::from_shared_raw(Arc::new(raw))
    }

    fn raw(&self) -> Arc<RawMap> {
        Arc::clone(self.shared_raw())
    }

    fn written(&self) -> Option<&RawMap> {
        self.values.raw.get().map(Arc::as_ref).filter(|_| self.values.is_written)
    }

    fn value_count(&self) -> usize {
        fn count<N: Node>(map: &impl KeyMap<Value = N>) -> usize {
            map.pairs_from("").map(|(_, value)| value.entries().map_or(1, |below| count(below).max(1))).sum()
        }
        self.written().map_or_else(|| count(self.nested()), |raw| count(&raw.entries))
    }

    fn has_no_entries(&self) -> bool {
        self.written().map_or_else(|| self.nested().is_empty(), |raw| raw.entries.is_empty())
    }

    fn is_from_empty_text(&self) -> bool {
        !self.values.is_written && self.has_no_entries()
    }

    fn as_accepted(&self) -> impl Fn() -> Self + Send + Sync + use<> {
        let merged = self.raw();
        let default_paths = self.default_paths.clone();
        move || Self { default_paths: default_paths.clone(), ..Self::with_texts_of(&merged.to_plain_map(), &merged) }
    }

    fn leaves(&self, op: &'static str) -> Result<Leaves> {
        flatten(op, self.nested(), self.written())
    }

    fn with_texts_of_json(self, json: &str) -> Self {
        // YAML can read nearly all JSON, and keeps the original text of each scalar.
        let Ok(original) = Self::from_yaml(json) else { return self };
        let mut raw = RawMap::from(self.nested());
        raw.keep_source_text_of(&original.raw());
        Self::from_raw(raw).with_warnings(original.warnings)
    }

    fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings = warnings;
        self
    }

    fn with_age(mut self, age: Option<Duration>) -> Self {
        self.age = age;
        self
    }

    fn with_stamp(mut self, stamp: Stamp) -> Self {
        self.stamp = Some(Box::new(stamp));
        self
    }
}
