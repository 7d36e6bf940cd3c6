//! Finds the maps that keep their name, although the lower layers have a shorter or a longer one. No I/O.
//!
//! `django.request: {level: ERROR}` beside `django` is a name of its own, and so is `blog: {port: 2}` beside
//! `blog.internal`. Only a type, or a lower layer that has the whole path, says otherwise.

use super::{Level, dotted_under};
use crate::tree::letter_case::normalize_name;
use crate::tree::path::Node;
use crate::tree::raw_value::{RawMap, RawValue};

impl Level<'_, '_> {
    /// Whether `value` is a map whose exact name `key` was split, with a map as the result that no lower layer has.
    /// `rest` is the end of `key`, which has become `respelled` in the map `lower`.
    pub(super) fn is_split(&self, key: &str, value: &RawValue, rest: &str, respelled: &RawMap, lower: &RawMap) -> bool {
        let is_left_by_unset = || self.has_flat_keys && value.has_no_values();
        matches!(value, RawValue::Map(map) if !map.is_from_dotted_key)
            && self.document.entries.contains_key(key)
            && !is_left_by_unset()
            && has_new_name(respelled, lower, rest.split('.').count())
            && self.names.is_untyped_map(key)
    }

    /// Whether a plain value of `map` would become a new entry, beside longer names that all hold maps.
    pub(super) fn would_be_dissolved(&self, key: &str, map: &RawMap) -> bool {
        let lower = &self.known.map.entries;
        let mut longer = dotted_under(self.known.spellings(), normalize_name(key)).flatten();
        map.entries.values().any(|value| value.entries().is_none())
            && longer.all(|name| lower[*name].entries().is_some())
            && (self.names.is_untyped_map(key) || self.names.is_map_in_map(key))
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
