//! Deserializes lists and enums.

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, SeqAccess, VariantAccess, Visitor};

use super::{Cause, Kind, Mismatch, Node, Recorder, fields};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Map;

/// Deserializes a list. The type must take all items: an array or a tuple stops asking when it is full.
pub(super) fn visit_list<'de, V: Visitor<'de>>(
    list: &'de [RawValue],
    recorder: Recorder<'de>,
    visitor: V,
) -> Result<V::Value, Mismatch> {
    let mut items = Items { items: list.iter(), index: 0, recorder };
    let value = visitor.visit_seq(&mut items)?;
    let (taken, found) = (items.index, list.len());
    if taken < found {
        let what = format!("expected a list of length {taken}, found one of length {found}");
        return Err(Mismatch::new(Cause::Other, what));
    }
    Ok(value)
}

struct Items<'de> {
    items: std::slice::Iter<'de, RawValue>,
    index: usize,
    recorder: Recorder<'de>,
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Mismatch;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Mismatch> {
        let Some(item) = self.items.next() else { return Ok(None) };
        let index = self.index;
        self.index += 1;
        let item = Node::from(item).recorded_by(self.recorder.below(&index.to_string(), ""));
        item.read(|item| seed.deserialize(item)).map(Some).map_err(|error| error.prepend_index(index))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.items.len())
    }
}

pub(super) struct Variant<'a, 'de> {
    pub(super) name: &'a str,
    pub(super) value: Option<Node<'de>>,
}

impl<'de> EnumAccess<'de> for Variant<'_, 'de> {
    type Error = Mismatch;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Mismatch> {
        let name: StrDeserializer<'_, Mismatch> = self.name.into_deserializer();
        Ok((seed.deserialize(name)?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, 'de> {
    type Error = Mismatch;

    fn unit_variant(self) -> Result<(), Mismatch> {
        match self.value {
            None | Some(Node { kind: Kind::Null, .. }) => Ok(()),
            Some(value) => Err(value.mismatch(&"a variant without a value")),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Mismatch> {
        seed.deserialize(self.value.unwrap_or(Kind::Null.into()))
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Mismatch> {
        self.value.unwrap_or(Kind::Null.into()).deserialize_tuple(len, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.value.unwrap_or(Kind::Null.into()).deserialize_struct("", fields, visitor)
    }
}

/// Deserializes an enum variant with content: a map whose only key is the variant's name.
pub(super) fn variant_with_content<'de, V: Visitor<'de>>(
    map: &'de RawMap,
    variants: &'static [&'static str],
    recorder: Recorder<'de>,
    visitor: V,
) -> Result<V::Value, Mismatch> {
    // The defaults may have another variant than the file.
    let is_in_top_layer =
        |key: &&String| map.top_layer_keys.as_ref().is_none_or(|keys| keys.binary_search(key).is_ok());
    let mut top_layer = map.entries.iter().filter(|(key, _)| is_in_top_layer(key));
    if let (Some((key, value)), None) = (top_layer.next(), top_layer.next()) {
        let name = fields::matching_name(key, variants);
        recorder.got(|| Map::new().into());
        let variant = Variant { name, value: Some(Node::from(value).recorded_by(recorder.below(key, name))) };
        return visitor.visit_enum(variant).map_err(|error| error.prepend_key(key));
    }
    let mut found =
        map.entries.keys().map(|key| fields::matching_name(key, variants)).filter(|name| variants.contains(name));
    Err(match (found.next(), found.next()) {
        (Some(one), Some(other)) => Mismatch::new(
            Cause::Other,
            format_args!("{one} and {other} are both set, and an enum has only one variant"),
        ),
        _ => Mismatch::new(Cause::Other, "expected the name of a variant, or a map with that one key"),
    })
}
