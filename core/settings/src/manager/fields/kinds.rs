//! Compares values with their defaults, for programs whose configuration is a plain map, not a struct. No I/O.

use serde::Deserialize;

use crate::de::Node;
use crate::manager::merge::with_key_spelling_of;
use crate::tree::declared_names::Names;
use crate::tree::path::{KeyIndex, Path, PathList};
use crate::tree::raw_value::{Entries, RawMap, RawValue, default_for_any_item};
use crate::tree::value::{Map, Value};
use crate::tree::value_kind::ValueKind;

/// The values whose type differs from that of their default, each as `path: expected …, found …`.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Mismatches {
    pub(crate) refused: Vec<String>,
    /// Blanks in place of a string. They are null, because `password:` is an ordinary line.
    pub(crate) blank_strings: Vec<String>,
}

/// How closely values must follow their defaults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Check {
    Kinds,
    /// As `Kinds`, for a program whose schema decides where null is allowed. So no message recommends null.
    KindsBeforeSchema,
    /// Also refuses null, and a fraction in place of an integer.
    Strict,
}

/// How many values a message names.
const MAX_LISTED_MISMATCHES: usize = 10;

impl Mismatches {
    pub(crate) fn of(document: &RawMap, defaults: &Map, check: Check) -> Self {
        let mut found = Self::default();
        found.add_entries("", document, defaults, check, &KeyIndex::new());
        found
    }

    /// Why the document is refused, if it is.
    pub(crate) fn refusal(&self) -> Option<String> {
        (!self.refused.is_empty()).then(|| self.refused.join("; "))
    }

    fn add_entries<'a>(&mut self, prefix: &str, map: &RawMap, defaults: &'a Map, check: Check, index: &KeyIndex<'a>) {
        for (field, key) in map.keys_for_fields(defaults, index) {
            self.add(&format!("{prefix}{}", Path::of([field])), &map.entries[&key], &defaults[field], check, index);
        }
    }

    fn add<'a>(&mut self, path: &str, value: &RawValue, default: &'a Value, check: Check, index: &KeyIndex<'a>) {
        let strict = check == Check::Strict;
        let expected = match (value, default) {
            (_, Value::Null) => return,
            (RawValue::Map(map), Value::Map(defaults)) if !map.is_overridden_by_null => {
                return self.add_entries(&format!("{path}."), map, defaults, check, index);
            }
            // `tls: null` switches an optional part off.
            (_, Value::Map(_)) if !strict && value.kind() == ValueKind::Null => return,
            (RawValue::List(items), Value::List(defaults)) => {
                let default = default_of_items(defaults, strict);
                let index = &KeyIndex::new();
                for (at, item) in items.iter().enumerate() {
                    self.add(&format!("{path}[{at}]"), item, &default, check, index);
                }
                return;
            }
            (_, Value::Map(_)) => ValueKind::Map,
            _ => RawValue::from(default).kind(),
        };
        let found = value.kind();
        let is_float = matches!(value, RawValue::Scalar { value: Value::Float(_), .. });
        let wants_integer = matches!(default, Value::Int(_) | Value::Uint(_));
        let mismatch = |advice: &str| format!("{path}: expected {expected}, found {found}{advice}");
        let (list, why) = match (expected, found) {
            _ if wants_integer && value.is_long_integer() => {
                (&mut self.refused, format!("{path}: integers have 64 bits"))
            }
            _ if wants_integer && is_float && strict => {
                (&mut self.refused, format!("{path}: expected an integer, found {found}"))
            }
            _ if expected == found => return,
            _ if strict => (&mut self.refused, mismatch("")),
            (_, ValueKind::Null) if !value.is_omitted() => return,
            (ValueKind::String, ValueKind::Null) => (&mut self.blank_strings, mismatch("")),
            (_, ValueKind::Null) if check == Check::KindsBeforeSchema || *default == Value::Bool(true) => {
                (&mut self.refused, mismatch(" (write a value, or remove the key)"))
            }
            _ if check == Check::KindsBeforeSchema => (&mut self.refused, mismatch("")),
            (_, ValueKind::Null) => (&mut self.refused, mismatch(" (write a value or null, or remove the key)")),
            (ValueKind::Map, ValueKind::Boolean) => (&mut self.refused, mismatch(" (null switches a section off)")),
            _ => (&mut self.refused, mismatch(" (only a default of null takes any kind)")),
        };
        if list.len() < MAX_LISTED_MISMATCHES {
            list.push(why);
        }
    }
}

/// Converts values to the kind of their default where a field of that type would accept them, such as `"80"` for `80`.
/// With `strict`, numbers become integers or floats as their default is, and keys get the spelling of the defaults.
pub(crate) fn convert_to_default_kinds<'a>(map: &mut RawMap, defaults: &'a Map, strict: bool, index: &KeyIndex<'a>) {
    for (field, key) in map.keys_for_fields(defaults, index) {
        if let Some(value) = map.entries.get_mut(&key) {
            convert_value(value, &defaults[field], strict, index);
        }
        if strict
            && key != *field
            && let Some(value) = map.entries.remove(&key)
        {
            map.entries.insert(field.clone(), value);
        }
    }
}

fn convert_value<'a>(value: &mut RawValue, default: &'a Value, strict: bool, index: &KeyIndex<'a>) {
    let is_empty_list = strict || value.is_omitted();
    match (&mut *value, default) {
        (RawValue::Map(map), Value::Map(defaults)) => convert_to_default_kinds(map, defaults, strict, index),
        (RawValue::List(items), Value::List(defaults)) => {
            let default = default_for_any_item(defaults).unwrap_or_default();
            let index = &KeyIndex::new();
            for item in items {
                match default {
                    Value::Map(_) if !strict => convert_quoted_false(item, &default, index),
                    _ => convert_value(item, &default, strict, index),
                }
            }
        }
        (RawValue::Scalar { value: Value::Null, .. }, Value::List(_)) if is_empty_list => {
            *value = RawValue::List(Vec::new());
        }
        (_, Value::Null | Value::List(_) | Value::Map(_)) => {}
        (value, _) if !strict && value.kind() == RawValue::from(default).kind() => {}
        (value, _) => {
            if let Some(converted) = converted_scalar(value, default) {
                *value = (&converted).into();
            }
        }
    }
}

/// For a map in a list, which may be another variant than the default's item. There, `"8080"` may be a code, and `"no"`
/// a country. But most languages would take `"false"` for true.
fn convert_quoted_false<'a>(value: &mut RawValue, default: &'a Value, index: &KeyIndex<'a>) {
    match (value, default) {
        (RawValue::Map(map), Value::Map(defaults)) => {
            for (field, key) in map.keys_for_fields(defaults, index) {
                if let Some(value) = map.entries.get_mut(&key) {
                    convert_quoted_false(value, &defaults[field], index);
                }
            }
        }
        (RawValue::List(items), Value::List(defaults)) => {
            // `default_for_any_item` has left at most one.
            if let Some(default) = defaults.first() {
                items.iter_mut().for_each(|item| convert_quoted_false(item, default, index));
            }
        }
        (value, Value::Bool(_)) if value.as_str().is_some_and(|text| text.eq_ignore_ascii_case("false")) => {
            *value = (&Value::Bool(false)).into();
        }
        _ => {}
    }
}

/// Without `strict`, maps in a list may have any fields: a rule of the defaults says nothing about other rules.
fn default_of_items(defaults: &[Value], strict: bool) -> Value {
    match default_for_any_item(defaults) {
        Some(Value::Map(_)) if !strict => Value::Map(Map::new()),
        default => default.unwrap_or_default(),
    }
}

fn converted_scalar(value: &RawValue, default: &Value) -> Option<Value> {
    let node = Node::from(value);
    match (value, default) {
        (RawValue::Scalar { value: Value::Int(number @ (0 | 1)), .. }, Value::Bool(_)) => Some((*number == 1).into()),
        (_, Value::Bool(_)) => bool::deserialize(node).ok().map(Value::from),
        (_, Value::Int(_) | Value::Uint(_)) => {
            let integer = i64::deserialize(node).map(Value::from).or_else(|_| u64::deserialize(node).map(Value::from));
            // Without a point, it would be an integer that gets rounded, or a word such as `infinity`.
            let fraction = || value.as_str().filter(|text| text.contains('.'))?.parse::<f64>().ok();
            integer.ok().or_else(|| fraction().map(Value::from))
        }
        (_, Value::Float(_)) => f64::deserialize(node).ok().map(Value::from),
        (_, Value::Text(_)) => String::deserialize(node).ok().map(Value::from),
        (_, Value::Null | Value::List(_) | Value::Map(_)) => None,
    }
}

/// Whether the defaults have a field for a path. An empty map and null have one for everything below them.
pub(crate) fn has_field(defaults: &Map, path: &[String]) -> bool {
    let Some((key, rest)) = path.split_first().filter(|_| !defaults.is_empty()) else { return true };
    defaults.get(key).is_some_and(|default| default.as_map().is_none_or(|below| has_field(below, rest)))
}

/// Whether each name of an ordinary document is spelled exactly as in `fields`. Does not look into lists.
pub(crate) fn has_only_fields(values: &Entries, fields: &Map) -> bool {
    let is_field = |(key, value): (&String, &RawValue)| match (value, fields.get(key)) {
        (RawValue::Map(map), Some(Value::Map(fields))) => has_only_fields(&map.entries, fields),
        (_, field) => field.is_some(),
    };
    values.is_ordinary() && !fields.keys().any(|key| key.contains('.')) && values.iter().all(is_field)
}

/// The paths of the values for which `fields` has no field. Null values are skipped.
pub(crate) fn paths_without_field(values: &RawMap, fields: &Map) -> Vec<String> {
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
                        let respell = || with_key_spelling_of(item, &fields.into(), &Names::all_fields());
                        let item = if has_only_fields(&item.entries, fields) { item.clone() } else { respell() };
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
