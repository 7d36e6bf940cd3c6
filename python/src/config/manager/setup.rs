//! The arguments of a configuration manager.

use std::path::PathBuf;

use gocore_etcd_core::Result;
use gocore_etcd_core::config::engine::{SavedDefaults, Setup, Variant};
use pyo3::prelude::*;

use crate::config::document::Document;
use crate::config::source::ConfigSource;

/// Python's `Setup`. The core's [`Setup`] describes the fields.
#[derive(FromPyObject)]
pub(crate) struct SetupArgument<'py> {
    name: String,
    path: PathBuf,
    defaults: Bound<'py, Document>,
    source: Option<Bound<'py, ConfigSource>>,
    overlays: Vec<Bound<'py, ConfigSource>>,
    overrides: Bound<'py, Document>,
    environment: bool,
    environment_prefix: Option<String>,
    is_typed: bool,
    strict: bool,
    start_with_last_accepted: bool,
    /// The defaults without the values that are never stored: secrets, and values from the environment.
    public_defaults: Bound<'py, Document>,
    save_defaults: bool,
    required: Vec<Vec<String>>,
    secret_keys: Vec<String>,
    /// For each default that is a variant of a union: its path, the key of its tag, and the tag's values.
    variants: Vec<(Vec<String>, String, Vec<String>)>,
}

impl SetupArgument<'_> {
    pub(super) fn into_setup(self, op: &'static str) -> Result<Setup> {
        let public = self.public_defaults.get().0.clone();
        Ok(Setup {
            name: self.name,
            path: self.path,
            defaults: self.defaults.get().0.clone(),
            source: self.source.map(|source| source.get().source(op)).transpose()?,
            overlays: self.overlays.iter().map(|overlay| overlay.get().source(op)).collect::<Result<_>>()?,
            overrides: self.overrides.get().0.clone(),
            environment: self.environment,
            environment_prefix: self.environment_prefix,
            is_typed: self.is_typed,
            strict: self.strict,
            start_with_last_accepted: self.start_with_last_accepted,
            saved_defaults: if self.save_defaults {
                SavedDefaults::Only(public)
            } else {
                // Saves no defaults. Later writes still need `public` to know which list items not to store.
                SavedDefaults::NoneWithPublic(public)
            },
            union_variants: self
                .variants
                .into_iter()
                .map(|(path, key, values)| (path, Variant::new(key, values)))
                .collect(),
            required: self.required,
            secret_keys: self.secret_keys,
            untagged: Vec::new(),
        })
    }
}
