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
use crate::tree::path::{KeyIndex, Path, index, value_at};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::{Map, Value};
use common::error::{Error, Result};

/// The assignment with the fields of `stored` that the program's type lacks, and without the secrets of other layers.
/// `upper` merges the layers above the base.
///
/// # Errors
/// InvalidArgument for a map that has a secret of a higher layer at another path, or that would pair another string of
/// such a layer with the base's own secret.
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
    let (mut keys, _, rest) = path.follow(&*active.document, names);
    let is_received = rest.0.is_empty();
    keys.extend(rest.0.into_iter().map(|step| step.name));
    // This moves a key such as `db.port` into its section.
    let nested = |document| with_key_spelling_of(document, &active.merged, names);
    let stored = nested(stored);

    // First, because a map without its secrets no longer has all fields of its type.
    if is_received {
        keep_unknown_fields(&mut value, &path, &keys, settings, &active.document, [&stored, &nested(accepted)]);
    }
    if let RawValue::Map(section) = &mut value {
        let upper = upper();
        let secrets = Secrets::new(settings, &active.document, &upper, former_values);
        let of_other_layers = settings.values_of_other_layers(&active.merged, Some(accepted));
        let (index, stored_index) = (&KeyIndex::new(), &KeyIndex::new());
        let has = |layer, path: &[String]| find_with(layer, path, names, index).is_some();
        // The paths of a secret that keeps another value in the base, and of a higher layer's value that is new there.
        let mut kept_secret = None;
        let mut promoted = None;
        retain_leaves(section, &mut keys.clone(), &mut |path, value| {
            let is_from_upper = has(&upper, path);
            // Another variant of a union would not get this default.
            let is_from_class = || {
                settings.class.as_ref().is_some_and(|class| has(class.environment.nested(), path))
                    && !settings.is_in_union(path)
            };
            if !has(&of_other_layers, path) || !(is_from_upper || is_from_class()) {
                return true;
            }
            let given = value.value();
            let own = Path::of(path).find_with(&stored.entries, names, stored_index).map(|(_, own)| own);
            let is_stored = own.is_some_and(|own| own.value() == given);
            if !secrets.is_received(path, &given, index) {
                let current = find_with(&active.document, path, names, index);
                // A host or a user belongs to its password. The size of a pool does not.
                let is_name = given.as_str().is_some();
                if is_from_upper && is_name && !is_stored && current.is_some_and(|(_, current)| *current == given) {
                    promoted = Some(shown(path));
                }
                return true;
            }
            let Some(own) = own else { return false };
            if !is_stored && own.value().as_str() != Some("") {
                kept_secret = Some(shown(path));
            }
            *value = own.clone();
            true
        });
        if let (Some(secret), Some(promoted)) = (kept_secret, promoted) {
            let why = format!(
                "it would store {promoted:?} of a higher layer, but keep another secret at {secret:?}: to store that \
                 layer's secret too, first set it by its own path; to change other fields only, use `update`"
            );
            return Err(Error::invalid(assignment.op(), "value", why));
        }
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

/// Adds the stored fields that the program's type lacks to `value`. `path` leads to `keys` in `received`, the program's
/// configuration. The two maps are the base as it is now, and as the program has accepted it.
fn keep_unknown_fields(
    value: &mut RawValue,
    path: &Path,
    keys: &[String],
    settings: &Settings,
    received: &Map,
    [now, accepted]: [&RawMap; 2],
) {
    // A position does not identify an item, so it is compared with its whole list.
    let in_list = keys.split_last().and_then(|(last, list)| match value_at(received, list)? {
        Value::List(_) => Some((index(last)?, list)),
        _ => None,
    });
    let (path, keys) = match in_list {
        Some((_, list)) => (&Path::of(list), list),
        None => (path, keys),
    };
    if let Some(fields) = value_at(received, keys).and_then(|received| Fields::of(settings, keys, received))
        && let Some((_, now)) = path.find(&now.entries, &settings.names)
        && let Some((_, accepted)) = path.find(&accepted.entries, &settings.names)
    {
        let stored = Stored { now, accepted };
        let names = &settings.read_names.below(keys);
        match in_list {
            Some((at, _)) => unknown_fields::keep_in_item(value, at, stored, fields, names),
            None => unknown_fields::keep(value, stored, fields, names),
        }
    }
}

/// A path for a message. A key may contain a password.
fn shown(path: &[String]) -> Path {
    Path::without_secrets(&path.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Removes the values at any depth of the map at `path` for which `keep` is false. That may also change them.
fn retain_leaves(map: &mut RawMap, path: &mut Vec<String>, keep: &mut impl FnMut(&[String], &mut RawValue) -> bool) {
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
