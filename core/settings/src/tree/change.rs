//! Changes of a stored document: what a program writes is a list of changed paths, so that it keeps what others wrote.

use std::collections::BTreeMap;

use super::value::{Map, Value};

/// One change of a document.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The keys that lead to the value, in the spelling of the document.
    pub path: Vec<String>,
    /// The new value; None removes the entry.
    pub value: Option<Value>,
}

/// The changes that turn `old` into `new`, sorted by path. A list is one value. No path is a prefix of another.
pub(crate) fn difference(old: &Map, new: &Map) -> Vec<Change> {
    let mut changes = Vec::new();
    collect_changes(&mut Vec::new(), old, new, &mut changes);
    changes
}

/// The [`difference`] that these changes make to `map`. Copies only the entries that they touch, and no list that
/// replaces a list.
pub(crate) fn effective_changes(map: &Map, changes: Vec<Change>) -> Vec<Change> {
    let mut paths: Vec<_> = changes.iter().map(|change| change.path.as_slice()).collect();
    paths.sort_unstable();
    let are_independent = paths.windows(2).all(|pair| !pair[1].starts_with(pair[0]));
    let (mut lists, others): (Vec<_>, Vec<_>) = changes.into_iter().partition(|Change { path, value }| {
        are_independent && matches!((entry_at(map, path), value), (Some(Value::List(_)), Some(Value::List(_))))
    });
    lists.retain(|Change { path, value }| entry_at(map, path) != value.as_ref());
    let old = touched_part(map, others.iter().map(|change| change.path.as_slice()).collect());
    let mut new = old.clone();
    others.iter().for_each(|change| set(&mut new, &change.path, change.value.as_ref()));
    let mut effective = difference(&old, &new);
    effective.append(&mut lists);
    effective.sort_by(|one, other| one.path.cmp(&other.path));
    effective
}

/// The value that these keys of maps lead to.
fn entry_at<'a>(map: &'a Map, path: &[String]) -> Option<&'a Value> {
    let (last, above) = path.split_last()?;
    above.iter().try_fold(map, |map, key| map.get(key)?.as_map())?.get(last)
}

/// The entries on these paths. A map also keeps one other key, so that it is empty only if the whole map is.
fn touched_part(map: &Map, paths: Vec<&[String]>) -> Map {
    let mut by_key = BTreeMap::<_, Vec<_>>::new();
    for (key, rest) in paths.into_iter().filter_map(<[_]>::split_first) {
        by_key.entry(key).or_default().push(rest);
    }
    let mut part =
        Map::from_iter(map.keys().find(|key| !by_key.contains_key(key)).map(|key| (key.clone(), Value::Null)));
    for (key, paths) in by_key {
        let value = match map.get(key) {
            Some(Value::Map(below)) if paths.iter().all(|rest| !rest.is_empty()) => touched_part(below, paths).into(),
            Some(value) => value.clone(),
            None => continue,
        };
        part.insert(key.clone(), value);
    }
    part
}

fn collect_changes(path: &mut Vec<String>, old: &Map, new: &Map, changes: &mut Vec<Change>) {
    let removed = old.keys().filter(|key| !new.contains_key(*key));
    let mut keys: Vec<&String> = new.keys().chain(removed).collect();
    keys.sort_unstable();
    for key in keys {
        path.push(key.clone());
        match (old.get(key), new.get(key)) {
            (old, new) if old == new => {}
            (Some(Value::Map(old)), Some(Value::Map(new))) if !old.is_empty() && !new.is_empty() => {
                collect_changes(path, old, new, changes);
            }
            (_, new) => changes.push(Change { path: path.clone(), value: new.cloned() }),
        }
        path.pop();
    }
}

/// Sets or removes the value at a path. Maps on the way to a new value are created.
pub(crate) fn set(map: &mut Map, path: &[String], value: Option<&Value>) {
    let Some((key, rest)) = path.split_first() else { return };
    match (map.get_mut(key), value) {
        (_, Some(value)) if rest.is_empty() => drop(map.insert(key.clone(), value.clone())),
        (_, None) if rest.is_empty() => drop(map.remove(key)),
        (Some(Value::Map(below)), value) => set(below, rest, value),
        (_, None) => {}
        (_, value) => {
            let mut below = Map::new();
            set(&mut below, rest, value);
            map.insert(key.clone(), below.into());
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
