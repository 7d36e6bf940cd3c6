//! Converts a merged document to a program's Rust type.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::enums::Path;
use crate::config::de::{Mismatch, Node};
use crate::config::document::Document;
use crate::config::letter_case::resolve_key;
use crate::config::path::value_at;
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::{Map, Value};

/// What is known about a configuration besides its type.
pub(super) struct TypeHints<'a> {
    /// The defaults, which show where serde expects a string.
    pub(super) defaults: &'a Map,
    /// The untagged enums in the defaults.
    pub(super) untagged: &'a [Path],
    /// The merged document without the defaults of these enums.
    pub(super) without_defaults: Option<&'a RawMap>,
}

/// Converts a merged document.
///
/// For an untagged enum, prefers a variant that has all the values that the sources give.
/// If the default variant's values were merged in, serde would choose that variant and ignore the given values.
pub(super) fn read<T>(merged: &RawMap, hints: &TypeHints<'_>) -> Result<T, Mismatch>
where
    T: Serialize + DeserializeOwned,
{
    let mut best = deserialize_with_string_fallback(merged, hints.defaults);
    let Some(given) = hints.without_defaults else { return best };
    let (mut merged, mut given) = (RawValue::Map(merged.clone()), RawValue::Map(given.clone()));
    for path in hints.untagged {
        let (Some(RawValue::Map(given)), Some(enum_value)) = (given.value_at_mut(path), merged.value_at_mut(path))
        else {
            continue;
        };
        if count_used_values(&best, path, given) == Some(given.entries.len()) {
            continue;
        }
        let before = std::mem::replace(enum_value, RawValue::Map(given.clone()));
        let RawValue::Map(root) = &merged else { return best };
        let other = deserialize_with_string_fallback(root, hints.defaults);
        if count_used_values(&other, path, given) > count_used_values(&best, path, given) {
            best = other;
        } else if let Some(enum_value) = merged.value_at_mut(path) {
            *enum_value = before;
        }
    }
    best
}

/// How many of the given values the enum at a path contains; None if the document could not be converted.
fn count_used_values<T: Serialize>(read: &Result<T, Mismatch>, path: &[String], given: &RawMap) -> Option<usize> {
    let document = Document::from_serialize(read.as_ref().ok()?).ok()?;
    let found = if path.is_empty() {
        Some(document.nested())
    } else {
        value_at(document.nested(), path).and_then(Value::as_map)
    };
    Some(given.entries.keys().filter(|key| found.is_some_and(|found| resolve_key(key, found).is_some())).count())
}

fn deserialize_with_string_fallback<T: DeserializeOwned>(merged: &RawMap, defaults: &Map) -> Result<T, Mismatch> {
    T::deserialize(Node::from(merged)).or_else(|error| {
        // Inside `#[serde(flatten)]` and similar types, serde does not report where it expects a string. The defaults
        // do.
        let mut with_strings = merged.clone();
        with_strings.stringify_where_default_is_string(defaults);
        T::deserialize(Node::from(&with_strings)).map_err(|_| error)
    })
}

/// Whether `T` holds any document, as `serde_json::Value` does, and so says nothing about the types of values.
pub(super) fn is_generic_map<T: Serialize + DeserializeOwned>() -> bool {
    let probe =
        Document::new([("a list".to_owned(), vec![true.into()].into()), ("a number".to_owned(), 1.into())].into());
    probe.to::<T>().and_then(|read| Document::from_serialize(&read)).is_ok_and(|read| read == probe)
}
