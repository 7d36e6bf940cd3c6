//! Finds the keys of a map in any spelling, so that many searches do not each compare all keys.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::tree::key_map::KeyMap;
use crate::tree::letter_case::{Matching, normalize_name};
use crate::tree::value::Value;

/// The entries of one map by their key without case, `_` and `-`.
type Spellings<'a, N> = BTreeMap<String, Vec<(&'a String, &'a N)>>;

/// The maps that were searched, by their address. They stay borrowed, so they neither move nor change. A map gets its
/// index at the second search, because a single one is faster without.
pub(crate) struct KeyIndex<'a, N = Value>(RefCell<BTreeMap<usize, Option<Spellings<'a, N>>>>);

impl<'a, N> KeyIndex<'a, N> {
    pub(crate) fn new() -> Self {
        Self(RefCell::default())
    }

    /// As [`resolve_key`](crate::tree::letter_case::resolve_key).
    pub(crate) fn resolve(&self, name: &str, map: &'a impl KeyMap<Value = N>) -> Option<(&'a String, &'a N)> {
        map.pair(name).or_else(|| self.spellings(name, map).next())
    }

    /// The entries whose key differs from `name` at most in case, `_` and `-`, in the order of the map.
    pub(crate) fn spellings(
        &self,
        name: &str,
        map: &'a impl KeyMap<Value = N>,
    ) -> impl Iterator<Item = (&'a String, &'a N)> {
        self.candidates(map, [name].into_iter()).into_iter().filter(move |(key, _)| Matching::Loose.same(key, name))
    }

    /// At least the entries whose key consists of the first of these names, in the order of the map.
    pub(super) fn candidates<'n>(
        &self,
        map: &'a impl KeyMap<Value = N>,
        names: impl Iterator<Item = &'n str>,
    ) -> Vec<(&'a String, &'a N)> {
        let mut maps = self.0.borrow_mut();
        let (mut found, mut joined) = (Vec::new(), String::new());
        for name in names {
            joined += &normalize_name(name);
            match map.spellings(&joined).ok_or_else(|| maps.entry(std::ptr::from_ref(map).addr())) {
                Ok(own) => found.extend(own),
                Err(Entry::Occupied(searched)) => {
                    let spellings = searched.into_mut().get_or_insert_with(|| spellings_of(map));
                    found.extend(spellings.get(&joined).into_iter().flatten().copied());
                }
                Err(Entry::Vacant(first)) => {
                    first.insert(None);
                    return map.pairs_from("").collect();
                }
            }
            joined += ".";
        }
        found.sort_unstable_by_key(|(key, _)| *key);
        found
    }
}

fn spellings_of<N>(map: &impl KeyMap<Value = N>) -> Spellings<'_, N> {
    let mut spellings = Spellings::new();
    map.pairs_from("").for_each(|entry| spellings.entry(normalize_name(entry.0)).or_default().push(entry));
    spellings
}
