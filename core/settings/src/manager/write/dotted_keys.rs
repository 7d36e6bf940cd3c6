//! Finds the entries that set a part of a section from outside it, as `db.port: 2` does for `db`. No I/O.
//!
//! `set` and `unset` of the section must change them too, or they would override the result.

use crate::manager::merge::{merge, with_key_spelling_of};
use crate::tree::declared_names::Names;
use crate::tree::letter_case::Matching;
use crate::tree::path::{KeyIndex, Node, Path, value_at};
use crate::tree::raw_value::{Entries, RawMap, RawValue};

/// An entry of a document whose keys have all the names of a section's path, but divided in another way.
struct Part {
    keys: Vec<String>,
    /// The names that follow those of the section.
    rest: Path,
    /// Whether it is a map that the lowest layer lacks. A type may read it as a path although its key is meant as a
    /// name of its own, such as `shop.eu: {…}` beside `shop`.
    is_ambiguous: bool,
}

/// The parts of one section that a document has outside the section's own entry.
pub(super) struct Parts {
    parts: Vec<Part>,
    /// Those in the section.
    names: Names,
}

impl Parts {
    /// `new` is the value that the section gets, and `lowest` the layer that `document` is merged on.
    pub(super) fn of(
        document: &RawMap,
        section: &Path,
        new: Option<&RawValue>,
        lowest: &RawMap,
        names: &Names,
    ) -> Self {
        let mut parts = Vec::new();
        add_candidates(&document.entries, &[], &section.flat().split('.').collect::<Vec<_>>(), &mut parts);
        let own_keys = section.find(&document.entries, names).map(|(keys, _)| keys);
        parts.retain(|part| Some(&part.keys) != own_keys.as_ref());
        if !parts.is_empty() {
            // The merge decides whether a key is a path, or a name of its own, as `shop.eu` may be beside `shop`.
            let merged = merge([lowest, document], names);
            let index = KeyIndex::new();
            let merged_keys = |path: &Path| path.find_with(&merged.entries, names, &index).map(|(keys, _)| keys);
            let section_keys = merged_keys(section);
            // If the defaults have the name `db.port`, the new section `db` sets that one.
            let written = with_key_spelling_of(&document_with(section, new), lowest, names);
            let is_part = |keys: Vec<String>| {
                section_keys.as_ref().is_some_and(|section| keys.starts_with(section))
                    || value_at(&written.entries, &keys).is_some()
            };
            parts.retain_mut(|part| {
                let Some(keys) = merged_keys(&Path::of(&part.keys)) else { return false };
                part.is_ambiguous &= value_at(&lowest.entries, &keys).is_none();
                is_part(keys)
            });
        }
        Self { parts, names: names.below(&[section.flat()]) }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Gives each part its value in `new`, the new section, and removes the parts that `new` lacks. Returns what is
    /// left of `new` for the section's own entry. None if the parts have taken all of it.
    ///
    /// # Errors
    /// If it would remove a part that may be meant as an entry of its own.
    pub(super) fn replace(&self, document: &mut RawMap, mut new: Option<RawValue>) -> Result<Option<RawValue>, String> {
        for Part { keys, rest, is_ambiguous } in &self.parts {
            let mut value = None;
            if let Some(RawValue::Map(section)) = &mut new
                && let Some((found, _)) = rest.find(&section.entries, &self.names)
            {
                value = take(&mut section.entries, &found);
                if section.entries.is_empty() {
                    new = None;
                }
            }
            if value.is_none() && *is_ambiguous {
                return Err(format!(
                    "this would remove {}, which is read as a part of the section: change single values instead, unset \
                     that key first, or add it to the defaults if it is an entry of its own",
                    Path::without_secrets(&keys.iter().map(String::as_str).collect::<Vec<_>>())
                ));
            }
            document.replace_entry(keys, value);
        }
        Ok(new)
    }
}

/// A document that has only this value.
fn document_with(path: &Path, value: Option<&RawValue>) -> RawMap {
    let mut document = RawMap::default();
    if let Some(value) = value {
        // Only a path into a list is refused, and the keys in a list are no paths.
        let _ = document.insert(path, value.clone(), Matching::Case);
    }
    document
}

/// Adds the entries of the map at `above` whose names begin with `path`.
fn add_candidates(entries: &Entries, above: &[String], path: &[&str], parts: &mut Vec<Part>) {
    for (key, value) in entries {
        let names: Vec<_> = key.split('.').collect();
        if !names.iter().zip(path).all(|(name, wanted)| Matching::Loose.same(name, wanted)) {
            continue;
        }
        let keys = [above, std::slice::from_ref(key)].concat();
        match (names.get(path.len()..), value.entries()) {
            (None, Some(below)) => add_candidates(below, &keys, &path[names.len()..], parts),
            // A plain value with the section's own path is no part of it.
            (None | Some([]), None) => {}
            (Some(rest), below) => {
                let is_ambiguous = below.is_some() && !rest.is_empty();
                parts.push(Part { keys, rest: Path::of(rest.iter().copied()), is_ambiguous });
            }
        }
    }
}

/// Removes the value at these keys, and the maps that become empty by that.
fn take(entries: &mut Entries, keys: &[String]) -> Option<RawValue> {
    let (key, rest) = keys.split_first()?;
    if rest.is_empty() {
        return entries.remove(key);
    }
    let RawValue::Map(below) = entries.get_mut(key)? else { return None };
    let value = take(&mut below.entries, rest)?;
    if below.entries.is_empty() {
        entries.remove(key);
    }
    Some(value)
}
