//! Reads single values of a document by their path, for programs without a type for the whole of it.

use serde::de::DeserializeOwned;

use super::de::Node;
use super::document::Document;
use super::letter_case::normalize_name;
use super::raw_value::{RawMap, RawValue};
use super::value::Value;
use crate::error::{Error, ErrorKind, Result};

const OP: &str = "config.get";

/// The value at a path such as `servers.0.max_conns`. Names match without regard to case, `_` and `-`, and an exact
/// match wins. A number selects an item of a list.
///
/// # Errors
/// NotFound if there is no such value, or if it is null.
pub fn value_at(document: &Document, path: &str) -> Result<Value> {
    raw_at(&document.raw(), path).map(RawValue::value)
}

/// The same value, converted by the rules of [`Document::to`].
///
/// # Errors
/// Those of [`value_at`]. Malformed if the value does not fit the type; the error does not contain the value.
pub fn typed_at<T: DeserializeOwned>(document: &Document, path: &str) -> Result<T> {
    let root = document.raw();
    let malformed = |why: String| Error::new(ErrorKind::Malformed, OP).with_key(path).with_detail(why);
    T::deserialize(Node::from(raw_at(&root, path)?)).map_err(|error| malformed(error.to_string()))
}

fn raw_at<'a>(root: &'a RawMap, path: &str) -> Result<&'a RawValue> {
    let found = find_in_map(root, path).filter(|value| !matches!(value, RawValue::Scalar { value: Value::Null, .. }));
    found.ok_or_else(|| Error::new(ErrorKind::NotFound, OP).with_key(path).with_detail("there is no such setting"))
}

fn find_in_map<'a>(RawMap { entries: map, .. }: &'a RawMap, path: &str) -> Option<&'a RawValue> {
    // Names may contain dots, so the name may end at each of them.
    let splits = path.match_indices('.').map(|(at, _)| (&path[..at], Some(&path[at + 1..])));
    [(path, None)].into_iter().chain(splits).find_map(|(name, rest)| {
        let similar = || {
            let name = normalize_name(name);
            map.iter().find_map(|(key, value)| (normalize_name(key) == name).then_some(value))
        };
        find_in_value(map.get(name).or_else(similar)?, rest)
    })
}

fn find_in_value<'a>(value: &'a RawValue, path: Option<&str>) -> Option<&'a RawValue> {
    match (value, path) {
        // A configuration layer of higher priority has replaced this map with `null`.
        (RawValue::Map(map), _) if map.is_overridden_by_null => None,
        (_, None) => Some(value),
        (RawValue::Map(map), Some(path)) => find_in_map(map, path),
        (RawValue::List(items), Some(path)) => {
            let (index, rest) = path.split_once('.').map_or((path, None), |(index, rest)| (index, Some(rest)));
            find_in_value(items.get(index.parse::<usize>().ok()?)?, rest)
        }
        _ => None,
    }
}
