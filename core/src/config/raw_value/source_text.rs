//! Keeps how scalars were written when a program replaces a value, also if items of a list have moved.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{RawMap, RawValue};
use crate::config::json;
use crate::config::value::{Map, Value};

/// In a list of up to this many items, a map that has moved is searched for, so that its scalars keep their texts.
const MAX_SEARCHED_ITEMS: usize = 1000;

impl RawValue {
    /// Takes the text of each scalar that has none from `before`, if that has the same value in the same place. So a
    /// program that knows only the value 668 does not replace `01234`.
    pub(crate) fn keep_source_text_of(&mut self, before: &Self) {
        match (self, before) {
            (Self::Scalar { value, text: text @ None }, Self::Scalar { value: old, text: kept }) if value == old => {
                text.clone_from(kept);
            }
            (Self::Map(map), Self::Map(before)) => map.keep_source_text_of(before),
            (Self::List(items), Self::List(before)) => {
                // Maps may have moved, and changed too. In a long list, searching for each would take too long.
                if before.len() <= MAX_SEARCHED_ITEMS {
                    let old: Vec<Value> = before.iter().map(Self::value).collect();
                    for (at, item) in items.iter_mut().enumerate().filter(|(_, item)| matches!(item, Self::Map(_))) {
                        most_similar(&item.value(), at, &old).inspect(|from| item.keep_source_text_of(&before[*from]));
                    }
                }
                keep_texts_of_reordered_scalars(items, before);
                // If items were inserted or removed, those after the first difference are matched from the end.
                let start = match items.len() == before.len() {
                    true => items.len(),
                    false => items.iter().zip(before).take_while(|(new, old)| new.value() == old.value()).count(),
                };
                let (first, rest) = items.split_at_mut(start);
                let pairs = first.iter_mut().zip(before).chain(rest.iter_mut().rev().zip(before[start..].iter().rev()));
                pairs.for_each(|(item, before)| item.keep_source_text_of(before));
                keep_texts_of_moved_scalars(items, before);
            }
            _ => {}
        }
    }
}

impl RawMap {
    /// See [`RawValue::keep_source_text_of`].
    pub(crate) fn keep_source_text_of(&mut self, before: &Self) {
        for (key, value) in &mut self.entries {
            if let Some(before) = before.entries.get(key) {
                value.keep_source_text_of(before);
            }
        }
    }
}

/// Where both lists have a value equally often, gives these items the old texts in their order. So each text is used
/// once, also if several texts have the same value, as `1.1` and `1.10` do.
fn keep_texts_of_reordered_scalars(items: &mut [RawValue], before: &[RawValue]) {
    let mut groups = BTreeMap::<String, (Vec<&mut RawValue>, Vec<&RawValue>)>::new();
    let key = |item: &RawValue| match item {
        RawValue::Scalar { value, .. } => Some(json::write_value(value)),
        _ => None,
    };
    for item in items {
        if let Some(key) = key(item) {
            groups.entry(key).or_default().0.push(item);
        }
    }
    for old in before {
        if let Some(group) = key(old).and_then(|key| groups.get_mut(&key)) {
            group.1.push(old);
        }
    }
    for (new, old) in groups.into_values().filter(|(new, old)| new.len() == old.len()) {
        new.into_iter().zip(old).for_each(|(item, old)| item.keep_source_text_of(old));
    }
}

/// Gives each scalar without a text that of a scalar in `before` which has the same value and is no longer in the list.
fn keep_texts_of_moved_scalars(items: &mut [RawValue], before: &[RawValue]) {
    let mut unused = BTreeMap::<String, Vec<&String>>::new();
    for old in before.iter().rev() {
        if let RawValue::Scalar { value, text: Some(text) } = old {
            unused.entry(json::write_value(value)).or_default().push(text);
        }
    }
    for has_text in [true, false] {
        for item in &mut *items {
            if let RawValue::Scalar { value, text } = item
                && text.is_some() == has_text
                && let Some(old) = unused.get_mut(&json::write_value(value)).and_then(Vec::pop)
            {
                text.get_or_insert_with(|| old.clone());
            }
        }
    }
}

/// The index of the map in `old` that has the most entries in common with `item`. Of several, the nearest to `at`.
fn most_similar(item: &Value, at: usize, old: &[Value]) -> Option<usize> {
    if old.get(at) == Some(item) {
        return Some(at);
    }
    let item = item.as_map()?;
    let maps = old.iter().enumerate().filter_map(|(from, old)| Some((from, old.as_map()?)));
    let common = |old: &Map| item.iter().filter(|(key, value)| old.get(*key) == Some(value)).count();
    maps.max_by_key(|(from, old)| (common(old), Reverse(from.abs_diff(at)))).map(|(from, _)| from)
}
