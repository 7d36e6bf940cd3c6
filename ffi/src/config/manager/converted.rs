//! A configuration in the forms in which a C program gets it. No I/O.

use std::ffi::CStr;
use std::sync::Arc;

use gocore_etcd_core::Document;
use settings::document::DocumentExt;
use settings::manager::Candidate;
use settings::tree::raw_value::{Entries, RawValue};

use super::fields::{Filled, Table};
use crate::config::json::json;

/// What the engine keeps with a configuration. Its snapshots and callbacks share it.
#[derive(Clone)]
pub(crate) struct Converted {
    pub(super) json: Arc<CStr>,
    /// None without a table, and for defaults that lack a required member.
    pub(super) filled: Option<Arc<Filled>>,
}

/// Builds a document, only if a callback asks for it.
pub(super) type MakeDocument = Arc<dyn Fn() -> Arc<Document> + Send + Sync>;

/// A configuration as a callback receives it.
#[derive(Clone)]
pub(super) struct CallbackInput {
    pub(super) converted: Converted,
    pub(super) document: MakeDocument,
}

/// What the validator must accept of a candidate.
pub(super) struct ValidatorInputs {
    /// The written document, if it differs from the merged one.
    pub(super) unmerged: Option<CallbackInput>,
    pub(super) merged: CallbackInput,
}

impl Converted {
    pub(super) fn of_defaults(defaults: &Document, table: Option<&Table>) -> Self {
        // The table has checked its defaults, so this fails only if a member is required.
        let filled = table.and_then(|table| Filled::new(table, &defaults.raw().entries).ok());
        Self { json: json(defaults).into(), filled: filled.map(Arc::new) }
    }
}

impl ValidatorInputs {
    /// # Errors
    /// Why the candidate does not fit the table.
    pub(super) fn of(candidate: &Candidate<Converted>, table: Option<&Table>) -> Result<Self, String> {
        let input = |document: &Document, filled: Option<Filled>| {
            let converted = Converted { json: json(document).into(), filled: filled.map(Arc::new) };
            let accepted = document.as_accepted();
            CallbackInput { converted, document: Arc::new(move || Arc::new(accepted())) }
        };
        let merged = candidate.document();
        let unmerged = match candidate.unmerged().filter(|unmerged| *unmerged != merged) {
            Some(written) => Some(input(written, table.map(|table| fill_written(table, written, merged)).transpose()?)),
            None => None,
        };
        let filled = table.map(|table| Filled::new(table, &merged.raw().entries)).transpose()?;
        Ok(Self { unmerged, merged: input(merged, filled) })
    }
}

/// An update returns JSON, in which the unchanged string `1.10` may have become the number 1.1. `merged` has its text.
fn fill_written(table: &Table, written: &Document, merged: &Document) -> Result<Filled, String> {
    let mut entries = written.raw().entries.clone();
    let merged = merged.raw();
    for (key, value) in &mut entries {
        if let Some(stored) = merged.entries.get(key) {
            value.keep_source_text_of(stored);
        }
    }
    add_missing(&mut entries, &merged.entries);
    Filled::new(table, &entries)
}

/// After `set_before`, an update may give only the members that it changes.
fn add_missing(written: &mut Entries, merged: &Entries) {
    for (key, value) in merged {
        match (written.get_mut(key), value) {
            (Some(RawValue::Map(written)), RawValue::Map(merged)) => add_missing(&mut written.entries, &merged.entries),
            (Some(_), _) => {}
            (None, _) => drop(written.insert(key.clone(), value.clone())),
        }
    }
}
