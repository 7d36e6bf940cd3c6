//! The entries of a map. Clones share them until one is changed, so a merge or an alias copies only what it changes.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet, btree_map};
use std::ops::{Bound, Index};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::{fmt, slice, vec};

use once_cell::race::OnceBox;

use super::RawValue;
use crate::tree::key_map::{KeyMap, Pair};
use crate::tree::letter_case::{Matching, normalized};

/// Up to this many entries are in a vector. A `BTreeMap` takes 900 bytes even for one entry, but inserting into a long
/// vector takes linear time.
const MAX_FEW: usize = 12;

/// The entries of a map, sorted by key. Has the methods of a `BTreeMap`.
#[derive(Clone, Default)]
pub struct Entries(Option<Arc<Shared>>);

/// Either `few` or `many` is empty.
#[derive(Default)]
struct Shared {
    few: Vec<(String, RawValue)>,
    many: BTreeMap<String, RawValue>,
    derived: Derived,
    /// Takes the place of `derived.spellings` once the map is changed after a search, and is kept up to date. Otherwise
    /// searches and insertions in turn would take quadratic time.
    updated_spellings: Option<Box<Spellings>>,
}

/// The keys of `many` that are not their own normalized name, by that name.
type Spellings = BTreeMap<String, Vec<String>>;

fn add_spelling(spellings: &mut Spellings, key: &str) {
    if let Cow::Owned(name) = normalized(key) {
        spellings.entry(name).or_insert_with(|| Vec::with_capacity(1)).push(key.to_owned());
    }
}

/// What is computed from the entries when it is first needed. No thread waits for another, so a fork does no harm.
#[derive(Default)]
struct Derived {
    has_simple_keys: LazyBool,
    is_ordinary: LazyBool,
    spellings: OnceBox<Spellings>,
}

#[derive(Default)]
struct LazyBool(AtomicU8);

impl LazyBool {
    fn get_or_init(&self, compute: impl FnOnce() -> bool) -> bool {
        const UNKNOWN: u8 = 0;
        const TRUE: u8 = 2;
        let mut state = self.0.load(Ordering::Relaxed);
        if state == UNKNOWN {
            state = 1 + u8::from(compute());
            self.0.store(state, Ordering::Relaxed);
        }
        state == TRUE
    }
}

impl Clone for Shared {
    fn clone(&self) -> Self {
        Self { few: self.few.clone(), many: self.many.clone(), ..Self::default() }
    }
}

impl Shared {
    fn position(&self, key: &str) -> Result<usize, usize> {
        self.few.binary_search_by(|(other, _)| other.as_str().cmp(key))
    }

    fn spellings(&self) -> &Spellings {
        self.updated_spellings.as_deref().unwrap_or_else(|| {
            self.derived.spellings.get_or_init(|| {
                let mut spellings = Spellings::new();
                self.many.keys().for_each(|key| add_spelling(&mut spellings, key));
                Box::new(spellings)
            })
        })
    }

    fn has_similar_keys(&self) -> bool {
        let is_repeated = |(at, (key, _)): (usize, &(String, _))| {
            self.few[..at].iter().any(|(earlier, _)| Matching::Loose.same(earlier, key))
        };
        let mut seen = HashSet::new();
        self.few.iter().enumerate().any(is_repeated)
            || self.many.keys().any(|key| match normalized(key) {
                Cow::Borrowed(_) => false,
                Cow::Owned(name) => self.many.contains_key(&name) || !seen.insert(name),
            })
    }
}

#[expect(missing_docs, reason = "as for a `BTreeMap`")]
impl Entries {
    pub const fn new() -> Self {
        Self(None)
    }

    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |shared| shared.few.len() + shared.many.len())
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn get(&self, key: &str) -> Option<&RawValue> {
        self.pair(key).map(|(_, value)| value)
    }

    pub fn contains_key(&self, key: &str) -> bool {
        self.pair(key).is_some()
    }

    pub fn iter(&self) -> Iter<'_> {
        self.0.as_ref().map_or_else(Iter::default, |shared| Iter(shared.few.iter(), shared.many.iter()))
    }

    pub fn keys(&self) -> impl Iterator<Item = &String> + Clone {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl Iterator<Item = &RawValue> + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub fn get_mut(&mut self, key: &str) -> Option<&mut RawValue> {
        self.pair(key)?;
        let shared = self.make_mut();
        match shared.position(key) {
            Ok(at) => Some(&mut shared.few[at].1),
            Err(_) => shared.many.get_mut(key),
        }
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut RawValue> {
        self.into_iter().map(|(_, value)| value)
    }

    pub fn insert(&mut self, key: String, value: RawValue) -> Option<RawValue> {
        let shared = self.make_mut();
        match shared.position(&key) {
            Ok(at) => Some(std::mem::replace(&mut shared.few[at].1, value)),
            Err(at) if shared.many.is_empty() && shared.few.len() < MAX_FEW => {
                // A vector would make room for four entries at once.
                shared.few.reserve_exact(usize::from(shared.few.is_empty()));
                shared.few.insert(at, (key, value));
                None
            }
            Err(_) => {
                shared.many.extend(std::mem::take(&mut shared.few));
                if let Some(spellings) = shared.updated_spellings.as_mut().filter(|_| !shared.many.contains_key(&key)) {
                    add_spelling(spellings, &key);
                }
                shared.many.insert(key, value)
            }
        }
    }

    pub fn remove(&mut self, key: &str) -> Option<RawValue> {
        self.pair(key)?;
        let shared = self.make_mut();
        shared.updated_spellings = None;
        match shared.position(key) {
            Ok(at) => Some(shared.few.remove(at).1),
            Err(_) => shared.many.remove(key),
        }
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&String, &mut RawValue) -> bool) {
        let shared = self.make_mut();
        shared.updated_spellings = None;
        shared.few.retain_mut(|(key, value)| keep(key, value));
        shared.many.retain(keep);
    }
}

impl Entries {
    fn make_mut(&mut self) -> &mut Shared {
        let shared = Arc::make_mut(self.0.get_or_insert_default());
        if let Some(spellings) = shared.derived.spellings.get() {
            shared.updated_spellings = Some(Box::new(spellings.clone()));
        }
        shared.derived = Derived::default();
        shared
    }

    /// The first key that is the same as `name`.
    pub fn similar_key(&self, name: &str, matching: Matching) -> Option<&String> {
        self.spellings(name)?.into_iter().map(|(key, _)| key).find(|key| matching.same(key, name))
    }

    /// At least the entries whose key begins with `start`, without regard to case, `_` and `-`.
    pub(crate) fn starting_with(&self, start: &str) -> impl Iterator<Item = Pair<'_, RawValue>> + use<'_> {
        let start = normalized(start).into_owned();
        self.0.as_deref().into_iter().flat_map(move |shared| {
            let from = (Bound::Included(start.as_str()), Bound::Unbounded);
            let spellings = (!shared.many.is_empty()).then(|| shared.spellings().range::<str, _>(from));
            let own = shared.many.range::<str, _>(from);
            let (own_start, other_start) = (start.clone(), start.clone());
            let others = spellings.into_iter().flatten().take_while(move |(name, _)| name.starts_with(&other_start));
            let others = others.flat_map(|(_, keys)| keys).filter_map(|key| shared.many.get_key_value(key));
            let few = shared.few.iter().map(|(key, value)| (key, value));
            few.chain(own.take_while(move |(key, _)| key.starts_with(&own_start))).chain(others)
        })
    }

    /// Whether both are clones of one map, and so equal.
    pub(crate) fn is_shared_with(&self, other: &Self) -> bool {
        self.0.as_ref().map(Arc::as_ptr) == other.0.as_ref().map(Arc::as_ptr)
    }

    /// Whether a name of a path can mean only one key here: no key contains `.` or `[`, and no two differ only in case,
    /// `_` and `-`.
    pub(crate) fn has_simple_keys(&self) -> bool {
        let is_one_name = |key: &String| !key.bytes().any(|byte| matches!(byte, b'.' | b'['));
        self.0.as_ref().is_none_or(|shared| {
            shared.derived.has_simple_keys.get_or_init(|| self.keys().all(is_one_name) && !shared.has_similar_keys())
        })
    }

    /// Whether this and all maps in it have [simple keys](Self::has_simple_keys), and none of those in it has a note of
    /// a merge. Most maps are like that, and the searches for mistakes and other spellings skip them.
    pub(crate) fn is_ordinary(&self) -> bool {
        self.0.as_ref().is_none_or(|shared| {
            let compute = || self.has_simple_keys() && self.values().all(RawValue::is_ordinary);
            shared.derived.is_ordinary.get_or_init(compute)
        })
    }

    /// In a map with [simple keys](Self::has_simple_keys): the entry whose key differs from `name` at most in case, `_`
    /// and `-`.
    pub(crate) fn only_spelling(&self, name: &str) -> Option<Pair<'_, RawValue>> {
        let shared = self.0.as_ref()?;
        if shared.many.is_empty() {
            return self.pair(name).or_else(|| self.iter().find(|(key, _)| Matching::Loose.same(key, name)));
        }
        let name = normalized(name);
        let key = shared.spellings().get(&*name).and_then(|keys| keys.first());
        shared.many.get_key_value(key.map_or(&*name, String::as_str))
    }
}

impl KeyMap for Entries {
    type Value = RawValue;

    fn pair(&self, key: &str) -> Option<Pair<'_, RawValue>> {
        let shared = self.0.as_ref()?;
        let in_few = shared.few.iter().find(|(other, _)| other == key);
        in_few.map(|(key, value)| (key, value)).or_else(|| shared.many.get_key_value(key))
    }

    fn pairs_from<'a>(&'a self, start: &str) -> impl Iterator<Item = Pair<'a, RawValue>> + Clone + use<'a> {
        let ranges = self.0.as_ref().map(|shared| {
            let few = &shared.few[shared.position(start).unwrap_or_else(|at| at)..];
            (few, shared.many.range::<str, _>((Bound::Included(start), Bound::Unbounded)))
        });
        let (few, many) = ranges.unwrap_or_default();
        few.iter().map(|(key, value)| (key, value)).chain(many)
    }

    fn spellings(&self, name: &str) -> Option<Vec<Pair<'_, RawValue>>> {
        let Some(shared) = self.0.as_ref().filter(|shared| !shared.many.is_empty()) else {
            return Some(self.iter().filter(|(key, _)| Matching::Loose.same(key, name)).collect());
        };
        let name = normalized(name);
        let keys = shared.spellings().get(&*name).into_iter().flatten().map(String::as_str).chain([&*name]);
        let mut found: Vec<_> = keys.filter_map(|key| self.pair(key)).collect();
        found.sort_by_key(|(key, _)| *key);
        Some(found)
    }
}

impl PartialEq for Entries {
    fn eq(&self, other: &Self) -> bool {
        self.is_shared_with(other) || (self.len() == other.len() && self.iter().eq(other))
    }
}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: AsRef<str> + ?Sized> Index<&K> for Entries {
    type Output = RawValue;

    fn index(&self, key: &K) -> &RawValue {
        self.get(key.as_ref()).unwrap_or_else(|| unreachable!("the key is taken from this map"))
    }
}

impl Extend<(String, RawValue)> for Entries {
    fn extend<I: IntoIterator<Item = (String, RawValue)>>(&mut self, entries: I) {
        entries.into_iter().for_each(|(key, value)| drop(self.insert(key, value)));
    }
}

/// Of two entries with one key, the last is kept.
impl FromIterator<(String, RawValue)> for Entries {
    fn from_iter<I: IntoIterator<Item = (String, RawValue)>>(entries: I) -> Self {
        let entries = entries.into_iter();
        let mut few = Vec::with_capacity(entries.size_hint().0);
        few.extend(entries);
        Self::from_unsorted(few)
    }
}

impl Entries {
    /// Not generic, so that the sort is compiled once.
    fn from_unsorted(mut few: Vec<(String, RawValue)>) -> Self {
        let shared = match few.len() {
            0 => return Self::new(),
            1..=MAX_FEW => {
                if !few.is_sorted_by(|(one, _), (other, _)| one < other) {
                    few.reverse();
                    few.sort_by(|(one, _), (other, _)| one.cmp(other));
                    few.dedup_by(|(one, _), (other, _)| one == other);
                }
                few.shrink_to_fit();
                Shared { few, ..Shared::default() }
            }
            _ => Shared { many: few.into_iter().collect(), ..Shared::default() },
        };
        Self(Some(Arc::new(shared)))
    }
}

impl<const N: usize> From<[(String, RawValue); N]> for Entries {
    fn from(entries: [(String, RawValue); N]) -> Self {
        entries.into_iter().collect()
    }
}

/// The entries of a map, in order.
#[derive(Clone, Default)]
pub struct Iter<'a>(slice::Iter<'a, (String, RawValue)>, btree_map::Iter<'a, String, RawValue>);

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a String, &'a RawValue);

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(|(key, value)| (key, value)).or_else(|| self.1.next())
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.0.len() + self.1.len();
        (left, Some(left))
    }
}

impl<'a> IntoIterator for &'a Entries {
    type Item = (&'a String, &'a RawValue);
    type IntoIter = Iter<'a>;

    fn into_iter(self) -> Iter<'a> {
        self.iter()
    }
}

impl<'a> IntoIterator for &'a mut Entries {
    type Item = (&'a String, &'a mut RawValue);
    type IntoIter = Box<dyn Iterator<Item = Self::Item> + 'a>;

    fn into_iter(self) -> Self::IntoIter {
        let Shared { few, many, .. } = self.make_mut();
        Box::new(few.iter_mut().map(|(key, value)| (&*key, value)).chain(many))
    }
}

impl IntoIterator for Entries {
    type Item = (String, RawValue);
    type IntoIter = std::iter::Chain<vec::IntoIter<Self::Item>, btree_map::IntoIter<String, RawValue>>;

    fn into_iter(self) -> Self::IntoIter {
        let Shared { few, many, .. } = self.0.map(Arc::unwrap_or_clone).unwrap_or_default();
        few.into_iter().chain(many)
    }
}

#[cfg(test)]
mod tests;
