//! Converts values to a program's types, with serde.

mod access;
mod any;
mod entries;
mod fields;
mod number;

use std::borrow::Cow;
use std::fmt;
use std::sync::LazyLock;

use serde::de::{Deserializer, Error as _, Expected, Unexpected, Visitor};

use super::path::{Path, Step};
use super::raw_value::{RawMap, RawValue};
use super::value::Value;
use access::{Items, Variant};
use entries::Entries;
use fields::Fields;

/// Which value does not fit, and why. Names types, never the value itself.
#[derive(Debug)]
pub(crate) struct Mismatch {
    path: Path,
    what: String,
}

impl Mismatch {
    /// Prepends `key` to the path of the mismatched value.
    fn prepend_key(mut self, key: &str) -> Self {
        self.path.0.insert(0, Step { name: key.to_owned(), is_index: false });
        self
    }

    fn prepend_index(mut self, index: usize) -> Self {
        self.path.0.insert(0, Step { name: index.to_string(), is_index: true });
        self
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.path.0.is_empty() { "" } else { ": " };
        write!(f, "{}{colon}{}", self.path, self.what)
    }
}

impl std::error::Error for Mismatch {}

impl serde::de::Error for Mismatch {
    fn custom<T: fmt::Display>(what: T) -> Self {
        Self { path: Path::default(), what: what.to_string() }
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let found = match found {
            Unexpected::Bool(_) => "a boolean",
            Unexpected::Unsigned(_) | Unexpected::Signed(_) => "an integer",
            Unexpected::Float(_) => "a floating-point number",
            Unexpected::Char(_) | Unexpected::Str(_) => "a string",
            Unexpected::Unit | Unexpected::Option => "null",
            Unexpected::Seq => "a list",
            Unexpected::Map => "a map",
            _ => "something else",
        };
        Self::custom(format_args!("expected {expected}, found {found}"))
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::custom(format_args!("the value does not fit {expected}"))
    }

    fn unknown_variant(_: &str, expected: &'static [&'static str]) -> Self {
        Self::custom(format_args!("expected one of {}", expected.join(", ")))
    }
}

/// A value, or the key of a map, in the form that serde deserializes from.
#[derive(Clone, Copy)]
pub(crate) struct Node<'de> {
    kind: Kind<'de>,
    /// The source text of a boolean or number.
    text: Option<&'de str>,
    /// An environment variable's string parsed as YAML, for use where a list or a map is expected.
    parsed: Option<&'de RawValue>,
}

#[derive(Clone, Copy)]
pub(super) enum Kind<'de> {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Float(f64),
    Text(&'de str),
    List(&'de [RawValue]),
    Map(&'de RawMap),
}

impl<'de> From<Kind<'de>> for Node<'de> {
    fn from(kind: Kind<'de>) -> Self {
        Self { kind, text: None, parsed: None }
    }
}

impl<'de> From<&'de str> for Node<'de> {
    fn from(text: &'de str) -> Self {
        Kind::Text(text).into()
    }
}

impl<'de> From<&'de RawMap> for Node<'de> {
    fn from(map: &'de RawMap) -> Self {
        Kind::Map(map).into()
    }
}

impl<'de> From<&'de RawValue> for Node<'de> {
    fn from(raw: &'de RawValue) -> Self {
        let (value, text) = match raw {
            RawValue::List(items) => return Kind::List(items).into(),
            RawValue::Map(map) => return map.into(),
            RawValue::Scalar { value, text } => (value, text.as_deref()),
            RawValue::EnvVariable { text, parsed } => {
                return Self { parsed: Some(parsed), ..text.as_str().into() };
            }
        };
        match value {
            Value::Bool(value) => Self { text, ..Kind::Bool(*value).into() },
            Value::Int(value) => Self { text, ..Kind::Int(*value).into() },
            Value::Uint(value) => Self { text, ..Kind::Uint(*value).into() },
            Value::Float(value) => Self { text, ..Kind::Float(*value).into() },
            Value::Text(value) => value.as_str().into(),
            // `RawValue::Scalar` never holds a list or a map.
            Value::Null | Value::List(_) | Value::Map(_) => Kind::Null.into(),
        }
    }
}

impl<'de> Node<'de> {
    /// The node to use where a list or a map is expected: `parsed`, if there is one.
    fn collection(self) -> Self {
        self.parsed.map_or(self, Self::from)
    }

    fn mismatch(self, expected: &dyn Expected) -> Mismatch {
        let found = match self.kind {
            Kind::Null => Unexpected::Unit,
            Kind::Bool(value) => Unexpected::Bool(value),
            Kind::Int(value) => Unexpected::Signed(value),
            Kind::Uint(value) => Unexpected::Unsigned(value),
            Kind::Float(value) => Unexpected::Float(value),
            Kind::Text(_) => Unexpected::Str(""),
            Kind::List(_) => Unexpected::Seq,
            Kind::Map(_) => Unexpected::Map,
        };
        Mismatch::invalid_type(found, expected)
    }
}

static EMPTY: LazyLock<RawMap> = LazyLock::new(RawMap::default);

macro_rules! forward {
    ($to:ident: $($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
            self.$to(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Node<'de> {
    type Error = Mismatch;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.kind {
            Kind::Null => visitor.visit_unit(),
            Kind::Bool(value) => visitor.visit_bool(value),
            Kind::Int(value) => visitor.visit_i64(value),
            Kind::Uint(value) => visitor.visit_u64(value),
            Kind::Float(value) => visitor.visit_f64(value),
            Kind::Text(value) => visitor.visit_borrowed_str(value),
            Kind::List(items) => visitor.visit_seq(Items { items: items.iter(), index: 0 }),
            Kind::Map(map) if map.is_overridden_by_null => visitor.visit_unit(),
            Kind::Map(map) => visitor.visit_map(Entries::new(map)),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.kind {
            Kind::Text(text) => match number::parse_boolean(text) {
                Some(value) => visitor.visit_bool(value),
                None => Err(self.mismatch(&visitor)),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        let integer = match self.kind {
            Kind::Text(text) => number::parse_integer(text),
            Kind::Float(value) => number::integer_from_float(value),
            _ => return self.deserialize_any(visitor),
        };
        match integer {
            Some(Value::Int(value)) => visitor.visit_i64(value),
            Some(Value::Uint(value)) => visitor.visit_u64(value),
            _ => Err(self.mismatch(&visitor)),
        }
    }

    forward!(deserialize_i64: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128);

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.kind {
            Kind::Text(text) => match text.parse() {
                Ok(value) => visitor.visit_f64(value),
                Err(_) => Err(self.mismatch(&visitor)),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    forward!(deserialize_f64: deserialize_f32);

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if let Some(text) = self.text {
            return visitor.visit_borrowed_str(text);
        }
        match self.kind {
            Kind::Int(value) => visitor.visit_string(value.to_string()),
            Kind::Uint(value) => visitor.visit_string(value.to_string()),
            // In YAML this may have been `no` or `1.10`, and as a string it would be `false` or `1.1`.
            Kind::Bool(_) | Kind::Float(_) => {
                let Mismatch { path, what } = self.mismatch(&visitor);
                Err(Mismatch { path, what: format!("{what}: write it in quotes") })
            }
            _ => self.deserialize_any(visitor),
        }
    }

    forward!(deserialize_str: deserialize_char deserialize_string deserialize_identifier);
    forward!(deserialize_any: deserialize_bytes deserialize_byte_buf deserialize_unit);

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.kind {
            Kind::Null => visitor.visit_none(),
            Kind::Map(map) if map.is_overridden_by_null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Mismatch> {
        self.deserialize_any(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_newtype_struct(self)
    }

    // A key without a value (`servers:`) is an empty list, map or structure.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.kind {
            Kind::Null => Node::from(Kind::List(&[])).deserialize_any(visitor),
            _ => self.collection().deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Mismatch> {
        self.collection().deserialize_any(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.collection().deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.collection().kind {
            Kind::Null => visitor.visit_map(Entries::new(&EMPTY)),
            // A map is never null: if a higher configuration layer has `null` here, the lower layers' values stay.
            Kind::Map(map) => visitor.visit_map(Entries::new(map)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        match self.collection().kind {
            Kind::Map(map) => visitor.visit_map(Fields::new(&map.entries, fields)),
            _ => self.deserialize_map(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        let name = match (self.kind, self.text) {
            (Kind::Map(map), _) => return deserialize_variant_with_content(map, variants, visitor),
            (_, Some(name)) | (Kind::Text(name), _) => Cow::Borrowed(name),
            (Kind::Bool(value), _) => value.to_string().into(),
            (Kind::Int(value), _) => value.to_string().into(),
            (Kind::Uint(value), _) => value.to_string().into(),
            (Kind::Float(value), _) => value.to_string().into(),
            (Kind::Null | Kind::List(_), _) => return Err(self.mismatch(&"the name of a variant")),
        };
        visitor.visit_enum(Variant { name: fields::matching_name(&name, variants), value: None })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_unit()
    }
}

/// Deserializes an enum variant with content: a map whose only key is the variant's name.
fn deserialize_variant_with_content<'de, V: Visitor<'de>>(
    map: &'de RawMap,
    variants: &'static [&'static str],
    visitor: V,
) -> Result<V::Value, Mismatch> {
    // The defaults may have another variant than the file.
    let is_in_top_layer = |key: &&String| map.top_layer_keys.is_empty() || map.top_layer_keys.contains(*key);
    let mut top_layer = map.entries.iter().filter(|(key, _)| is_in_top_layer(key));
    if let (Some((key, value)), None) = (top_layer.next(), top_layer.next()) {
        let variant = Variant { name: fields::matching_name(key, variants), value: Some(value.into()) };
        return visitor.visit_enum(variant).map_err(|error| error.prepend_key(key));
    }
    let mut found =
        map.entries.keys().map(|key| fields::matching_name(key, variants)).filter(|name| variants.contains(name));
    Err(match (found.next(), found.next()) {
        (Some(one), Some(other)) => {
            Mismatch::custom(format_args!("{one} and {other} are both set, and an enum has only one variant"))
        }
        _ => Mismatch::custom("expected the name of a variant, or a map with that one key"),
    })
}

#[cfg(test)]
mod tests;
