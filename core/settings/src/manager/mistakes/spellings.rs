//! Finds the fields that one file sets twice, as `max_conns` and `max-conns`, or as `db.port` and `db: {port: …}`. No
//! I/O.
//!
//! Only names that the program declares count: two keys of a map of data are two entries.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::similar_names::MAX_WARNINGS;
use crate::manager::merge::MAX_SPELLINGS;
use crate::tree::declared_names::Names;
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::letter_case::{Matching, NameRule, normalize_name};
use crate::tree::path::{KeyIndex, Node, Path};
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value::Map;

/// The keys of two entries of a file that set the same field.
pub(crate) type Pair = [Vec<String>; 2];

/// `fields` is a document with the names that the program knows.
pub(crate) fn pairs(file: &RawMap, fields: &Map, names: &Names) -> Vec<Pair> {
    if file.entries.is_ordinary() {
        return Vec::new();
    }
    let mut search = Search { fields, index: KeyIndex::new(), names, pairs: Vec::new() };
    search.in_map(entries_below(&[], &file.entries).collect(), &[]);
    search.pairs
}

/// An entry of the file, seen from one map of the program.
struct Entry<'a> {
    /// The keys and indexes that lead to it in the file.
    keys: Vec<Cow<'a, str>>,
    /// Its name in the program's map.
    name: &'a str,
    /// What follows that name in a key with dots.
    rest: Option<&'a str>,
    value: &'a RawValue,
}

impl<'a> Entry<'a> {
    /// Takes the first name of a key such as `db.port` as a section.
    fn split_at_dot(self) -> Self {
        match self.name.split_once('.') {
            Some((name, rest)) => Self { name, rest: Some(rest), ..self },
            None => self,
        }
    }

    fn first_name(&self) -> &'a str {
        self.name.split('.').next().unwrap_or(self.name)
    }

    /// Whether two entries for one field compete for it, instead of each setting a part of it.
    fn competes_with(&self, other: &Self) -> bool {
        let is_in_same_map = self.keys[..self.keys.len() - 1] == other.keys[..other.keys.len() - 1];
        let is_whole = [self, other].map(|entry| entry.rest.is_none());
        let values = [self.value, other.value];
        let are_merged = values.iter().all(|it| it.entries().is_some()) || values.iter().any(|it| it.is_omitted());
        match self.name != other.name && is_in_same_map {
            true => is_whole.contains(&true),
            false => is_whole == [true, true] && !are_merged,
        }
    }
}

fn entries_below<'a>(keys: &[Cow<'a, str>], entries: &'a Entries) -> impl Iterator<Item = Entry<'a>> {
    entries.iter().map(move |(name, value)| Entry { keys: [keys, &[name.into()]].concat(), name, rest: None, value })
}

struct Search<'a> {
    fields: &'a Map,
    index: KeyIndex<'a>,
    names: &'a Names,
    pairs: Vec<Pair>,
}

impl Search<'_> {
    /// Searches the entries that belong to the program's map at `above`.
    fn in_map<'e>(&mut self, entries: Vec<Entry<'e>>, above: &[&'e str]) {
        if above.len() > MAX_DEPTH {
            return;
        }
        let mut by_letters = BTreeMap::<_, Vec<_>>::new();
        for entry in entries {
            by_letters.entry(normalize_name(entry.first_name())).or_default().push(entry);
        }
        for similar in by_letters.into_values() {
            // Asking the program's type is slow, and a name without a similar one needs no answer.
            let is_alone = similar.len() == 1;
            let mut by_name = BTreeMap::<Cow<'_, str>, Vec<_>>::new();
            // Many keys with dots may begin with the same name.
            let mut fields = BTreeMap::new();
            for entry in similar {
                let name = entry.first_name();
                let find = || if is_alone { None } else { self.field(above, name) };
                match fields.entry(name).or_insert_with(find).clone() {
                    Some(field) => by_name.entry(field.into()).or_default().push(entry.split_at_dot()),
                    None => by_name.entry(entry.name.into()).or_default().push(entry),
                }
            }
            by_name.into_values().for_each(|same| self.in_entries_of_one_name(same, above));
        }
    }

    fn in_entries_of_one_name<'e>(&mut self, entries: Vec<Entry<'e>>, above: &[&'e str]) {
        if let [Entry { rest: None, value, .. }] = entries[..]
            && value.is_ordinary()
        {
            return;
        }
        let pair_at = |(at, entry): (usize, &Entry<'e>)| {
            let other = entries[..at].iter().take(MAX_SPELLINGS).find(|other| other.competes_with(entry))?;
            Some([other, entry].map(|entry| entry.keys.iter().map(ToString::to_string).collect()))
        };
        let known = self.pairs.len();
        self.pairs.extend(entries.iter().enumerate().filter_map(pair_at).take(MAX_WARNINGS - known));
        let Some(first) = entries.first().filter(|_| self.pairs.len() == known) else { return };
        let above: Vec<_> = above.iter().copied().chain(first.name.split('.').take(MAX_DEPTH)).collect();
        let mut below = Vec::new();
        for entry in entries {
            match (entry.rest, entry.value) {
                (Some(name), _) => below.push(Entry { name, rest: None, ..entry }),
                (None, RawValue::Map(map)) => below.extend(entries_below(&entry.keys, &map.entries)),
                (None, RawValue::List(items)) => self.in_items(items, &entry.keys, &above),
                (None, _) => {}
            }
        }
        self.in_map(below, &above);
    }

    fn in_items<'e>(&mut self, items: &'e [RawValue], keys: &[Cow<'e, str>], above: &[&'e str]) {
        // The fields of the first item stand for those of all.
        let above = [above, &["0"]].concat();
        for (at, entries) in items.iter().enumerate().filter_map(|(at, item)| Some((at, item.entries()?))) {
            let keys = [keys, &[at.to_string().into()]].concat();
            self.in_map(entries_below(&keys, entries).collect(), &above);
        }
    }

    /// The field that a name is a spelling of. None if it is data.
    fn field(&self, above: &[&str], name: &str) -> Option<String> {
        let matching = Some(self.names.matching(above, name)).filter(|_| self.names.is_declared(above, name))?;
        let siblings = match above {
            [] => Some(self.fields),
            _ => Path::of(above.iter().copied())
                .find_with(self.fields, Matching::Loose, &self.index)
                .and_then(|(_, it)| it.as_map()),
        };
        match siblings.and_then(|siblings| self.index.resolve(name, siblings)) {
            Some((field, _)) => matching.same(name, field).then(|| field.clone()),
            // A type may read a field that it does not serialize.
            None => (matching == Matching::Loose).then(|| normalize_name(name)),
        }
    }
}
