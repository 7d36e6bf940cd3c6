//! Builds the nested document from its leaves (the values that are stored under one dotted path each), with the names
//! that some of them have.
//!
//! A leaf's name is the list of its exact keys. A leaf has one if its lower-case dotted path loses capitals, or hides
//! that a key contains a dot.

use std::collections::{BTreeMap, BTreeSet};

use super::MAX_DEPTH;
use crate::tree::letter_case::lower;
use crate::tree::raw_value::{RawMap, RawValue};

/// The keys that a path is read as, unless the leaf has a name: its parts. A path with an empty part or too many parts
/// is one key.
pub fn split_path(path: &str) -> impl Iterator<Item = &str> {
    let is_one_key = path.split('.').enumerate().any(|(at, part)| part.is_empty() || at == MAX_DEPTH);
    let parts = if is_one_key { None } else { Some(path.split('.')) };
    parts.into_iter().flatten().chain(is_one_key.then_some(path))
}

/// Builds the nested document from paths in lower case, names and values. A leaf with an empty path is ignored.
///
/// Leaves without a name take over the names of their neighbours: beside `labels.k8s.io/app` with the name
/// `[labels, k8s.io/app]`, `labels.k8s.io/tier` has two keys, too.
///
/// If a path has a value and also leaves below it, those become keys with dots. A null or an empty map at that path is
/// dropped instead.
pub fn unflatten(leaves: impl IntoIterator<Item = (String, Option<Vec<String>>, RawValue)>) -> RawMap {
    let (mut root, mut names, mut unnamed) = (RawMap::default(), Names::default(), Vec::new());
    for (path, name, value) in leaves {
        match name {
            Some(name) => {
                names.add(&name);
                insert(&mut root, &name.iter().map(String::as_str).collect::<Vec<_>>(), false, value);
            }
            None if path.is_empty() => {}
            None => unnamed.push((path, value)),
        }
    }
    for (path, value) in unnamed {
        insert(&mut root, &names.keys_of(&path), true, value);
    }
    root
}

/// What the names of some leaves imply for the leaves without a name.
#[derive(Default)]
struct Names {
    /// The keys of each map that contains a leaf with a name, by its path.
    maps: BTreeMap<String, Vec<String>>,
    /// The paths below which keys contain dots, each with the first part of such a key.
    dotted_key_starts: BTreeSet<String>,
}

impl Names {
    fn add(&mut self, name: &[String]) {
        let path = |keys: &[String]| lower(&keys.join("."));
        for length in 1..name.len() {
            self.maps.entry(path(&name[..length])).or_insert_with(|| name[..length].to_vec());
        }
        if let Some((last, above)) = name.split_last()
            && let Some((first, _)) = last.split_once('.')
        {
            self.dotted_key_starts.insert(path(&[above, &[first.to_owned()]].concat()));
        }
    }

    /// The keys of a leaf without a name.
    fn keys_of<'a>(&'a self, path: &'a str) -> Vec<&'a str> {
        let mut dot_positions = path.rmatch_indices('.').map(|(at, _)| at).filter(|_| !self.maps.is_empty());
        let known = dot_positions.find_map(|at| Some((at, self.maps.get(&path[..at])?)));
        let (above, rest) = known.map_or((&[][..], path), |(at, keys)| (keys, &path[at + 1..]));
        let mut keys: Vec<_> = above.iter().map(String::as_str).collect();
        let first_dot = rest.find('.').map(|at| path.len() - rest.len() + at);
        if first_dot.is_some_and(|at| self.dotted_key_starts.contains(&path[..at])) {
            keys.push(rest);
        } else {
            keys.extend(split_path(rest));
        }
        keys
    }
}

fn insert(map: &mut RawMap, keys: &[&str], is_from_dotted_key: bool, value: RawValue) {
    let Some((&key, rest)) = keys.split_first() else { return };
    let is_null_or_empty = |value: &RawValue| match value {
        RawValue::Scalar { value, .. } => value.is_null(),
        RawValue::Map(map) => map.entries.is_empty(),
        RawValue::List(_) | RawValue::EnvVariable { .. } => false,
    };
    if !rest.is_empty() {
        match map.entries.get_mut(key) {
            Some(RawValue::Map(below)) => {
                below.is_from_dotted_key &= is_from_dotted_key;
                insert(below, rest, is_from_dotted_key, value);
            }
            Some(other) if !is_null_or_empty(other) => drop(map.entries.insert(keys.join("."), value)),
            _ => {
                let mut below = RawMap { is_from_dotted_key, ..RawMap::default() };
                insert(&mut below, rest, is_from_dotted_key, value);
                map.entries.insert(key.to_owned(), RawValue::Map(below));
            }
        }
        return;
    }
    match (map.entries.get_mut(key), value) {
        (Some(RawValue::Map(below)), RawValue::Map(more)) => {
            for (key, value) in more.entries {
                if !below.entries.contains_key(&key) {
                    below.entries.insert(key, value);
                }
            }
        }
        (Some(RawValue::Map(below)), value) if !below.entries.is_empty() => {
            if !is_null_or_empty(&value) {
                let below = std::mem::take(&mut below.entries);
                map.entries.insert(key.to_owned(), value);
                map.entries.extend(below.into_iter().map(|(name, value)| (format!("{key}.{name}"), value)));
            }
        }
        (_, value) => drop(map.entries.insert(key.to_owned(), value)),
    }
}
