//! A map of the lower layers, with the indexes of its keys. No I/O.
//!
//! Each key such as `texts.title` of a higher layer leads into the map `texts` anew, so its indexes are kept.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use super::dotted::Index;
use crate::tree::letter_case::{lower, normalize_name};
use crate::tree::raw_value::{RawMap, RawValue};

pub(super) struct Known<'a> {
    pub(super) map: &'a RawMap,
    pub(super) has_dotted_keys: bool,
    in_lower_case: OnceCell<BTreeMap<String, &'a str>>,
    spellings: OnceCell<BTreeMap<String, Vec<&'a str>>>,
    /// Only needed beside keys with dots.
    index: OnceCell<Index<'a>>,
    below: OnceCell<BTreeMap<&'a str, OnceCell<Box<Self>>>>,
}

impl<'a> Known<'a> {
    pub(super) fn of(map: &'a RawMap) -> Self {
        let (in_lower_case, spellings, index, below) = Default::default();
        let has_dotted_keys = !map.entries.has_simple_keys() && map.entries.keys().any(|key| key.contains('.'));
        Self { map, has_dotted_keys, in_lower_case, spellings, index, below }
    }

    /// Its keys by their name in lower case; of several, the first.
    pub(super) fn in_lower_case(&self) -> &BTreeMap<String, &'a str> {
        self.in_lower_case.get_or_init(|| {
            let mut keys = BTreeMap::new();
            for key in self.map.entries.keys() {
                keys.entry(lower(key)).or_insert(key.as_str());
            }
            keys
        })
    }

    /// Its keys by their normalized name, without case, `_` and `-`.
    pub(super) fn spellings(&self) -> &BTreeMap<String, Vec<&'a str>> {
        self.spellings.get_or_init(|| {
            let mut keys = BTreeMap::<_, Vec<_>>::new();
            self.map.entries.keys().for_each(|key| keys.entry(normalize_name(key)).or_default().push(key.as_str()));
            keys
        })
    }

    pub(super) fn index(&self) -> &Index<'a> {
        self.index.get_or_init(|| Index::of(&self.map.entries))
    }

    /// The map that has exactly this key.
    pub(super) fn below(&self, key: &str) -> Option<&Self> {
        let RawValue::Map(map) = self.map.entries.get(key)? else { return None };
        let cells = || self.map.entries.keys().map(|key| (key.as_str(), OnceCell::new())).collect();
        let known = self.below.get_or_init(cells).get(key)?;
        Some(known.get_or_init(|| Box::new(Self::of(map))))
    }
}
