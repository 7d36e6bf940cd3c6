//! Merges the values of a field that two layers name differently, with `#[serde(alias)]`.
//!
//! Take a field `#[serde(alias = "db")] database`, a file with `db: {host: a}`, and `database: {port: 1}` in etcd. The
//! merged document has both names, and serde refuses it. With `db` renamed in the file's layer, the merge gives
//! `database: {host: a, port: 1}`.
//!
//! serde does not say which names belong together. But it calls a field duplicate if it gets two of them. So the type
//! is given trial documents, each with a pair of names. Two names in one layer stay an error, as for serde.
//!
//! Each trial spends one of `attempts_left`, so the order and the number of the trials can change the result.

use std::sync::Arc;

use super::{Conversion, map_in_layer};
use crate::de::{Asked, Cause, Mismatch, Visit};
use crate::manager::merge::merge;
use crate::tree::letter_case::resolve_key;
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawMap, RawValue};

/// A map with more entries is taken for data, not for a structure.
const MAX_FIELDS: usize = 1000;

/// The result of a trial that the type accepts. `Cause` has no variant for success, so the trials do not tell it from
/// an error without a particular cause.
const ACCEPTED: Cause = Cause::Other;

/// An entry of the merged document whose field may also be there under a second name.
struct Suspect {
    /// The keys that lead to the entry's map.
    map_path: Vec<String>,
    name: String,
}

impl<T> Conversion<T> {
    /// Finds two names of one field that may have caused `error`, and gives all layers the same one. Returns whether it
    /// has found them.
    pub(super) fn join_aliases(&mut self, error: &Mismatch, visit: &Visit) -> bool {
        for suspect in self.suspects(error, visit) {
            let Suspect { map_path, name } = &suspect;
            for sibling in self.sibling_names(&suspect) {
                if self.attempts_left == 0 {
                    return false;
                }
                let Some(renamed_layers) = renamed(&self.stack.layers, map_path, &sibling, name) else { continue };
                let values = self.values_to_try(&suspect, &sibling, &renamed_layers, error);
                if values.iter().any(|value| self.are_one_field(map_path, [name, &sibling], value)) {
                    self.stack.layers = renamed_layers;
                    self.merge_again();
                    return true;
                }
            }
        }
        false
    }

    /// The entries of a duplicate field come first. The entries on the way to the error follow, the innermost first,
    /// because a section may lack what another layer has under its alias.
    fn suspects(&mut self, error: &Mismatch, visit: &Visit) -> Vec<Suspect> {
        let keys = error.keys();
        let mut suspects = Vec::new();
        if let Cause::DuplicateField(field) = error.cause() {
            // Where serde buffers values, the duplicate may be in a map below the place of the error.
            let untyped_paths = visit.untyped_at(&keys).into_iter().map(|(path, _)| path);
            for map_path in [keys.clone()].into_iter().chain(untyped_paths) {
                let Some(RawMap { entries, .. }) = self.merged.map_at_mut(&map_path) else { continue };
                suspects.extend(resolve_key(field, entries).map(|(name, _)| Suspect { map_path, name: name.clone() }));
            }
            // If both names are aliases, no entry has the field's name. But serde has read one of them last.
            let structure = visit.at(&keys).filter(|map| matches!(map.asked, Asked::Struct(..) | Asked::Map));
            let last_read = structure.and_then(|map| map.below.last());
            suspects.extend(last_read.map(|last| Suspect { map_path: keys.clone(), name: last.key.clone() }));
        }
        for end in (0..keys.len()).rev() {
            suspects.push(Suspect { map_path: keys[..end].to_vec(), name: keys[end].clone() });
        }
        suspects
    }

    /// The other names in the suspect's map, of which one may be its alias.
    fn sibling_names(&mut self, suspect: &Suspect) -> Vec<String> {
        let map = self.merged.map_at_mut(&suspect.map_path).filter(|map| map.entries.len() <= MAX_FIELDS);
        let Some(map) = map else { return Vec::new() };
        map.entries.keys().filter(|name| **name != suspect.name).cloned().collect()
    }

    /// The values for a trial with both names: the type must accept the value before it notices the second name. The
    /// first is what the renamed layers merge to. After a duplicate field, the present values of both names follow.
    fn values_to_try(
        &mut self,
        suspect: &Suspect,
        sibling: &str,
        renamed_layers: &[Arc<RawMap>],
        error: &Mismatch,
    ) -> Vec<RawValue> {
        let value_in = |document: &mut RawMap, name: &str| {
            let (_, value) = resolve_key(name, &document.map_at_mut(&suspect.map_path)?.entries)?;
            Some(value.clone())
        };
        let mut joined = merge(renamed_layers.iter().map(Arc::as_ref), &self.stack.names);
        let mut values = vec![value_in(&mut joined, &suspect.name)];
        if matches!(error.cause(), Cause::DuplicateField(_)) {
            values.push(value_in(&mut self.merged, &suspect.name));
            values.push(value_in(&mut self.merged, sibling));
        }
        values.dedup();
        values.into_iter().flatten().collect()
    }

    /// Whether the type takes both `names` for one field of the map at `map_path`. It does if `value` under both names
    /// is a duplicate field, while either name alone gives the same other result.
    fn are_one_field(&mut self, map_path: &[String], names: [&String; 2], value: &RawValue) -> bool {
        let mut document = self.merged.clone();
        let mut other_entries =
            document.map_at_mut(map_path).map(|map| std::mem::take(&mut map.entries)).unwrap_or_default();
        other_entries.retain(|key, _| !names.contains(&key));
        // One trial, in which the map has `context`, and `value` under each of `names`. None if no attempt is left.
        let mut cause_with = |context: &Entries, names: &[&String]| {
            let given = names.iter().map(|name| ((*name).clone(), value.clone()));
            document.map_at_mut(map_path)?.entries = context.clone().into_iter().chain(given).collect();
            match self.try_out(&document)? {
                Ok(()) => Some(ACCEPTED),
                Err(error) => Some(error.cause().clone()),
            }
        };
        // The other entries may have errors that come first, or may be needed to get this far, as an enum's tag is.
        // So the names are tried without them, and then with them.
        [Entries::new(), other_entries].iter().any(|context| {
            let Some(duplicate @ Cause::DuplicateField(_)) = cause_with(context, &names) else { return false };
            let [first_alone, second_alone] = names.map(|name| cause_with(context, &[name]));
            first_alone == second_alone && first_alone.is_some_and(|cause| cause != duplicate)
        })
    }
}

/// The layers with the name `to` for the entry `from` of the map at `map_path`. None if one layer has both names, or
/// none has `from`.
fn renamed(layers: &[Arc<RawMap>], map_path: &[String], from: &str, to: &str) -> Option<Vec<Arc<RawMap>>> {
    let key_in = |layer: &RawMap, name: &str| {
        let entries =
            map_path.iter().try_fold(&layer.entries, |entries, key| resolve_key(key, entries)?.1.entries())?;
        resolve_key(name, entries).map(|(key, _)| key.clone())
    };
    let found: Vec<_> = layers.iter().map(|layer| (key_in(layer, from), key_in(layer, to))).collect();
    if found.iter().any(|(from, to)| from.is_some() && to.is_some()) || found.iter().all(|(from, _)| from.is_none()) {
        return None;
    }
    let mut layers = layers.to_vec();
    for (layer, from) in layers.iter_mut().zip(found).filter_map(|(layer, (from, _))| Some((layer, from?))) {
        let entries = &mut map_in_layer(Arc::make_mut(layer), map_path)?.entries;
        let value = entries.remove(&from)?;
        entries.insert(to.to_owned(), value);
    }
    Some(layers)
}
