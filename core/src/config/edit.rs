//! What a program wants to change in its configuration, applied to whatever is stored by then.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::change::{Change, difference, set};
use super::flatten::flat;
use super::letter_case::fold;
use super::value::{Map, Value};
use crate::error::{Error, ErrorKind, Result};

/// The values that a program changes. Values that it does not change stay as others have stored them.
#[derive(Clone, Debug)]
pub struct Edit {
    pub(super) wishes: Vec<Wish>,
    /// The stored document from which the program's configuration came. None if it has read none: then its values
    /// replace all others.
    pub(super) known: Option<Arc<Map>>,
    /// The whole document, for the case that nothing is stored.
    pub(super) whole: Map,
    /// The merged layers above the stored document.
    pub(super) upper: Map,
    /// Whether it is a conflict if somebody else has stored the same new value.
    pub(super) is_strict: bool,
}

/// A leaf that the program changes, in its own spelling.
#[derive(Clone, Debug)]
pub(super) struct Wish {
    change: Change,
    /// Whether the program had no such entry before. Then a similar stored one is another entry.
    is_new: bool,
    /// The list that the program had there, if it changes one.
    items_before: Vec<Value>,
}

impl Wish {
    /// The path, if the value is removed.
    pub(super) fn removed(&self) -> Option<&[String]> {
        self.change.value.is_none().then_some(&self.change.path)
    }
}

impl Edit {
    /// The changes of the document that is stored now, in its spelling.
    ///
    /// # Errors
    /// Conflict if one of the values was changed since the program received it. InvalidArgument for a list with
    /// items of a higher layer.
    pub fn changes(&self, stored: Option<&Map>) -> Result<Vec<Change>> {
        self.check_items(&Map::new())?;
        let Some(stored) = stored else { return Ok(difference(&Map::new(), &self.whole)) };
        let mut wanted = stored.clone();
        for Wish { change: Change { path, value }, is_new, items_before } in &self.wishes {
            let (place, now) = locate(stored, path, *is_new);
            if let Some(known) = &self.known {
                let is_same = !self.is_strict && now == value.as_ref();
                if locate(known, path, *is_new).1 != now && !is_same {
                    let why = format!("{:?} was changed by somebody else", path.join("."));
                    return Err(Error::new(ErrorKind::Conflict, "config.write").with_detail(why));
                }
            }
            let merged = match (value, now) {
                (Some(Value::List(items)), Some(Value::List(now))) if value_at(&self.upper, path).is_none() => {
                    Some(with_unknown_fields(items, items_before, now).into())
                }
                _ => None,
            };
            set(&mut wanted, &place, merged.as_ref().or(value.as_ref()));
        }
        Ok(difference(stored, &wanted))
    }

    /// Refuses a changed list that would store items which the program has from a higher layer, or from `unsaved`, the
    /// defaults that must not be saved.
    pub(super) fn check_items(&self, unsaved: &Map) -> Result<()> {
        let copies = |Wish { change: Change { path, value }, items_before, .. }: &&Wish| {
            let stored = self.known.as_deref().and_then(|known| find(known, path)).map(|(_, value)| value);
            let is_foreign =
                value_at(&self.upper, path).is_some() || (stored.is_none() && value_at(unsaved, path).is_some());
            let (items, stored) = (value.as_ref().and_then(Value::as_list), stored.and_then(Value::as_list));
            let (items, stored) = (items.unwrap_or_default(), stored.unwrap_or_default());
            // A changed item may still have a secret of the item that it was.
            let all_strings = |items: &[Value]| items.iter().flat_map(strings).collect::<BTreeSet<_>>();
            let has_foreign_string =
                || !(&all_strings(items) & &all_strings(items_before)).is_subset(&all_strings(stored));
            let is_copied = |item| items_before.contains(item) && !stored.contains(item);
            is_foreign && (items.iter().any(is_copied) || has_foreign_string())
        };
        let Some(path) = self.wishes.iter().find(copies).map(|wish| wish.change.path.join(".")) else { return Ok(()) };
        let why = "has items from an override, the environment, an overlay or a secret default, which are never stored";
        Err(Error::invalid("config.write", "document", format_args!("the list {path:?} {why}")))
    }

    /// Returns a value that the program has removed, and has again in `result`, the merged configuration in its type:
    /// the defaults have it.
    pub(super) fn comes_back(&self, result: &Map) -> Option<String> {
        let comes_back = |path: &[String], value: Option<&Value>| {
            let is_there = value_at(result, path).is_some_and(|now| value.is_none() || !now.is_null());
            is_there && value_at(&self.upper, path).is_none()
        };
        let removed = self.wishes.iter().map(|wish| &wish.change);
        let mut removed = removed.filter(|change| change.value.as_ref().is_none_or(Value::is_null));
        removed.find(|change| comes_back(&change.path, change.value.as_ref())).map(|change| change.path.join("."))
    }
}

/// The strings in an item that is a map, with their paths.
fn strings(item: &Value) -> Vec<(String, String)> {
    let leaves = item.as_map().map(flat).into_iter().flatten();
    leaves.filter_map(|(path, value)| Some((path, value.as_str()?.to_owned()))).collect()
}

/// The items of a changed list, with the stored values that the program has no field for. It has read `stored` as `before`.
/// An item keeps them if it is unchanged, if its strings identify it, or if it is the only one that was changed in its place.
fn with_unknown_fields(items: &[Value], before: &[Value], stored: &[Value]) -> Vec<Value> {
    let paths = |map: &Map| flat(map).into_keys().map(|path| fold(&path)).collect::<BTreeSet<_>>();
    let has_unknown = |pair: (&Value, &Value)| matches!(pair, (Value::Map(stored), Value::Map(read)) if !paths(stored).is_subset(&paths(read)));
    if before.len() != stored.len() || !stored.iter().zip(before).any(has_unknown) {
        return items.to_vec();
    }
    let mut unused: BTreeSet<usize> = (0..before.len()).collect();
    let mut take = |at: usize, item: &Value| {
        let found = unused.get(&at).into_iter().chain(&unused).copied().find(|at| before[*at] == *item)?;
        unused.take(&found)
    };
    let origins: Vec<_> = items.iter().enumerate().map(|(at, item)| take(at, item)).collect();
    let is_alone = items.len() == before.len() && unused.len() == 1;
    let candidates: Vec<_> = unused.iter().map(|at| (*at, strings(&before[*at]))).collect();
    let changed_from = |at: usize, item: &Value| {
        let own = strings(item);
        let mut same = candidates.iter().filter(|(_, strings)| *strings == own).map(|(at, _)| *at);
        let (first, second) = (same.next(), same.clone().next());
        let is_in_place = items.len() == before.len() && (first == Some(at) || same.any(|other| other == at));
        match is_in_place || (is_alone && unused.contains(&at)) {
            true => Some(at),
            false => first.filter(|_| second.is_none() && !own.is_empty()),
        }
    };
    let merged = |(at, (item, origin)): (usize, (&Value, Option<usize>))| {
        if let Some(origin) = origin {
            return stored[origin].clone();
        }
        match (item, changed_from(at, item).map(|from| (&before[from], &stored[from]))) {
            (Value::Map(new), Some((Value::Map(old), Value::Map(stored)))) => {
                let mut merged = stored.clone();
                for Wish { change: Change { path, value }, is_new, .. } in wishes(old, new) {
                    set(&mut merged, &locate(stored, &path, is_new).0, value.as_ref());
                }
                merged.into()
            }
            _ => item.clone(),
        }
    };
    items.iter().zip(origins).enumerate().map(merged).collect()
}

/// The leaves that differ between two documents. A removed map is one change.
pub(super) fn wishes(before: &Map, wanted: &Map) -> Vec<Wish> {
    let mut found = Vec::new();
    add_wishes(&mut Vec::new(), Some(before), wanted, &mut found);
    found
}

/// All leaves of `whole`, and those that `wanted` lacks, for a program that does not know what is stored.
pub(super) fn blind_wishes(before: &Map, wanted: &Map, whole: &Map) -> Vec<Wish> {
    let removed = wishes(before, wanted).into_iter().filter(|wish| wish.change.value.is_none());
    let all = wishes(&Map::new(), whole);
    removed.chain(all).map(|wish| Wish { is_new: false, ..wish }).collect()
}

fn add_wishes(above: &mut Vec<String>, before: Option<&Map>, wanted: &Map, found: &mut Vec<Wish>) {
    for key in before.into_iter().flat_map(Map::keys).filter(|key| !wanted.contains_key(*key)) {
        let path = [&above[..], std::slice::from_ref(key)].concat();
        found.push(Wish { change: Change { path, value: None }, is_new: false, items_before: Vec::new() });
    }
    for (key, value) in wanted {
        let before = before.and_then(|before| before.get(key));
        above.push(key.clone());
        match value {
            value if before == Some(value) => {}
            Value::Map(wanted) if !wanted.is_empty() || before.is_some_and(|before| before.as_map().is_some()) => {
                add_wishes(above, before.and_then(Value::as_map), wanted, found);
            }
            value => {
                let change = Change { path: above.clone(), value: Some(value.clone()) };
                let items_before = before.and_then(Value::as_list).unwrap_or_default().to_vec();
                found.push(Wish { change, is_new: before.is_none(), items_before });
            }
        }
        above.pop();
    }
}

/// Where a value of the program is or belongs in a stored document, and what is there. A new entry lies in the map that
/// the program means, in the program's spelling.
fn locate<'a>(stored: &'a Map, path: &[String], is_new: bool) -> (Vec<String>, Option<&'a Value>) {
    if !is_new && let Some((place, value)) = find(stored, path) {
        return (place, Some(value));
    }
    let above = (1..path.len()).rev().find_map(|length| {
        let (place, _) = find(stored, &path[..length]).filter(|(_, value)| value.as_map().is_some())?;
        Some([&place[..], &path[length..]].concat())
    });
    let place = above.unwrap_or_else(|| path.to_vec());
    let value = value_at(stored, &place);
    (place, value)
}

/// Finds a value without regard to case, `_`, `-` and to where the path is divided into keys. An exact match wins.
fn find<'a>(map: &'a Map, path: &[String]) -> Option<(Vec<String>, &'a Value)> {
    if let Some(value) = value_at(map, path) {
        return Some((path.to_vec(), value));
    }
    let mut place = Vec::new();
    let value = find_similar(map, &fold(&path.join(".")), &mut place)?;
    place.reverse();
    Some((place, value))
}

fn value_at<'a>(map: &'a Map, path: &[String]) -> Option<&'a Value> {
    let (key, rest) = path.split_first()?;
    let value = map.get(key)?;
    if rest.is_empty() { Some(value) } else { value_at(value.as_map()?, rest) }
}

fn find_similar<'a>(map: &'a Map, path: &str, place: &mut Vec<String>) -> Option<&'a Value> {
    let (key, value) = map.iter().find_map(|(key, value)| match path.strip_prefix(fold(key).as_str())? {
        "" => Some((key, value)),
        rest => Some((key, find_similar(value.as_map()?, rest.strip_prefix('.')?, place)?)),
    })?;
    place.push(key.clone());
    Some(value)
}

/// The leaves of `wanted`, without those that only repeat `upper`, the layers above the stored document.
pub(super) fn own(wanted: &Map, before: &Map, upper: &Map) -> Map {
    let mut found = Map::new();
    for (key, value) in wanted {
        let value = match (value, upper.get(key)) {
            (Value::Map(wanted), Some(Value::Map(upper))) if !wanted.is_empty() => {
                match own(wanted, below(before, key), upper) {
                    own if own.is_empty() => continue,
                    own => Value::Map(own),
                }
            }
            // The program may have converted a text such as "8080" to a number, so its previous value is compared too.
            (value, Some(upper)) if value == upper || before.get(key) == Some(value) => continue,
            (value, _) => value.clone(),
        };
        found.insert(key.clone(), value);
    }
    found
}

/// The leaves of a document that differ from the defaults.
pub(super) fn without(document: &Map, defaults: &Map) -> Map {
    let mut found = Map::new();
    for Wish { change: Change { path, value }, .. } in wishes(defaults, document) {
        set(&mut found, &path, value.as_ref());
    }
    found
}

fn below<'a>(map: &'a Map, key: &str) -> &'a Map {
    static NOTHING: Map = Map::new();
    map.get(key).and_then(Value::as_map).unwrap_or(&NOTHING)
}

#[cfg(test)]
mod tests;
