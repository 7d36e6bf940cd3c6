//! Deserializes a map whose keys are data, not field names.
//!
//! A key with dots, such as `example.com`, comes back from etcd as nested maps, because the path of a leaf (a value
//! stored under its own etcd key) does not distinguish the two, unless the original key names are stored with the
//! leaf. The type of the map's values decides how many parts the key has: the parts are joined again down to the first
//! scalar or list, or to the first map with fields of the structure or variants of the enum. If the values are maps
//! themselves, nothing shows where the key ends, and it is the first part.

use std::borrow::Cow;

use serde::de::value::CowStrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::{Asked, Kind, Mismatch, Node, Recorder, fields};
use crate::tree::raw_value::{EntriesIter, RawMap, RawValue};
use common::escape::escape;

pub(super) struct Entries<'de> {
    /// The maps being read, the innermost last, each with the path that leads to it.
    open: Vec<(String, EntriesIter<'de>)>,
    value: Option<(Cow<'de, str>, &'de RawValue)>,
    recorder: Recorder<'de>,
}

impl<'de> Entries<'de> {
    pub(super) fn new(map: &'de RawMap, recorder: Recorder<'de>) -> Self {
        Self { open: vec![(String::new(), map.entries.iter())], value: None, recorder }
    }

    fn next(&mut self) -> Option<(Cow<'de, str>, &'de RawValue)> {
        loop {
            let (prefix, entries) = self.open.last_mut()?;
            match entries.next() {
                Some((key, value)) if prefix.is_empty() => return Some((Cow::Borrowed(key), value)),
                Some((key, value)) => return Some((Cow::Owned(format!("{prefix}.{key}")), value)),
                None => self.open.pop(),
            };
        }
    }
}

impl<'de> MapAccess<'de> for Entries<'de> {
    type Error = Mismatch;

    fn next_entry_seed<K: DeserializeSeed<'de>, V: DeserializeSeed<'de>>(
        &mut self,
        key_seed: K,
        seed: V,
    ) -> Result<Option<(K::Value, V::Value)>, Mismatch> {
        let Some((mut key, value)) = self.next() else { return Ok(None) };
        // The value is read first, because its type decides how many parts the key has.
        let recorder = self.recorder.below(&key, &key);
        let value = Node::from(value).recorded_by(recorder).read(|node| match value {
            RawValue::Map(map) if map.is_from_dotted_key => {
                let value = seed.deserialize(DottedKeyMap { map, key: &mut key, entries: self, recorder });
                recorder.rename(&key);
                value
            }
            _ => seed.deserialize(node),
        });
        let value = value.map_err(|error| error.prepend_map_key(&key))?;
        Ok(Some((read_key(&key, key_seed)?, value)))
    }

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Mismatch> {
        self.value = self.next();
        self.value.as_ref().map(|(key, _)| read_key(key, seed)).transpose()
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Mismatch> {
        match self.value.take() {
            Some((key, value)) => {
                let value = Node::from(value).recorded_by(self.recorder.below(&key, &key));
                value.read(|value| seed.deserialize(value)).map_err(|error| error.prepend_map_key(&key))
            }
            None => Err(Mismatch::custom("a value was asked for before its key")),
        }
    }
}

fn read_key<'de, K: DeserializeSeed<'de>>(key: &Cow<'de, str>, seed: K) -> Result<K::Value, Mismatch> {
    match key {
        Cow::Borrowed(text) => seed.deserialize(Node::from(*text)),
        joined => seed.deserialize(CowStrDeserializer::new(joined.clone())),
    }
    .map_err(|error| error.prepend_map_key(key))
}

/// A nested map that is either a value itself, or contains the rest of its key and several values.
struct DottedKeyMap<'a, 'de> {
    map: &'de RawMap,
    key: &'a mut Cow<'de, str>,
    entries: &'a mut Entries<'de>,
    recorder: Recorder<'de>,
}

impl<'de> DottedKeyMap<'_, 'de> {
    /// Descends to the first value that is not a map, or is a map for which `continues_key` is false. Its siblings
    /// become the next entries.
    fn first_value(self, continues_key: impl Fn(&RawMap) -> bool) -> Node<'de> {
        let mut node = Node::from(self.map);
        while let Kind::Map(map) = node.kind
            && map.is_from_dotted_key
            && continues_key(map)
        {
            self.entries.open.push((self.key.to_string(), map.entries.iter()));
            let Some((key, value)) = self.entries.next() else {
                return Node::from(Kind::Null).recorded_by(self.recorder);
            };
            *self.key = key;
            node = Node::from(value);
        }
        node.recorded_by(self.recorder)
    }

    fn leaf(self) -> Node<'de> {
        self.first_value(|_| true)
    }
}

/// Whether a map has a field or variant with one of these names.
fn has_one_of(names: &[&'static str], map: &RawMap) -> bool {
    map.entries.keys().any(|key| names.contains(&fields::matching_name(key, names)))
}

/// Logs a warning for values that the program will not get, because they may belong to the fields of a structure or to
/// another key.
fn warn_of_unused(key: &str, map: &RawMap, names: &[&'static str]) {
    if !map.is_from_dotted_key {
        return;
    }
    let has_field = has_one_of(names, map);
    for (name, value) in &map.entries {
        let is_field = names.contains(&fields::matching_name(name, names));
        let is_structure = matches!(value, RawValue::Map(map) if has_one_of(names, map));
        if !is_field && (is_structure || !has_field) {
            log!(
                WARN,
                "{key:?}: {name:?} is not a field there, and is ignored; if {} is one key, save it again",
                escape(format_args!("{key}.{name}"))
            );
        }
    }
}

/// Whether the keys of a map continue the key of a structure: it has none of the fields, but the maps in it have. A
/// structure whose fields are all unknown, because a newer program has stored them, is not taken apart.
fn only_wraps_structures(map: &RawMap, fields: &[&'static str]) -> bool {
    let is_set = |value: &&RawValue| match value {
        RawValue::Scalar { value, .. } => !value.is_null(),
        RawValue::Map(map) => !map.entries.is_empty(),
        RawValue::List(_) | RawValue::EnvVariable { .. } => true,
    };
    let is_structure = |value: &RawValue| match value {
        RawValue::Map(map) => has_one_of(fields, map) || only_wraps_structures(map, fields),
        _ => false,
    };
    let mut values = map.entries.values().filter(is_set).peekable();
    !has_one_of(fields, map) && values.peek().is_some() && values.all(is_structure)
}

macro_rules! forward_to_leaf {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
            self.leaf().$method(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for DottedKeyMap<'_, 'de> {
    type Error = Mismatch;

    forward_to_leaf!(deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
        deserialize_f32 deserialize_f64 deserialize_char deserialize_str deserialize_string deserialize_seq);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        Node::from(self.map).recorded_by(self.recorder).deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Map);
        self.deserialize_any(visitor)
    }

    forward_to_deserialize_any! { bytes byte_buf unit unit_struct tuple_struct identifier ignored_any }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Mismatch> {
        self.leaf().deserialize_tuple(len, visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if self.map.is_overridden_by_null { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        let DottedKeyMap { map, key, entries, recorder } = self;
        let value = DottedKeyMap { map, key: &mut *key, entries, recorder }
            .first_value(|map| only_wraps_structures(map, fields));
        if let Kind::Map(map) = value.kind {
            warn_of_unused(key, map, fields);
        }
        value.deserialize_struct(name, fields, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.first_value(|map| !has_one_of(variants, map)).deserialize_enum(name, variants, visitor)
    }
}
