//! Deserializes a structure, and matches the names of fields and variants.

use std::collections::{HashMap, HashSet};

use serde::de::{DeserializeSeed, Error, MapAccess};

use super::{Mismatch, Node, Recorder};
use crate::tree::letter_case::{normalize_name, resolve};
use crate::tree::raw_value::{Entries, EntriesIter};

/// The variant with this name, ignoring case, `_` and `-`, or the name itself if there is none.
pub(super) fn matching_name<'a>(name: &'a str, variants: &[&'static str]) -> &'a str {
    resolve(name, variants.iter().copied(), |variant| variant).unwrap_or(name)
}

/// The entries of a map, each with the name of the structure's field.
pub(super) struct Fields<'de> {
    entries: EntriesIter<'de>,
    /// The fields without a key of exactly their name, by their normalized name.
    unmatched: HashMap<String, &'static str>,
    value: Option<(&'de str, Node<'de>)>,
    recorder: Recorder<'de>,
}

impl<'de> Fields<'de> {
    pub(super) fn new(entries: &'de Entries, fields: &'static [&'static str], recorder: Recorder<'de>) -> Self {
        let mut unmatched = HashMap::new();
        if !entries.keys().all(|key| fields.contains(&key.as_str())) {
            // serde lists aliases as fields. If one of them matches a key exactly, the others must not match similar
            // keys.
            let exact = fields.iter().filter(|field| entries.contains_key(field));
            let taken: HashSet<String> = exact.map(|field| normalize_name(field)).collect();
            for field in fields {
                let normalized = normalize_name(field);
                if !taken.contains(&normalized) {
                    unmatched.entry(normalized).or_insert(*field);
                }
            }
        }
        Self { entries: entries.iter(), unmatched, value: None, recorder }
    }
}

impl<'de> MapAccess<'de> for Fields<'de> {
    type Error = Mismatch;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Mismatch> {
        let Some((key, value)) = self.entries.next() else { return Ok(None) };
        let name = if self.unmatched.is_empty() { None } else { self.unmatched.remove(&normalize_name(key)) };
        let name = name.unwrap_or(key);
        self.value = Some((key, Node::from(value).recorded_by(self.recorder.below(key, name))));
        seed.deserialize(Node::from(name)).map(Some).map_err(|error| error.prepend_key(key))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Mismatch> {
        match self.value.take() {
            Some((key, value)) => value.read(|value| seed.deserialize(value)).map_err(|error| error.prepend_key(key)),
            None => Err(Mismatch::custom("a value was asked for before its key")),
        }
    }
}
