//! Finds a write that goes wrong because a file sets one field twice, and the program reads only one entry. No I/O.

use super::merge::with_key_spelling_of;
use super::setup::Settings;
use super::spellings::{Pair, pairs};
use crate::config::letter_case::Matching;
use crate::config::patch::Patch;
use crate::config::path::{KeyIndex, Path, value_at};
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::Map;

/// The first such pair of entries. `after` is the result of `patch`, and `fields` a document with the names that the
/// program knows.
pub(super) fn first_pair(patch: &Patch, after: &RawMap, fields: &Map, settings: &Settings) -> Option<Pair> {
    let write = Write { patch, fields, settings };
    let before = &**patch.before();
    let old_pairs = pairs(before, fields, &settings.names);
    if let Some(pair) = old_pairs.iter().find(|pair| write.goes_wrong(pair, before, after)) {
        return Some(pair.clone());
    }
    // A pair that the write creates is one that the opposite write would remove.
    let mut new_pairs = pairs(after, fields, &settings.names).into_iter().filter(|pair| !old_pairs.contains(pair));
    new_pairs.find(|pair| write.goes_wrong(pair, after, before))
}

struct Write<'a> {
    patch: &'a Patch,
    fields: &'a Map,
    settings: &'a Settings,
}

impl Write<'_> {
    /// Whether the step from `old` to `new` changes an unread entry of the pair, or leaves only that one.
    fn goes_wrong(&self, [one, other]: &Pair, old: &RawMap, new: &RawMap) -> bool {
        [(one, other), (other, one)].into_iter().any(|(keys, other)| {
            let value = value_at(&new.entries, keys);
            if value != value_at(&old.entries, keys) {
                return !self.is_read(old, keys, value);
            }
            value_at(&new.entries, other).is_none() && !self.is_read(old, keys, None)
        })
    }

    /// Whether giving this entry alone another value, or removing it, changes what the program gets.
    fn is_read(&self, file: &RawMap, keys: &[String], value: Option<&RawValue>) -> bool {
        let mut changed = file.clone();
        changed.replace_entry(keys, value.cloned());
        let [old, new] = [file, &changed].map(|it| with_key_spelling_of(it, &self.fields.into(), &self.settings.names));
        let (field, ..) = Path::of(keys).follow(self.fields, Matching::Loose);
        // A program without a type also gets the entries that no default has.
        value_at(&old.entries, &field) != value_at(&new.entries, &field)
            || (!self.settings.is_typed && old.entries != new.entries && !self.is_meant_for_other_spelling(file, keys))
    }

    /// Whether a path of the write leads into this entry although it spells the entry's key in another way, as
    /// `db.port` does in `{db: {host: a}, DB: {port: 1}}`.
    fn is_meant_for_other_spelling(&self, file: &RawMap, keys: &[String]) -> bool {
        let index = KeyIndex::new();
        let depth = keys.iter().flat_map(|key| key.split('.')).count();
        self.patch.requested_paths().iter().any(|path| {
            let (found, ..) = path.follow_with(&file.entries, &self.settings.names, &index);
            let spelled = path.flat().split('.').take(depth).collect::<Vec<_>>().join(".");
            found.starts_with(keys) && keys.last().is_some_and(|key| !spelled.ends_with(key))
        })
    }
}
