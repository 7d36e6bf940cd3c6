//! Finds the entry of a lower map that each value of a higher layer belongs to. No I/O.
//!
//! Beside `sqlalchemy`, a map may have `sqlalchemy.engine`. Then the first key of a path does not show where it leads,
//! and the values below one key of the higher layer may belong to several entries.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use super::{MAX_SPELLINGS, dotted_under};
use crate::tree::declared_names::Names;
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::letter_case::normalize_name;
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value_kind::ValueKind;

/// The entries of a lower map by their key without case, `_` and `-`.
pub(super) struct Index<'a>(BTreeMap<String, Vec<Entry<'a>>>);

struct Entry<'a> {
    key: &'a str,
    value: &'a RawValue,
    below: OnceCell<Option<Index<'a>>>,
}

/// The parts of a value, by the key of the lower entry that each belongs to.
type Parts<'a> = BTreeMap<Option<&'a str>, RawValue>;

/// One way to follow a path through the lower maps.
#[derive(Clone)]
struct Cursor<'i, 'a> {
    /// The entry through which it has left the first map.
    first: Option<&'a str>,
    map: &'i Index<'a>,
    names: Names,
    /// The beginning of a key of `map`, with its dot.
    started: String,
}

/// A lower value that has the path of a higher one, or of a map around it. The greatest is the best.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Match<'a> {
    /// Whether no map replaces a plain value there, and no plain value a map.
    is_same_kind: bool,
    depth: usize,
    is_preferred: bool,
    first: Option<&'a str>,
}

impl<'a> Index<'a> {
    pub(super) fn of(entries: &'a Entries) -> Self {
        let mut index = BTreeMap::<_, Vec<_>>::new();
        for (key, value) in entries {
            index.entry(normalize_name(key)).or_default().push(Entry { key, value, below: OnceCell::new() });
        }
        Self(index)
    }

    /// Divides the higher layer's entry `key`. `preferred` gets what no other entry matches better.
    pub(super) fn divide(&self, key: &str, value: &RawValue, preferred: Option<&'a str>, names: &Names) -> Parts<'a> {
        let start = Cursor { first: None, map: self, names: names.clone(), started: String::new() };
        divide(vec![start], key, value, preferred, Match { first: preferred, ..Match::default() }, 1)
    }
}

fn divide<'a>(
    mut cursors: Vec<Cursor<'_, 'a>>,
    key: &str,
    value: &RawValue,
    preferred: Option<&'a str>,
    mut best: Match<'a>,
    depth: usize,
) -> Parts<'a> {
    let mut reached = Vec::new();
    if key.split('.').nth(MAX_DEPTH).is_some() {
        cursors.clear();
    }
    for name in key.split('.') {
        reached.clear();
        cursors = cursors.into_iter().flat_map(|cursor| cursor.advance(name, &mut reached)).collect();
        cursors.truncate(MAX_SPELLINGS);
    }
    for (first, lower) in reached {
        let is_preferred = Some(first) == preferred;
        // Another spelling of the key itself was either preferred or ruled out.
        if depth == 1 && !is_preferred && first.split('.').count() == key.split('.').count() {
            cursors.retain(|cursor| cursor.first != Some(first));
            continue;
        }
        let is_null = [lower, value].iter().any(|it| it.kind() == ValueKind::Null);
        let is_same_kind = is_null || lower.entries().is_some() == value.entries().is_some();
        // `shop.api.handlers: {level: DEBUG}` is a name of its own, not the list `handlers` of `shop.api`.
        if depth == 1 && !is_preferred && !is_same_kind && matches!(lower.kind(), ValueKind::List | ValueKind::Number) {
            continue;
        }
        best = best.max(Match { is_same_kind, depth, is_preferred, first: Some(first) });
    }
    let map = match value {
        RawValue::Map(map) if !map.entries.is_empty() && !cursors.is_empty() => map,
        _ => return [(best.first, value.clone())].into(),
    };
    let mut parts = BTreeMap::<_, Entries>::new();
    for (key, value) in &map.entries {
        for (first, part) in divide(cursors.clone(), key, value, preferred, best, depth + 1) {
            parts.entry(first).or_default().insert(key.clone(), part);
        }
    }
    let RawMap { is_from_dotted_key, is_overridden_by_null, .. } = *map;
    let empty = RawMap { is_from_dotted_key, is_overridden_by_null, variant: map.variant.clone(), ..RawMap::default() };
    parts.into_iter().map(|(first, entries)| (first, RawValue::Map(RawMap { entries, ..empty.clone() }))).collect()
}

impl<'a> Cursor<'_, 'a> {
    /// Follows one name without dots. Adds the values that end there to `reached`, each with its first key.
    fn advance(self, name: &str, reached: &mut Vec<(&'a str, &'a RawValue)>) -> Vec<Self> {
        let key = format!("{}{name}", self.started);
        let (normalized, mut next) = (normalize_name(&key), Vec::new());
        let spellings = self.map.0.get(&normalized).map(Vec::as_slice).unwrap_or_default();
        let is_same = |entry: &&Entry<'_>| {
            self.names.is_start_of(&key, entry.key)
                || (spellings.len() == 1 && self.names.is_joined_start_of(&key, entry.key))
        };
        for entry in spellings.iter().take(MAX_SPELLINGS).filter(is_same) {
            let first = self.first.unwrap_or(entry.key);
            reached.push((first, entry.value));
            if let Some(map) = entry.below.get_or_init(|| entry.value.entries().map(Index::of)) {
                let names = self.names.below(&[entry.key]);
                next.push(Self { first: Some(first), map, names, started: String::new() });
            }
        }
        if dotted_under(&self.map.0, normalized).next().is_some() {
            next.push(Self { started: key + ".", ..self });
        }
        next
    }
}
