//! Converts a nested document to leaves under lower-case dotted paths, and back.
//!
//! A path in lower case does not distinguish `HTTP_PROXY` from `http_proxy`, nor the key `k8s.io` from two keys. A leaf
//! for which this matters also has a name: the list of its keys. [`unflatten`] uses the names.

mod names;

use std::collections::BTreeMap;

pub use self::names::{split_path, unflatten};
use super::key_map::KeyMap;
use super::letter_case::lower;
use super::path::{Node, Path, value_at};
pub use super::path_limit::MAX_DEPTH;
use super::path_limit::check_paths;
use super::raw_value::{RawMap, RawValue};
use super::value::{Map, Value};
use common::error::{Error, ErrorExt, ErrorKind, Result};

/// The leaves of a document by path.
pub type Leaves = BTreeMap<String, Leaf>;

/// One value of a flattened document.
#[derive(Clone, Debug, PartialEq)]
pub struct Leaf {
    /// The value, with its written form.
    pub value: RawValue,
    /// The leaf's name: the keys that lead to the value, if splitting its path would give different keys.
    pub map_keys: Option<Vec<String>>,
}

/// Refuses a document that is nested too deeply to be read again.
pub(crate) fn check_depth(op: &'static str, root: &Map) -> Result<()> {
    match is_too_deep(root).then(|| leaves(root).find(LeafRef::is_too_deep)).flatten() {
        Some(leaf) => Err(invalid_document(op, &leaf.keys, "is nested too deeply")),
        None => Ok(()),
    }
}

/// As [`check_depth`].
pub(crate) fn check_raw_depth(op: &'static str, root: &RawMap) -> Result<()> {
    if is_too_deep(&root.entries) { check_depth(op, &root.to_plain_map()) } else { Ok(()) }
}

fn is_too_deep<N: Node>(root: &impl KeyMap<Value = N>) -> bool {
    root.pairs_from("").any(|(_, value)| is_deeper(value, MAX_DEPTH - 1))
}

/// Returns the leaves of a document: scalars, lists and empty maps. An empty document is a single leaf `{}` with an
/// empty path.
///
/// Refuses documents that could not be read back unchanged: with an empty key, with a NUL in a key, with two values
/// that have the same path, or nested too deeply. `raw` is the same document with the text of its scalars.
pub(crate) fn flatten(op: &'static str, root: &Map, raw: Option<&RawMap>) -> Result<Leaves> {
    if root.is_empty() {
        return Ok([(String::new(), Leaf { value: RawValue::Map(RawMap::default()), map_keys: None })].into());
    }
    check_size(op, root)?;
    let mut flat: BTreeMap<String, LeafRef<'_>> = BTreeMap::new();
    for leaf in leaves(root) {
        if leaf.keys.iter().any(|key| key.is_empty()) {
            return Err(invalid_document(op, &leaf.keys, "has an empty key"));
        }
        let path = leaf.path();
        if path.contains('\0') {
            return Err(invalid_document(op, &leaf.keys, "has a NUL in a key"));
        }
        if leaf.is_too_deep() {
            return Err(invalid_document(op, &leaf.keys, "is nested too deeply"));
        }
        if let Some(other) = flat.get(&path) {
            let why = format!("and {:?} would be one key in etcd, {path:?}", Path::of(other.name()));
            return Err(invalid_document(op, &leaf.keys, &why));
        }
        flat.insert(path, leaf);
    }
    let needs_name = |path: &str, leaf: &LeafRef<'_>| !split_path(path).eq(leaf.keys.iter().copied());
    let mut is_named: Vec<bool> = flat.iter().map(|(path, leaf)| needs_name(path, leaf)).collect();
    // The names of some leaves also change how other leaves are read. Those get a name too, and if that is not enough,
    // every leaf does. A needless name would keep a type from reading `example.com` as one key.
    if is_named.contains(&true)
        && let read = read_back(&flat, &is_named)
        && read != *root
    {
        for (is_named, leaf) in is_named.iter_mut().zip(flat.values()) {
            *is_named |= value_at(&read, &leaf.keys).is_none();
        }
        if read_back(&flat, &is_named) != *root {
            is_named.fill(true);
        }
    }
    let leaf = |((path, found), is_named): ((String, LeafRef<'_>), bool)| {
        let name = is_named.then(|| found.name());
        let value = raw.and_then(|raw| value_at(&raw.entries, &found.keys)).cloned();
        (path, Leaf { value: value.unwrap_or_else(|| found.value.into()), map_keys: name })
    };
    Ok(flat.into_iter().zip(is_named).map(leaf).collect())
}

/// Refuses to save a document whose paths are too long to be read again, or for any request.
pub fn check_size<N: Node>(op: &'static str, root: &impl KeyMap<Value = N>) -> Result<()> {
    check_paths(root).map_err(|why| Error::new(ErrorKind::ResourceExhausted, op).with_detail(why))
}

/// What `unflatten` returns if only the leaves in `is_named` have a name.
fn read_back(flat: &BTreeMap<String, LeafRef<'_>>, is_named: &[bool]) -> Map {
    let leaves = flat
        .iter()
        .zip(is_named)
        .map(|((path, found), is_named)| (path.clone(), is_named.then(|| found.name()), RawValue::from(found.value)));
    unflatten(leaves).to_plain_map()
}

fn invalid_document(op: &'static str, keys: &[&String], why: &str) -> Error {
    let path = Path::of(keys.iter().copied());
    Error::invalid(op, "document", format_args!("{path:?} {why}"))
}

/// Returns the leaves without any check. If two have the same path, the last one is kept.
pub(crate) fn leaves_unchecked(root: &Map) -> Map {
    leaves(root).map(|leaf| (leaf.path(), leaf.value.clone())).collect()
}

/// A leaf of a document, with the keys that lead to it.
struct LeafRef<'a> {
    keys: Vec<&'a String>,
    value: &'a Value,
}

impl LeafRef<'_> {
    fn path(&self) -> String {
        lower(&self.keys.iter().map(|key| key.as_str()).collect::<Vec<_>>().join("."))
    }

    fn name(&self) -> Vec<String> {
        self.keys.iter().map(|key| (*key).clone()).collect()
    }

    fn is_too_deep(&self) -> bool {
        self.keys.len() > MAX_DEPTH || is_deeper(self.value, MAX_DEPTH - self.keys.len())
    }
}

fn leaves(root: &Map) -> impl Iterator<Item = LeafRef<'_>> {
    let (mut open_maps, mut keys) = (vec![root.iter()], Vec::new());
    std::iter::from_fn(move || {
        loop {
            keys.truncate(open_maps.len() - 1);
            let Some((key, value)) = open_maps.last_mut()?.next() else {
                open_maps.pop();
                if open_maps.is_empty() {
                    return None;
                }
                continue;
            };
            keys.push(key);
            match value {
                Value::Map(inner) if !inner.is_empty() && open_maps.len() <= MAX_DEPTH => open_maps.push(inner.iter()),
                _ => return Some(LeafRef { keys: keys.clone(), value }),
            }
        }
    })
}

fn is_deeper<N: Node>(value: &N, levels: usize) -> bool {
    match (value.entries(), value.items()) {
        (None, None) => false,
        _ if levels == 0 => true,
        (Some(entries), _) => entries.pairs_from("").any(|(_, value)| is_deeper(value, levels - 1)),
        (_, Some(items)) => items.iter().any(|item| is_deeper(item, levels - 1)),
    }
}

#[cfg(test)]
mod tests;
