//! A map of the lower layers, with the indexes of its keys. No I/O.
//!
//! Each key such as `texts.title` of a higher layer leads into the map `texts` anew, so its indexes are kept.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use super::dotted::Index;
use crate::config::letter_case::{lower, normalize_name};
use crate::config::raw_value::{RawMap, RawValue};

pub(super) struct Known<'a> {
    pub(super) map: &'a RawMap,
    /// Its keys by their name in lower case.
    pub(super) in_lower_case: BTreeMap<String, &'a str>,
    /// The same by their normalized name, without case, `_` and `-`.
    pub(super) spellings: BTreeMap<String, Vec<&'a str>>,
    /// Only needed beside keys with dots.
    index: OnceCell<Index<'a>>,
    below: BTreeMap<&'a str, (&'a RawMap, OnceCell<Box<Self>>)>,
}

impl<'a> Known<'a> {
    pub(super) fn of(map: &'a RawMap) -> Self {
        let (in_lower_case, spellings, index, below) = Default::default();
        let mut known = Self { map, in_lower_case, spellings, index, below };
        for (key, value) in &map.entries {
            known.in_lower_case.entry(lower(key)).or_insert(key);
            known.spellings.entry(normalize_name(key)).or_default().push(key);
            if let RawValue::Map(below) = value {
                known.below.insert(key, (below, OnceCell::new()));
            }
        }
        known
    }

    pub(super) fn index(&self) -> &Index<'a> {
        self.index.get_or_init(|| Index::of(&self.map.entries))
    }

    /// The map that has exactly this key.
    pub(super) fn below(&self, key: &str) -> Option<&Self> {
        let (map, known) = self.below.get(key)?;
        Some(known.get_or_init(|| Box::new(Self::of(map))))
    }
}
