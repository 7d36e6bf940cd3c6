//! Finds the keys of a map in any spelling, so that many searches do not each compare all keys.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::config::letter_case::{Matching, normalize_name};
use crate::config::value::Value;

/// The entries of one map by their key without case, `_` and `-`.
type Spellings<'a, N> = BTreeMap<String, Vec<(&'a String, &'a N)>>;

/// The maps that were searched, by their address. They stay borrowed, so they neither move nor change. A map gets its
/// index at the second search, because a single one is faster without.
pub(crate) struct KeyIndex<'a, N = Value>(RefCell<BTreeMap<usize, Option<Spellings<'a, N>>>>);

impl<'a, N> KeyIndex<'a, N> {
    pub(crate) fn new() -> Self {
        Self(RefCell::default())
    }

    /// As [`resolve_key`](crate::config::letter_case::resolve_key).
    pub(crate) fn resolve(&self, name: &str, map: &'a BTreeMap<String, N>) -> Option<(&'a String, &'a N)> {
        map.get_key_value(name).or_else(|| self.spellings(name, map).next())
    }

    /// The entries whose key differs from `name` at most in case, `_` and `-`, in the order of the map.
    pub(crate) fn spellings(
        &self,
        name: &str,
        map: &'a BTreeMap<String, N>,
    ) -> impl Iterator<Item = (&'a String, &'a N)> {
        self.candidates(map, [name].into_iter()).into_iter().filter(move |(key, _)| Matching::Loose.same(key, name))
    }

    /// At least the entries whose key consists of the first of these names, in the order of the map.
    pub(super) fn candidates<'n>(
        &self,
        map: &'a BTreeMap<String, N>,
        names: impl Iterator<Item = &'n str>,
    ) -> Vec<(&'a String, &'a N)> {
        let mut maps = self.0.borrow_mut();
        let spellings = match maps.entry(std::ptr::from_ref(map).addr()) {
            Entry::Occupied(searched) => searched.into_mut().get_or_insert_with(|| spellings_of(map)),
            Entry::Vacant(first) => {
                first.insert(None);
                return map.iter().collect();
            }
        };
        let (mut found, mut joined) = (Vec::new(), String::new());
        for name in names {
            joined += &normalize_name(name);
            found.extend(spellings.get(&joined).into_iter().flatten().copied());
            joined += ".";
        }
        found.sort_unstable_by_key(|(key, _)| *key);
        found
    }
}

fn spellings_of<N>(map: &BTreeMap<String, N>) -> Spellings<'_, N> {
    let mut spellings = Spellings::new();
    map.iter().for_each(|entry| spellings.entry(normalize_name(entry.0)).or_default().push(entry));
    spellings
}
