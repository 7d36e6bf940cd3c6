//! `set` with a map or list, which may be a changed copy of what the program has received. Such a copy has the secrets
//! of other layers, and lacks the fields of other programs. No I/O.

use std::borrow::Cow;

use super::assignment::Assignment;
use super::unknown_fields::{self, Fields, Stored};
use super::upper_values::{FormerValues, Secrets};
use crate::edit::find_with;
use crate::manager::layers::active::ActiveConfig;
use crate::manager::merge::with_key_spelling_of;
use crate::manager::setup::Settings;
use crate::tree::change::Change;
use crate::tree::path::{KeyIndex, Path};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Map;
use common::error::{Error, Result};

/// The assignment with the fields of `stored` that the program's type lacks, and without the secrets of other layers.
/// `upper` merges the layers above the base.
///
/// # Errors
/// InvalidArgument for a map that has a secret of a higher layer at another path.
pub(crate) fn to_store<'a, V>(
    assignment: &'a Assignment,
    settings: &Settings,
    active: &ActiveConfig<V>,
    stored: &RawMap,
    upper: impl FnOnce() -> Map,
    former_values: &FormerValues,
) -> Result<Cow<'a, Assignment>> {
    let (Some(value @ (RawValue::Map(_) | RawValue::List(_))), Some(accepted)) = (&assignment.value, &active.base)
    else {
        return Ok(Cow::Borrowed(assignment));
    };
    let mut value = value.clone();
    let names = &settings.names;
    let path = Path::parse_for(&assignment.path, &*active.document, names);
    let (mut keys, received, rest) = path.follow(&*active.document, names);
    let received = received.filter(|_| rest.0.is_empty());
    keys.extend(rest.0.into_iter().map(|step| step.name));
    // This moves a key such as `db.port` into its section.
    let nested = |document| with_key_spelling_of(document, &active.merged, names);
    let stored = nested(stored);

    // First, because a map without its secrets no longer has all fields of its type.
    if let Some(fields) = received.and_then(|received| Fields::of(settings, &keys, received))
        && let Some((_, now)) = path.find(&stored.entries, names)
        && let Some((_, accepted)) = path.find(&nested(accepted).entries, names)
    {
        unknown_fields::keep(&mut value, Stored { now, accepted }, fields, &settings.read_names.below(&keys));
    }
    if let RawValue::Map(section) = &mut value {
        let upper = upper();
        let secrets = Secrets::new(settings, &active.document, &upper, former_values);
        let of_other_layers = settings.values_of_other_layers(&active.merged, Some(accepted));
        let (index, stored_index) = (&KeyIndex::new(), &KeyIndex::new());
        retain_leaves(section, &mut keys.clone(), &|path, value| {
            let is_copied = secrets.is_received(path, &value.value(), index)
                && find_with(&of_other_layers, path, names, index).is_some()
                // Another variant of a union would not get this default.
                && (find_with(&upper, path, names, index).is_some() || !settings.is_in_union(path));
            if !is_copied {
                return true;
            }
            let own = Path::of(path).find_with(&stored.entries, names, stored_index);
            own.map(|(_, own)| *value = own.clone()).is_some()
        });
        let change = Change { path: keys, value: Some(value.value()) };
        secrets.check_except_defaults(&[change], &stored.to_plain_map()).map_err(|what| {
            Error::invalid(assignment.op(), "value", format!("{what}: to store it, set it by its own path"))
        })?;
    }
    Ok(Cow::Owned(Assignment {
        path: assignment.path.clone(),
        value: Some(value),
        message: assignment.message.clone(),
    }))
}

/// Removes the values at any depth of the map at `path` for which `keep` is false. That may also change them.
fn retain_leaves(map: &mut RawMap, path: &mut Vec<String>, keep: &impl Fn(&[String], &mut RawValue) -> bool) {
    map.entries.retain(|key, value| {
        path.push(key.clone());
        let is_kept = match value {
            RawValue::Map(map) => {
                retain_leaves(map, path, keep);
                true
            }
            leaf => keep(path, leaf),
        };
        path.pop();
        is_kept
    });
}
