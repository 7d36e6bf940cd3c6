//! Compares values with their defaults, for programs whose configuration is a plain map, not a struct. No I/O.

use serde::Deserialize;

use super::merge::with_key_spelling_of;
use crate::config::de::Node;
use crate::config::declared_names::Names;
use crate::config::path::{KeyIndex, Path, PathList};
use crate::config::raw_value::{RawMap, RawValue, default_for_any_item};
use crate::config::value::{Map, Value};
use crate::config::value_kind::ValueKind;

/// The values whose type differs from that of their default, each as `path: expected …, found …`.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Mismatches {
    pub(super) refused: Vec<String>,
    pub(super) tolerated: Vec<String>,
}

/// How many values a message names.
const MAX_LISTED_MISMATCHES: usize = 10;

impl Mismatches {
    /// With `strict`, all are refused. Otherwise only a map in place of a string or a number is.
    pub(super) fn of(document: &RawMap, defaults: &Map, strict: bool) -> Self {
        let mut found = Self::default();
        found.add_entries("", document, defaults, strict, &KeyIndex::new());
        found
    }

    /// Why the document is refused, if it is.
    pub(super) fn refusal(&self) -> Option<String> {
        (!self.refused.is_empty()).then(|| self.refused.join("; "))
    }

    fn add_entries<'a>(&mut self, prefix: &str, map: &RawMap, defaults: &'a Map, strict: bool, index: &KeyIndex<'a>) {
        for (field, key) in map.keys_for_fields(defaults, index) {
            self.add(&format!("{prefix}{}", Path::of([field])), &map.entries[&key], &defaults[field], strict, index);
        }
    }

    fn add<'a>(&mut self, path: &str, value: &RawValue, default: &'a Value, strict: bool, index: &KeyIndex<'a>) {
        let is_float = matches!(value, RawValue::Scalar { value: Value::Float(_), .. });
        let expected = match (value, default) {
            (_, Value::Null) => return,
            (RawValue::Map(map), Value::Map(defaults)) if !map.is_overridden_by_null => {
                return self.add_entries(&format!("{path}."), map, defaults, strict, index);
            }
            // `tls: null` switches an optional part off.
            (_, Value::Map(_)) if !strict && value.kind() == ValueKind::Null => return,
            (RawValue::List(items), Value::List(defaults)) => {
                let default = default_for_any_item(defaults).unwrap_or_default();
                let index = &KeyIndex::new();
                for (at, item) in items.iter().enumerate() {
                    self.add(&format!("{path}[{at}]"), item, &default, strict, index);
                }
                return;
            }
            (_, Value::Map(_)) => ValueKind::Map,
            _ => RawValue::from(default).kind(),
        };
        let found = value.kind();
        let lacks_integer = strict && is_float && matches!(default, Value::Int(_) | Value::Uint(_));
        if found != expected || lacks_integer {
            let is_refused =
                strict || (found == ValueKind::Map && matches!(expected, ValueKind::String | ValueKind::Number));
            let list = if is_refused { &mut self.refused } else { &mut self.tolerated };
            if list.len() < MAX_LISTED_MISMATCHES {
                let expected = if lacks_integer { "an integer".to_owned() } else { expected.to_string() };
                list.push(format!("{path}: expected {expected}, found {found}"));
            }
        }
    }
}

/// Converts values to the kind of their default where a field of that type would accept them, such as `"80"` for `80`.
/// Keys get the spelling of the defaults.
pub(super) fn convert_to_default_kinds<'a>(map: &mut RawMap, defaults: &'a Map, index: &KeyIndex<'a>) {
    for (field, key) in map.keys_for_fields(defaults, index) {
        if let Some(mut value) = map.entries.remove(&key) {
            convert_value(&mut value, &defaults[field], index);
            map.entries.insert(field.clone(), value);
        }
    }
}

fn convert_value<'a>(value: &mut RawValue, default: &'a Value, index: &KeyIndex<'a>) {
    match (&mut *value, default) {
        (RawValue::Map(map), Value::Map(defaults)) => convert_to_default_kinds(map, defaults, index),
        (RawValue::List(items), Value::List(defaults)) => {
            let default = default_for_any_item(defaults).unwrap_or_default();
            let index = &KeyIndex::new();
            items.iter_mut().for_each(|item| convert_value(item, &default, index));
        }
        (RawValue::Scalar { value: Value::Null, .. }, Value::List(_)) => *value = RawValue::List(Vec::new()),
        _ => {
            let node = Node::from(&*value);
            let converted = match default {
                Value::Bool(_) => bool::deserialize(node).map(Value::from),
                Value::Int(_) | Value::Uint(_) => {
                    i64::deserialize(node).map(Value::from).or_else(|_| u64::deserialize(node).map(Value::from))
                }
                Value::Float(_) => f64::deserialize(node).map(Value::from),
                Value::Text(_) => String::deserialize(node).map(Value::from),
                Value::Null | Value::List(_) | Value::Map(_) => return,
            };
            if let Ok(converted) = converted {
                *value = (&converted).into();
            }
        }
    }
}

/// Whether the defaults have a field for a path. An empty map and null have one for everything below them.
pub(super) fn has_field(defaults: &Map, path: &[String]) -> bool {
    let Some((key, rest)) = path.split_first().filter(|_| !defaults.is_empty()) else { return true };
    defaults.get(key).is_some_and(|default| default.as_map().is_none_or(|below| has_field(below, rest)))
}

/// The paths of the values for which `fields` has no field. Null values are skipped.
pub(super) fn paths_without_field(values: &RawMap, fields: &Map) -> Vec<String> {
    let mut paths = PathList::default();
    add_paths_without_field(values, fields, &mut paths);
    paths.into_paths()
}

fn add_paths_without_field(values: &RawMap, fields: &Map, paths: &mut PathList) {
    for (key, value) in values.entries.iter().filter(|(_, value)| !fields.is_empty() && value.kind() != ValueKind::Null)
    {
        paths.below(key, |paths| match (value, fields.get(key)) {
            (_, None) => paths.add_current(),
            (RawValue::Map(below), Some(Value::Map(fields))) => add_paths_without_field(below, fields, paths),
            (RawValue::List(items), Some(Value::List(item_fields))) if items.len() == item_fields.len() => {
                for (index, pair) in items.iter().zip(item_fields).enumerate() {
                    if let (RawValue::Map(item), Value::Map(fields)) = pair {
                        let item = with_key_spelling_of(item, &fields.into(), &Names::all_fields());
                        paths.below(&index.to_string(), |paths| add_paths_without_field(&item, fields, paths));
                    }
                }
            }
            _ => {}
        });
    }
}

#[cfg(test)]
mod tests;
