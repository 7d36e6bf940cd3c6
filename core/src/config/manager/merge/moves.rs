//! Finds the maps that the merge has moved to a name that nobody has written. No I/O.
//!
//! `django.request: {level: ERROR}` beside `django` is a name of its own, and `db.pool: {size: 5}` beside `db` is a path.
//! Without a type nothing tells them apart, so both are refused.

use super::{Level, dotted_under, has_no_values};
use crate::config::tree::letter_case::normalize_name;
use crate::config::tree::path::{Node, Path};
use crate::config::tree::raw_value::{Move, RawMap, RawValue};

impl Level<'_, '_> {
    /// Whether `value` is a map whose exact name `key` was split, with a map as the result that no lower layer has.
    /// `rest` is the end of `key`, which has become `respelled` in the map `lower`.
    pub(super) fn is_split(&self, key: &str, value: &RawValue, rest: &str, respelled: &RawMap, lower: &RawMap) -> bool {
        let is_left_by_unset = || self.is_from_etcd && has_no_values(value);
        matches!(value, RawValue::Map(map) if !map.is_from_dotted_key)
            && self.document.entries.contains_key(key)
            && !is_left_by_unset()
            && has_new_name(respelled, lower, rest.split('.').count())
            && self.names.is_untyped_map(key)
    }

    /// Whether `map` has the exact name `key`, and a plain value of it has become a new entry of `out`, beside longer
    /// names that all hold maps.
    pub(super) fn is_dissolved(&self, key: &str, map: &RawMap, out: &RawMap) -> bool {
        let lower = &self.known.map.entries;
        let is_new_entry = |(rest, value): (&String, &RawValue)| {
            let name = format!("{key}.{rest}");
            value.entries().is_none() && out.entries.contains_key(&name) && !lower.contains_key(&name)
        };
        let mut longer = dotted_under(self.known.spellings(), normalize_name(key)).flatten();
        !map.is_from_dotted_key
            && map.entries.iter().any(is_new_entry)
            && longer.all(|name| lower[*name].entries().is_some())
            && self.names.is_untyped_map(key)
    }
}

/// Whether `lower` lacks a key of `upper` that ends within the first `depth` names.
fn has_new_name(upper: &RawMap, lower: &RawMap, depth: usize) -> bool {
    upper.entries.iter().any(|(key, value)| {
        match (depth.checked_sub(key.split('.').count()), value, lower.entries.get(key)) {
            (Some(_), _, None) => true,
            (Some(left @ 1..), RawValue::Map(upper), Some(RawValue::Map(lower))) => has_new_name(upper, lower, left),
            _ => false,
        }
    })
}

/// Why `merged` is refused, if a map in it was moved.
pub(in crate::config::manager) fn refusal(merged: &RawMap) -> Option<String> {
    first_refusal(merged, &mut Vec::new())
}

fn first_refusal<'a>(map: &'a RawMap, keys: &mut Vec<&'a str>) -> Option<String> {
    if let Some(moved) = &map.moved {
        let (key, why) = match &**moved {
            Move::Split(key) => (key, "would become a section of a lower layer's map with a shorter name: nest it"),
            Move::Dissolved(key) => {
                (key, "would have its values put beside a lower layer's longer names: write them with dots")
            }
        };
        keys.push(key);
        let path = Path::without_secrets(keys);
        return Some(format!(
            "{path}: this map {why} as that layer does, or give that layer this name with the value {{}}"
        ));
    }
    if map.entries.is_ordinary() {
        return None;
    }
    map.entries.iter().find_map(|(key, value)| match value {
        RawValue::Map(below) if !below.is_overridden_by_null => {
            keys.push(key);
            let refusal = first_refusal(below, keys);
            keys.pop();
            refusal
        }
        _ => None,
    })
}
