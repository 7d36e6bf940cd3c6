//! Infers what a program wants to change in the base from the whole configuration that it writes. No I/O.
//!
//! The program's type does not say where a value came from, so this guesses. `set` and `unset` need not.

use std::sync::Arc;

use super::kinds::has_field;
use super::setup::Settings;
use super::shared_state::{ActiveConfig, WRITE};
use super::upper_values::FormerValues;
use crate::base::error::{Error, Result};
use crate::config::change::{Change, difference};
use crate::config::document::Document;
use crate::config::edit::{Edit, find_with, leaf_edits, unconditional_leaf_edits, without_upper_layer_values};
use crate::config::path::{KeyIndex, Path, value_at};
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::{Map, Value};

/// The layers as they are when a program writes.
pub(super) struct CurrentLayers {
    pub(super) base: Option<Map>,
    /// An earlier or the same document of the base, if the program has refused it.
    pub(super) refused_base: Option<Map>,
    /// The merged layers above the base.
    pub(super) upper: Map,
}

/// The edit that makes `document` of `snapshot`. In an update, it is also a conflict if somebody else has stored the
/// same new value, and a value that an overlay used to set counts as a change by the program.
///
/// # Errors
/// See [`Engine::write`](super::engine::Engine::write).
pub(super) fn infer_edit<V>(
    settings: &Settings,
    snapshot: &ActiveConfig<V>,
    document: &Document,
    CurrentLayers { base, refused_base, upper }: CurrentLayers,
    former_values: &mut FormerValues,
    is_update: bool,
) -> Result<Edit> {
    let (wanted, names) = (&mut document.nested().clone(), &settings.names);
    if !is_update {
        let paths = former_values.replace_with_current(wanted, &snapshot.document, &upper, names)?;
        if !paths.is_empty() {
            tracing::warn!(name = settings.name, ?paths, "former values of an overlay are not stored");
        }
    }
    let (changes, stored) = (difference(&snapshot.document, wanted), base.clone().unwrap_or_default());
    check_no_long_integers(&document.raw(), &changes)?;
    let secrets_check = former_values.check_secrets(settings, &snapshot.document, &changes, &upper, &stored);
    let is_empty = |value: &Value| *value == Value::Null || value.as_map().is_some_and(Map::is_empty);
    let removes = |change: &Change| change.value.as_ref().is_none_or(is_empty);
    let index = &KeyIndex::new();
    for Change { path, .. } in
        changes.iter().filter(|it| removes(it) && find_with(&upper, &it.path, names, index).is_some())
    {
        tracing::warn!(
            name = settings.name,
            path = Path::of(path).to_string(),
            "a removed value stays: a higher layer sets it"
        );
    }
    let whole_document = without_upper_layer_values(wanted, &snapshot.document, &upper);
    let whole_document =
        settings.values_for_empty_base(whole_document, wanted, &snapshot.document, snapshot.base.as_deref());
    let last_read_document = snapshot.base.as_ref().map(|base| Arc::new(base.to_plain_map()));
    let mut changed = if last_read_document.is_some() {
        leaf_edits(&snapshot.document, wanted)
    } else {
        unconditional_leaf_edits(&snapshot.document, wanted, &whole_document, names)
    };
    if let Some(leaf) =
        changed.iter().find(|leaf| leaf.replaces_other_spelling(&snapshot.document, wanted, &stored, names, index))
    {
        secrets_check?;
        let why = format!("{:?} is stored already, and was read in another spelling", Path::of(&leaf.change.path));
        return Err(Error::invalid(WRITE, "document", why));
    }
    if settings.strict {
        changed.retain(|leaf| leaf.removed_path().is_none_or(|path| has_field(settings.defaults.nested(), path)));
        changed.iter_mut().for_each(|leaf| leaf.hide_unknown_fields(settings.defaults.nested(), index));
    }
    let from_other_layers = settings.values_of_other_layers(&snapshot.merged, snapshot.base.as_deref());
    let edit = Edit {
        leaves: changed,
        last_read_document,
        refused_document: refused_base.filter(|_| !is_update),
        whole_document,
        overriding_layers: upper,
        from_other_layers,
        same_value_conflicts: is_update,
        names: names.clone(),
    };
    // The errors of the checks of lists say more.
    secrets_check.map_err(|secret| edit.changes(base.as_ref()).err().unwrap_or(secret))?;
    Ok(edit)
}

/// Refuses changes to integers of more than 64 bits. A `Change` lacks their original text, so they would be stored
/// rounded.
fn check_no_long_integers(written: &RawMap, changes: &[Change]) -> Result<()> {
    let is_long = |path: &&Vec<String>| value_at(&written.entries, path).is_some_and(RawValue::contains_long_integer);
    match changes.iter().map(|change| &change.path).find(is_long).map(Path::of) {
        Some(path) => {
            let why = format!("{path:?} has an integer of more than 64 bits: write it as a string");
            Err(Error::invalid(WRITE, "document", why))
        }
        None => Ok(()),
    }
}
