//! Advice for a write that is refused because it would split a name with dots.
//!
//! A type may read the plain key `levels.db.engine` as the name `db.engine`, because the map `db` comes only from its
//! dots. That ends when a write empties the map, or gives one of its keys a comment with the exact names.

use crate::tree::raw_value::{RawMap, RawValue};

/// What to append to the refusal of a write that changes `old` to `new`. Usually nothing.
pub(crate) fn advice(old: &RawMap, new: &RawMap, reason: &str, lacks_field: bool) -> &'static str {
    match maps_in_both(old, new).any(|(_, old, new)| splits_name(old, new, reason, lacks_field)) {
        // A condition, because only the program's type knows whether that map is an ordinary section.
        true => "; if a stored name there has dots, `set` the map that contains it as a whole",
        false => "",
    }
}

/// Whether `reason` blames a map that can be a part of a name with dots in `old`, but not in `new`.
fn splits_name(old: &RawMap, new: &RawMap, reason: &str, lacks_field: bool) -> bool {
    maps_in_both(old, new).any(|(key, old, new)| {
        let is_named = |end: char| reason.contains(&format!(".{key}{end}"));
        // A map with plain values may be an ordinary section. An error about one of its fields says that it is.
        let is_blamed = || match old.entries.values().all(|value| matches!(value, RawValue::Map(_))) {
            true => is_named(':') || is_named('.'),
            false => is_named(':') && !lacks_field,
        };
        (old.is_from_dotted_key && !new.is_from_dotted_key && is_blamed()) || splits_name(old, new, reason, lacks_field)
    })
}

fn maps_in_both<'a>(old: &'a RawMap, new: &'a RawMap) -> impl Iterator<Item = (&'a str, &'a RawMap, &'a RawMap)> {
    old.entries.iter().filter_map(|(key, old)| match (old, new.entries.get(key)?) {
        (RawValue::Map(old), RawValue::Map(new)) => Some((key.as_str(), old, new)),
        _ => None,
    })
}
