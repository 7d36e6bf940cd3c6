//! Reads single values of a document by their path, for programs without a type for the whole of it.

use serde::de::DeserializeOwned;

use super::de;
use super::document::Document;
use super::tree::letter_case::{Matching, NameRule};
use super::tree::path::{self, Node, Path};
use super::tree::raw_value::{Entries, RawValue};
use super::tree::value::Value;
use super::tree::value_kind::ValueKind;
use common::error::{Error, ErrorKind, Result};

const OP: &str = "config.get";

/// The value at a path such as `servers.0.max_conns`. A number selects an item of a list.
///
/// Case does not matter, and an exact match wins. In the names that the defaults of the document's manager have, `_`
/// and `-` do not matter either. Directly below a default of `{}`, they do. Any other name is found as it is written,
/// or else as Go stores it, without any `_` and `-`.
///
/// # Errors
/// NotFound if there is no such value, or if it is null.
pub fn value_at(document: &Document, path: &str) -> Result<Value> {
    raw_at(document, path).map(RawValue::value)
}

/// The same value, converted by the rules of [`Document::to`].
///
/// # Errors
/// Those of [`value_at`]. Malformed if the value does not fit the type; the error does not contain the value.
pub fn typed_at<T: DeserializeOwned>(document: &Document, path: &str) -> Result<T> {
    let malformed = |why: String| Error::new(ErrorKind::Malformed, OP).with_key(path).with_detail(why);
    de::read(raw_at(document, path)?).map_err(|error| malformed(error.to_string()))
}

/// As [`Document::get`], with the written form.
pub fn get_raw<'a>(document: &'a Document, path: &str) -> Option<&'a RawValue> {
    let root = &document.shared_raw().entries;
    follow_simple(root, path, Matching::Case, drop).unwrap_or_else(|NotSimple| Path::get(path, root, Matching::Case))
}

/// The keys of the map at a path, sorted, each with the path of its value. The empty path is the whole document.
///
/// # Errors
/// Those of [`value_at`]. Malformed if the value is not a map.
pub fn keys_at(document: &Document, path: &str) -> Result<Vec<(String, String)>> {
    let entries =
        if path.is_empty() { Some(&document.shared_raw().entries) } else { raw_at(document, path)?.entries() };
    let no_map = || Error::new(ErrorKind::Malformed, OP).with_key(path).with_detail("expected a map");
    let dot = if path.is_empty() { "" } else { "." };
    let with_path = |key: &String| (key.clone(), format!("{path}{dot}{}", Path::of([key])));
    Ok(entries.ok_or_else(no_map)?.keys().map(with_path).collect())
}

impl RawValue {
    /// Converts it by the rules of [`Document::to`]. None if it does not fit the type.
    pub fn to<T: DeserializeOwned>(&self) -> Option<T> {
        de::read(self).ok()
    }
}

impl Document {
    /// The value at a dotted path such as `server.port`, without regard to case. The value may be a whole map.
    ///
    /// An item of a list is `servers.0` or `servers[0]`. A name with dots may be written as it is, or as
    /// `kubernetes\.io/os` or `levels."org.web"`.
    pub fn get(&self, path: &str) -> Option<&Value> {
        // Only the maps of the raw form keep an index of their keys.
        let root = &self.shared_raw().entries;
        let mut keys = Vec::new();
        match follow_simple(root, path, Matching::Case, |key| keys.push(key)) {
            Ok(found) => found.and_then(|_| path::value_at(self.nested(), &keys)),
            Err(NotSimple) => {
                let (keys, _) = Path::parse_for(path, root, Matching::Case).find(root, Matching::Case)?;
                path::value_at(self.nested(), &keys)
            }
        }
    }
}

fn raw_at<'a>(document: &'a Document, path: &str) -> Result<&'a RawValue> {
    let entries = &document.shared_raw().entries;
    let is_set = |value: &&RawValue| value.kind() != ValueKind::Null;
    let not_found = |hint: &str| {
        Error::new(ErrorKind::NotFound, OP).with_key(path).with_detail(["there is no such setting", hint].concat())
    };
    if let Ok(found) = follow_simple(entries, path, document.default_paths(), drop) {
        return found.filter(is_set).ok_or_else(|| not_found(""));
    }
    // Most paths are spelled as their keys, and need no look at the defaults.
    if let Some(value) = Path::get(path, entries, Matching::Case) {
        return Some(value).filter(is_set).ok_or_else(|| not_found(""));
    }
    let similar = Path::parse_for(path, entries, Matching::Loose).find(entries, Matching::Loose);
    let (similar_keys, _) = similar.ok_or_else(|| not_found(""))?;
    match Path::get(path, entries, document.default_paths()) {
        Some(value) => Some(value).filter(is_set).ok_or_else(|| not_found("")),
        None => Err(not_found(&format!(" ({:?} is another name)", Path::of(similar_keys)))),
    }
}

/// The path needs the general search.
struct NotSimple;

/// Finds what [`Path::get`] finds, for a path without escapes through maps with simple keys. There each name can mean
/// only one key. Calls `on_key` with each key and index on the way.
///
/// Returns None only if there is no such value in any spelling.
fn follow_simple<'a: 'k, 'k>(
    root: &'a Entries,
    path: &'k str,
    rule: impl NameRule,
    mut on_key: impl FnMut(&'k str),
) -> Result<Option<&'a RawValue>, NotSimple> {
    const MAX_STEPS: usize = 16;
    if path.bytes().any(|byte| matches!(byte, b'\\' | b'"')) {
        return Err(NotSimple);
    }
    let (mut above, mut steps) = ([""; MAX_STEPS], 0);
    let mut value = None::<&RawValue>;
    for part in path.split('.') {
        let (name, indexes) = path::split_indexes(part);
        // `[0]` alone is a name.
        if !indexes.is_empty() && name.is_empty() {
            return Err(NotSimple);
        }
        for (name, is_index) in [(name, false)].into_iter().chain(indexes.into_iter().rev().map(|it| (it, true))) {
            let found = match value.map_or(Some(root), Node::entries).filter(|_| !is_index) {
                Some(entries) if !entries.has_simple_keys() => return Err(NotSimple),
                Some(entries) => entries.only_spelling(name).map(|(key, value)| (key.as_str(), value)),
                None => value.and_then(|list| Some((name, list.items()?.get(path::index(name)?)?))),
            };
            let Some((key, found)) = found else { return Ok(None) };
            let is_meant =
                key == name || key.eq_ignore_ascii_case(name) || rule.matching(&above[..steps], name).same(key, name);
            *above.get_mut(steps).filter(|_| is_meant).ok_or(NotSimple)? = name;
            on_key(key);
            steps += 1;
            value = Some(found);
        }
    }
    Ok(value)
}

#[cfg(test)]
mod tests;
