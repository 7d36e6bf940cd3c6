//! Joins the spellings of a declared section within one layer, such as `datasource` and `data_source`. No I/O.
//!
//! A key with dots, such as `data-source.url`, is such a spelling too.

use std::collections::BTreeMap;

use crate::tree::declared_names::{Names, Role};
use crate::tree::letter_case::{normalize_name, resolve_key};
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawMap, RawValue};

/// Joins the sections of `map`, at any depth. `known` is the map that the lower layers have in the same place.
pub(super) fn join(map: &mut RawMap, known: &Entries, names: &Names) {
    if !map.entries.has_simple_keys() {
        let mut similar = BTreeMap::<_, Vec<_>>::new();
        for (key, _) in map.entries.iter().filter(|(key, value)| key.contains('.') || value.entries().is_some()) {
            similar.entry(normalize_name(first_name(key))).or_default().push(key.clone());
        }
        let level = Level { known, names };
        similar.values().for_each(|keys| level.join(&mut map.entries, keys));
    }
    let is_unusual = |value: &RawValue| value.entries().is_some_and(|below| !below.is_ordinary());
    let keys: Vec<_> = map.entries.iter().filter(|(_, value)| is_unusual(value)).map(|(key, _)| key.clone()).collect();
    for key in keys {
        if let Some(RawValue::Map(below)) = map.entries.get_mut(&key) {
            join(below, section_in(known, &key).unwrap_or(&Entries::new()), &names.below(&[&key]));
        }
    }
}

/// What the lower layers and the program say about one map.
struct Level<'a> {
    known: &'a Entries,
    names: &'a Names,
}

impl Level<'_> {
    /// Moves those of `keys` that are spellings of one section into it. Their first names have the same letters.
    fn join(&self, entries: &mut Entries, keys: &[String]) {
        let Some(section) = self.section_of(keys) else { return };
        if entries.get(section).is_some_and(|value| value.entries().is_none()) {
            return;
        }
        let mut parts: Vec<_> =
            keys.iter().filter(|key| self.belongs_to(section, key, &entries[key.as_str()])).collect();
        // The order in which a path searches.
        parts.sort_by_key(|key| (first_name(key) != section, *key == section));
        let parts: Vec<_> = parts.into_iter().filter_map(|key| Some((key, entries.remove(key)?))).collect();
        for (key, value) in parts {
            let value = match key.split_once('.') {
                Some((_, rest)) => RawValue::map([(rest.to_owned(), value)].into()),
                None => value,
            };
            self.add_missing(entries, section.to_owned(), value);
        }
    }

    /// Adds the parts of `value` that `entries` lacks under `key`.
    fn add_missing(&self, entries: &mut Entries, key: String, value: RawValue) {
        match (entries.get_mut(&key), value) {
            (None, value) => drop(entries.insert(key, value)),
            (Some(RawValue::Map(joined)), RawValue::Map(other)) => {
                let (no_entries, names) = (Entries::new(), self.names.below(&[&key]));
                let below = Level { known: section_in(self.known, &key).unwrap_or(&no_entries), names: &names };
                joined.is_from_dotted_key &= other.is_from_dotted_key;
                for (key, value) in other.entries {
                    let is_foreign = names.is_declared(&[], &key) && !below.is_own_spelling(&key);
                    let present = is_foreign.then(|| resolve_key(&key, &joined.entries)).flatten();
                    let key = present.map_or(key, |(present, _)| present.clone());
                    below.add_missing(&mut joined.entries, key, value);
                }
            }
            _ => {}
        }
    }

    /// The spelling that the joined section gets. None if there is nothing to join, or if the keys are data.
    fn section_of<'k>(&self, keys: &'k [String]) -> Option<&'k str> {
        let first = first_name(keys.first()?);
        if keys.iter().all(|key| first_name(key) == first && !self.is_path_into_optional_section(key)) {
            return None;
        }
        let is_default = || self.names.is_declared(&[], first) && resolve_key(first, self.known).is_some();
        let own = || keys.iter().map(|key| first_name(key)).find(|name| self.is_own_spelling(name));
        (self.names.is_field(&[], first) || is_default()).then(|| own().unwrap_or(first))
    }

    fn belongs_to(&self, section: &str, key: &str, value: &RawValue) -> bool {
        match first_name(key) {
            name if name != key && self.known.contains_key(key) => false,
            name if name == section => name == key || self.is_path_into_optional_section(key),
            // A program may have both fields `time_out` and `timeout`.
            name if self.is_own_spelling(name) => false,
            name => self.names.is_start_of(name, section) && self.has_field_of(section, key, value),
        }
    }

    fn is_own_spelling(&self, name: &str) -> bool {
        match self.names.role(&[], name) {
            Some(Role::Field { is_exact }) => is_exact,
            _ => self.known.contains_key(name),
        }
    }

    /// Whether it is a key such as `tls.port`, which the merge would not nest, because no lower layer has `tls`.
    fn is_path_into_optional_section(&self, key: &str) -> bool {
        let first = first_name(key);
        let is_field = |above: &[&str], name| matches!(self.names.role(above, name), Some(Role::Field { .. }));
        key.split('.').nth(1).is_some_and(|second| is_field(&[first], second))
            && self.names.role(&[], key) != Some(Role::Field { is_exact: true })
            && section_in(self.known, first).is_none()
    }

    /// Whether an entry has a name that the section may have. A program without a type gets all keys, so it may read
    /// `square-events` beside `squareEvents`, with other names in it.
    fn has_field_of(&self, section: &str, key: &str, value: &RawValue) -> bool {
        let is_typed = self.names.is_field(&[], section);
        let fields = section_in(self.known, section);
        let is_field = |name: &str| is_typed || fields.is_some_and(|it| resolve_key(first_name(name), it).is_some());
        match key.split_once('.') {
            Some((_, rest)) => is_field(rest),
            None => value.entries().is_some_and(|below| below.keys().any(|name| is_field(name))),
        }
    }
}

/// The map that `known` has under this name, in any spelling.
fn section_in<'a>(known: &'a Entries, name: &str) -> Option<&'a Entries> {
    known.get(name).or_else(|| Some(known.only_spelling(name)?.1))?.entries()
}

fn first_name(key: &str) -> &str {
    key.split('.').next().unwrap_or(key)
}
