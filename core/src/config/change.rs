//! Changes of a stored document: what a program writes is a list of changed paths, so that it keeps what others wrote.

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
pub(super) fn set(map: &mut Map, path: &[String], value: Option<&Value>) {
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
pub(super) mod tests;
