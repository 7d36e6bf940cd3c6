//! The configuration that was accepted. No I/O.

use std::sync::{Arc, OnceLock};

use super::Generation;
use crate::document::{Document, DocumentExt};
use crate::manager::fields::reading::Reading;
use crate::manager::setup::{RustType, Settings};
use crate::tree::declared_names::Names;
use crate::tree::raw_value::RawMap;
use crate::tree::value::Map;

/// The names of the operations in errors.
pub(crate) const READ: &str = "config.read";
pub(crate) const WRITE: &str = "config.write";

/// A configuration that was accepted.
pub(crate) struct ActiveConfig<V> {
    pub(crate) generation: Generation,
    /// The configuration as the caller has converted it.
    pub(crate) document: Arc<Map>,
    /// The merged document of all layers, before the caller converted it.
    pub(crate) merged: Arc<RawMap>,
    /// The base document that went into `merged`. None if nothing was read.
    pub(crate) base: Option<Arc<RawMap>>,
    pub(crate) value: V,
    /// What the program's type has read, if it is one of Rust.
    pub(crate) reading: Option<Arc<Reading>>,
    /// The values of the layers for fields that `document` lacks, such as those that pydantic excludes.
    pub(crate) unwritten: Map,
    pub(crate) names: Names,
    /// The result of `Snapshot::document`, which its first call builds.
    pub(crate) with_texts: OnceLock<Arc<Document>>,
}

impl<V> ActiveConfig<V> {
    pub(crate) fn document_with_texts(&self) -> Arc<Document> {
        let build = || Arc::new(Document::with_texts_of(&self.document, &self.merged).with_names(&self.names));
        Arc::clone(self.with_texts.get_or_init(build))
    }

    pub(crate) fn of_defaults(generation: Generation, settings: &Settings, value: V) -> Self {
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
            unwritten: Map::new(),
            names: settings.names.clone(),
            with_texts: OnceLock::new(),
        }
    }

    /// Whether the program has other values than with `other`.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        match (&self.reading, &other.reading) {
            (None, None) => self.document != other.document || self.unwritten != other.unwritten,
            (own, other) => own.as_ref().map(|it| &it.values) != other.as_ref().map(|it| &it.values),
        }
    }

    /// The values that the program has, in two parts.
    pub(crate) fn values(&self) -> [&Map; 2] {
        [self.reading.as_ref().map_or(&self.document, |reading| &reading.values), &self.unwritten]
    }

    /// A document with the names that the program's type knows.
    pub(crate) fn fields(&self) -> &Map {
        self.reading.as_ref().map_or(&self.document, |reading| &reading.fields)
    }
}
