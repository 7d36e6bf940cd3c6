//! Reads single values of a document by their path, for programs without a type for the whole of it.

use serde::de::DeserializeOwned;

use super::de;
use super::document::Document;
use super::letter_case::Matching;
use super::path::{Node, Path};
use super::raw_value::{RawMap, RawValue};
use super::value::Value;
use super::value_kind::ValueKind;
use crate::base::error::{Error, ErrorKind, Result};

const OP: &str = "config.get";

/// The value at a path such as `servers.0.max_conns`. A number selects an item of a list.
///
/// Case does not matter, and an exact match wins. In the names that the defaults of the document's manager have, `_` and
/// `-` do not matter either. Directly below a default of `{}`, they do. Any other name is found as it is written, or
/// else as Go stores it, without any `_` and `-`.
///
/// # Errors
/// NotFound if there is no such value, or if it is null.
pub fn value_at(document: &Document, path: &str) -> Result<Value> {
    raw_at(document, &document.raw(), path).map(RawValue::value)
}

/// The same value, converted by the rules of [`Document::to`].
///
/// # Errors
/// Those of [`value_at`]. Malformed if the value does not fit the type; the error does not contain the value.
pub fn typed_at<T: DeserializeOwned>(document: &Document, path: &str) -> Result<T> {
    let root = document.raw();
    let malformed = |why: String| Error::new(ErrorKind::Malformed, OP).with_key(path).with_detail(why);
    de::read(raw_at(document, &root, path)?).map_err(|error| malformed(error.to_string()))
}

impl Document {
    /// The keys of the map at a path, sorted, each with the path of its value. The empty path is the whole document.
    ///
    /// # Errors
    /// Those of [`value_at`]. Malformed if the value is not a map.
    #[doc(hidden)]
    pub fn keys_at(&self, path: &str) -> Result<Vec<(String, String)>> {
        let root = self.raw();
        let entries = if path.is_empty() { Some(&root.entries) } else { raw_at(self, &root, path)?.entries() };
        let no_map = || Error::new(ErrorKind::Malformed, OP).with_key(path).with_detail("expected a map");
        let dot = if path.is_empty() { "" } else { "." };
        let with_path = |key: &String| (key.clone(), format!("{path}{dot}{}", Path::of([key])));
        Ok(entries.ok_or_else(no_map)?.keys().map(with_path).collect())
    }
}

/// `root` has the values of `document`.
fn raw_at<'a>(document: &Document, root: &'a RawMap, path: &str) -> Result<&'a RawValue> {
    let entries = &root.entries;
    let is_set = |value: &&RawValue| value.kind() != ValueKind::Null;
    let not_found = |hint: &str| {
        Error::new(ErrorKind::NotFound, OP).with_key(path).with_detail(format!("there is no such setting{hint}"))
    };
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
