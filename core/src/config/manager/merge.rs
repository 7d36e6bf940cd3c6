//! Merges documents. Each leaf has the value of the highest layer that contains it.

use std::collections::BTreeMap;

use crate::config::declared_names::Names;
use crate::config::letter_case::{lower, normalize_name};
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::Value;

/// With how many keys a key is compared that has the same letters. A document may have any number of them.
pub(super) const MAX_SPELLINGS: usize = 16;

/// Merges the layers, the lowest first.
///
/// `names` decides which keys match. The result has the spelling of the lowest layer.
pub(super) fn merge<'a>(layers: impl IntoIterator<Item = &'a RawMap>, names: &Names) -> RawMap {
    let mut merged = RawMap::default();
    for layer in layers {
        let respelled = with_key_spelling_of(layer, &merged, names);
        merge_into(&mut merged, respelled);
    }
    merged
}

/// Merges `upper` into `lower`. Both must spell their keys the same way.
pub(super) fn merge_into(lower: &mut RawMap, upper: RawMap) {
    lower.drop_replaced_variant(&upper);
    lower.is_from_dotted_key &= upper.is_from_dotted_key;
    lower.is_overridden_by_null = upper.is_overridden_by_null;
    lower.top_layer_keys = upper.entries.keys().cloned().collect();
    lower.variant = lower.variant.take().or(upper.variant);
    for (key, value) in upper.entries {
        match (lower.entries.get_mut(&key), value) {
            (Some(RawValue::Map(lower)), RawValue::Map(upper)) => merge_into(lower, upper),
            // A null written as empty text is YAML such as `server:` with everything below it commented out. It must
            // not remove the server's values.
            (Some(RawValue::Map(lower)), RawValue::Scalar { value: Value::Null, text }) => {
                lower.is_overridden_by_null |= text.as_deref() != Some("");
            }
            (_, value) => drop(lower.entries.insert(key, value)),
        }
    }
}

/// Returns the document with the spelling of `known`, for keys that match by the rules of `names`. If the
/// document itself contains a key in the spelling of `known`, no other key is changed to it.
///
/// `{server.port: 1}` and `{server: {port: 1}}` are equivalent, as in the Go package go-core/etcd, and get the form
/// that `known` has.
pub(super) fn with_key_spelling_of(document: &RawMap, known: &RawMap, names: &Names) -> RawMap {
    // If the document selects another enum variant, only the tag (the key that names the variant) keeps the known
    // spelling.
    let tag = known.variant.as_ref().filter(|_| known.is_replaced_by(document)).map(|variant| &variant.key);
    let tag = tag.and_then(|key| Some([(key.clone(), known.entries.get(key)?.clone())].into()));
    let tag = tag.map(|entries| RawMap { entries, ..RawMap::default() });
    let known = tag.as_ref().unwrap_or(known);
    let names = if document.is_from_variables { &names.for_variables() } else { names };
    let mut level = Level { document, known, names, in_lower_case: BTreeMap::new(), spellings: BTreeMap::new() };
    for key in known.entries.keys() {
        level.in_lower_case.entry(lower(key)).or_insert(key);
        level.spellings.entry(normalize_name(key)).or_default().push(key);
    }
    let mut respelled = RawMap {
        is_from_dotted_key: document.is_from_dotted_key,
        variant: document.variant.clone(),
        ..RawMap::default()
    };
    for (key, value) in &document.entries {
        level.add(key, value, &mut respelled);
    }
    respelled
}

/// The values of `map` that `other` does not have in the same place.
pub(super) fn values_not_in(map: &RawMap, other: &RawMap) -> RawMap {
    let differing = |(key, value): (&String, &RawValue)| match (value, other.entries.get(key)) {
        (RawValue::Map(map), Some(RawValue::Map(other))) => Some(values_not_in(map, other))
            .filter(|map| !map.entries.is_empty())
            .map(|map| (key.clone(), RawValue::Map(map))),
        (_, other) => (other != Some(value)).then(|| (key.clone(), value.clone())),
    };
    RawMap { entries: map.entries.iter().filter_map(differing).collect(), ..RawMap::default() }
}

/// The maps of `document` and `known` at the same path.
struct Level<'a> {
    document: &'a RawMap,
    known: &'a RawMap,
    names: &'a Names,
    /// The keys of `known` by their name in lower case.
    in_lower_case: BTreeMap<String, &'a str>,
    /// The same by their normalized name, without case, `_` and `-`.
    spellings: BTreeMap<String, Vec<&'a str>>,
}

impl<'a> Level<'a> {
    fn known_spelling(&self, key: &'a str) -> Option<&'a str> {
        if self.known.entries.contains_key(key) {
            return Some(key);
        }
        let similar = || match self.spellings.get(&normalize_name(key))?.as_slice() {
            [only] if self.names.is_joined_start_of(key, only) => Some(*only),
            spellings => self.first_match(key, spellings.iter().copied()),
        };
        let found = self.in_lower_case.get(&lower(key)).copied().or_else(similar);
        found.filter(|name| !self.document.entries.contains_key(*name))
    }

    fn first_match(&self, key: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
        known.take(MAX_SPELLINGS).find(|known| self.names.is_start_of(key, known))
    }

    fn add(&self, key: &str, value: &RawValue, out: &mut RawMap) {
        let mut put = |key: &str, value| {
            let entries = [(key.to_owned(), value)].into();
            merge_into(out, RawMap { entries, is_from_dotted_key: true, ..RawMap::default() });
        };
        let respell_below = |name: &str, document: &RawMap| match self.known.entries.get(name) {
            Some(RawValue::Map(known)) => {
                Some(RawValue::Map(with_key_spelling_of(document, known, &self.names.below(&[name]))))
            }
            _ => None,
        };
        if let Some(name) = self.known_spelling(key) {
            let respelled = if let RawValue::Map(map) = value { respell_below(name, map) } else { None };
            return put(name, respelled.unwrap_or_else(|| value.clone()));
        }
        if let Some((first, rest)) = key.split_once('.')
            && let Some(name) = self.known_spelling(first)
            && let Some(respelled) =
                respell_below(name, &RawMap { entries: [(rest.to_owned(), value.clone())].into(), ..RawMap::default() })
        {
            return put(name, respelled);
        }
        match value {
            RawValue::Map(map) if !map.entries.is_empty() && self.has_dotted_keys_under(key) => {
                for (rest, value) in &map.entries {
                    self.add(&format!("{key}.{rest}"), value, out);
                }
            }
            _ => put(key, value.clone()),
        }
    }

    /// Whether `known` has keys that start with `key` and a dot, such as `example.com`. etcd returns these as nested
    /// maps.
    fn has_dotted_keys_under(&self, key: &str) -> bool {
        let similar = || dotted_under(&self.spellings, normalize_name(key)).flatten().copied();
        self.first_match(key, dotted_under(&self.in_lower_case, lower(key)).copied().chain(similar())).is_some()
            || similar().next().is_some_and(|known| self.names.is_joined_start_of(key, known))
    }
}

/// The values of the keys that start with `name` and a dot.
fn dotted_under<V>(index: &BTreeMap<String, V>, name: String) -> impl Iterator<Item = &V> {
    let start = name + ".";
    index.range(start.clone()..).take_while(move |(key, _)| key.starts_with(&start)).map(|(_, value)| value)
}

#[cfg(test)]
pub(super) mod tests;
