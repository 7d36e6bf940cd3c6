//! Finds, sets and removes one value by a path that a person has typed, such as `servers.0.port`.
//!
//! Case does not matter, but an exact match wins. Keys may contain dots, and an item of a list is `.0` or `[0]`.

use std::collections::BTreeMap;

use super::flatten::leaves_unchecked;
use super::letter_case::{lower, normalize_name};
use super::raw_value::{RawMap, RawValue};
use super::value::Value;

#[derive(Clone, Debug)]
enum Step {
    Key(String),
    Item(usize),
}

/// The steps to the deepest value on a path that exists, and the rest of the path. The rest is empty or starts with `.`
/// or `[`.
fn follow<'a>(value: &RawValue, path: &'a str) -> (Vec<Step>, &'a str) {
    let found = match value {
        RawValue::Map(map) => follow_map(map, path),
        RawValue::List(items) => {
            split_index(path).and_then(|(at, rest)| Some(follow_after_step(Step::Item(at), items.get(at)?, rest)))
        }
        _ => None,
    };
    found.unwrap_or((Vec::new(), path))
}

fn follow_map<'a>(map: &RawMap, path: &'a str) -> Option<(Vec<Step>, &'a str)> {
    let entries = map.entries.iter().filter_map(|(key, value)| {
        let rest = after_key(path.strip_prefix('.')?, key)?;
        // If `a` is a scalar and keys such as `a.b` exist, `a.c` is another such key, not a path into `a`.
        let has_dotted_keys = || map.entries.keys().any(|other| other.starts_with(&format!("{key}.")));
        let is_other_key = rest.starts_with('.') && matches!(value, RawValue::Scalar { .. }) && has_dotted_keys();
        (!is_other_key).then(|| (follow_after_step(Step::Key(key.clone()), value, rest), path[1..].starts_with(key)))
    });
    // An item of a list may have keys that differ only in case.
    entries.min_by_key(|((_, rest), is_exact)| (rest.len(), !is_exact)).map(|(found, _)| found)
}

/// As [`follow`], after a first step to `value`.
fn follow_after_step<'a>(step: Step, value: &RawValue, path: &'a str) -> (Vec<Step>, &'a str) {
    let (steps, rest) = follow(value, path);
    ([vec![step], steps].concat(), rest)
}

/// What follows `key` in `path`, if that starts with it.
fn after_key<'a>(path: &'a str, key: &str) -> Option<&'a str> {
    let end = path.char_indices().nth(key.chars().count()).map_or(path.len(), |(at, _)| at);
    let (start, rest) = path.split_at(end);
    let is_whole = rest.is_empty() || rest.starts_with('.') || split_index(rest).is_some();
    (is_whole && lower(start) == lower(key)).then_some(rest)
}

/// The index at the start of a path, and what follows it.
fn split_index(path: &str) -> Option<(usize, &str)> {
    let (digits, rest) = match path.strip_prefix('[') {
        Some(inside) => inside.split_once(']')?,
        None => path.strip_prefix('.').map(|path| path.split_at(path.find(['.', '[']).unwrap_or(path.len())))?,
    };
    let is_index =
        digits.bytes().all(|byte| byte.is_ascii_digit()) && (rest.is_empty() || rest.starts_with(['.', '[']));
    Some((digits.parse().ok().filter(|_| is_index)?, rest))
}

fn value_at_mut<'a>(value: &'a mut RawValue, steps: &[Step]) -> Option<&'a mut RawValue> {
    steps.iter().try_fold(value, |value, step| match (value, step) {
        (RawValue::Map(map), Step::Key(key)) => map.entries.get_mut(key),
        (RawValue::List(items), Step::Item(at)) => items.get_mut(*at),
        _ => None,
    })
}

/// `value` inside the maps that the rest of a path names.
fn wrap_in_maps(rest: &str, value: RawValue) -> RawValue {
    let keys = rest.strip_prefix('.').into_iter().flat_map(|rest| rest.rsplit('.'));
    keys.fold(value, |value, key| RawValue::map([(key.to_owned(), value)].into()))
}

/// The path of a value that `old` has and `new` lacks, or of a list that `new` replaces by something else.
fn lost_value(old: &RawMap, new: &RawMap) -> Option<String> {
    let is_lost = |(path, value): &(String, Value)| match new.find(path) {
        Some(RawValue::List(_)) => false,
        Some(_) => value.as_list().is_some_and(|items| !items.is_empty()),
        None => true,
    };
    leaves_unchecked(&old.to_plain_map())
        .into_iter()
        .find(is_lost)
        .map(|(path, _)| path)
        .or_else(|| lost_case_variant(old, new))
}

/// The path of a key that `new` lacks, and that differs only in case from another key of `old`.
fn lost_case_variant(old: &RawMap, new: &RawMap) -> Option<String> {
    let mut counts = BTreeMap::<String, usize>::new();
    old.entries.keys().for_each(|key| *counts.entry(lower(key)).or_default() += 1);
    old.entries.iter().find_map(|(key, value)| match (value, new.entries.get(key)) {
        (RawValue::Map(old), Some(RawValue::Map(new))) => {
            lost_case_variant(old, new).map(|rest| format!("{key}.{rest}"))
        }
        (_, None) if counts[&lower(key)] > 1 => Some(key.clone()),
        _ => None,
    })
}

impl RawMap {
    /// The value at a path.
    pub fn find(&self, path: &str) -> Option<RawValue> {
        let path = format!(".{path}");
        let (steps, rest) = follow_map(self, &path)?;
        let (Step::Key(key), steps) = steps.split_first().filter(|_| rest.is_empty())? else { return None };
        let found = steps.iter().try_fold(self.entries.get(key)?, |value, step| match (value, step) {
            (RawValue::Map(map), Step::Key(key)) => map.entries.get(key),
            (RawValue::List(items), Step::Item(at)) => items.get(*at),
            _ => None,
        });
        found.cloned()
    }

    /// Sets the value at a path, and creates the maps that lead to it. The index after the last item of a list adds
    /// one. Returns the value that was there.
    ///
    /// # Errors
    /// The reason for refusing the value, for example that other values would be lost.
    pub(super) fn insert(&mut self, path: &str, value: RawValue) -> Result<Option<RawValue>, String> {
        self.modify_as_value(|root| {
            let whole = format!(".{path}");
            let (steps, rest) = follow(root, &whole);
            let existing = whole.get(1..whole.len() - rest.len()).unwrap_or_default();
            let Some(target) = value_at_mut(root, &steps) else { return Ok(None) };
            if let (RawValue::Map(old), RawValue::Map(new), "") = (&*target, &value, rest)
                && let Some(lost) = lost_value(old, new)
            {
                return Err(format!("{existing}.{lost} would be lost: unset it first, or set single values"));
            }
            match target {
                RawValue::Map(map)
                    if rest.is_empty() && !map.entries.is_empty() && !matches!(value, RawValue::Map(_)) =>
                {
                    return Err(format!("{existing} is a map, whose values would be lost: unset it first"));
                }
                RawValue::List(items)
                    if rest.is_empty() && !items.is_empty() && !matches!(value, RawValue::List(_)) =>
                {
                    return Err(format!(
                        "{existing} is a list, whose items would be lost: give a list, or unset it first"
                    ));
                }
                _ if rest.is_empty() => return Ok(Some(std::mem::replace(target, value))),
                RawValue::Map(map) if rest.starts_with('.') => {
                    let first = rest[1..].split('.').next().unwrap_or_default();
                    if let Some(key) = map
                        .entries
                        .keys()
                        .find(|key| normalize_name(key) == normalize_name(first) && lower(key) != lower(first))
                    {
                        return Err(format!("{key} exists, and programs read {first} as the same name: set {key}"));
                    }
                    // `servers[-1]` is a mistyped index, not a new name.
                    if let Some((name, _)) = first.split_once('[')
                        && map.entries.keys().any(|key| lower(key) == lower(name))
                    {
                        return Err(format!("{first}: the brackets after {name} must contain an index from 0"));
                    }
                    // Beside the key `org.app` with a scalar value, `org.web` is another key with a dot, not a path.
                    let start = lower(first) + ".";
                    let implies_dotted_key = |(key, value): (&String, &RawValue)| {
                        lower(key) == lower(first)
                            || (lower(key).starts_with(&start) && !matches!(value, RawValue::Map(_)))
                    };
                    match map.entries.iter().any(implies_dotted_key) {
                        true => drop(map.entries.insert(rest[1..].to_owned(), value)),
                        false => {
                            drop(map.entries.insert(first.to_owned(), wrap_in_maps(&rest[1 + first.len()..], value)))
                        }
                    }
                }
                RawValue::List(items) => match split_index(rest) {
                    Some((at, rest)) if at == items.len() && !rest.starts_with('[') => {
                        items.push(wrap_in_maps(rest, value))
                    }
                    _ => {
                        let len = items.len();
                        return Err(format!(
                            "{existing} is a list with {len} items: give an index from 0, or {len} to add one"
                        ));
                    }
                },
                RawValue::Scalar { value: Value::Null, .. } if rest.starts_with('.') => {
                    *target = wrap_in_maps(rest, value)
                }
                other => return Err(format!("{existing} is {}, which would be lost: unset it first", other.kind())),
            }
            Ok(None)
        })
    }

    /// Removes the value at a path, and returns it. The items after an item move up. A map stays if it becomes empty.
    pub(super) fn remove(&mut self, path: &str) -> Option<RawValue> {
        self.modify_as_value(|root| {
            let path = format!(".{path}");
            let (steps, rest) = follow(root, &path);
            let (last, parent_steps) = steps.split_last().filter(|_| rest.is_empty())?;
            match (value_at_mut(root, parent_steps)?, last) {
                (RawValue::Map(map), Step::Key(key)) => map.entries.remove(key),
                (RawValue::List(items), Step::Item(at)) => Some(items.remove(*at)),
                _ => None,
            }
        })
    }

    /// Calls `change` with this map wrapped in a `RawValue`.
    fn modify_as_value<T>(&mut self, change: impl FnOnce(&mut RawValue) -> T) -> T {
        let mut root = RawValue::Map(std::mem::take(self));
        let result = change(&mut root);
        if let RawValue::Map(root) = root {
            *self = root;
        }
        result
    }
}

#[cfg(test)]
mod tests;
