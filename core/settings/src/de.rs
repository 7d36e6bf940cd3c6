//! Converts values to a program's types, with serde.

mod access;
mod any;
mod entries;
mod fields;
mod mismatch;
mod number;
mod trace;

use std::borrow::Cow;
use std::sync::LazyLock;

use serde::de::{DeserializeOwned, Deserializer, Error as _, Expected, Unexpected, Visitor};

use super::formats::yaml::is_long_integer;
use super::tree::json;
use super::tree::raw_value::{RawMap, RawValue};
use super::tree::value::{Map, Value};
use access::Variant;
use entries::Entries;
use fields::Fields;
pub(crate) use mismatch::{Cause, Mismatch};
pub(crate) use trace::{Asked, Visit};
use trace::{Recorder, Trace};

/// Converts a value or a map.
pub(crate) fn read<'a, T: DeserializeOwned>(from: impl Into<Node<'a>>) -> Result<T, Mismatch> {
    from.into().read(T::deserialize)
}

/// As [`read`], and also returns what the type has asked for, up to its error.
pub(crate) fn read_traced<T: DeserializeOwned>(from: &RawMap) -> (Result<T, Mismatch>, Visit) {
    let trace = Trace::default();
    let result = Node::from(from).recorded_by(trace.root()).read(T::deserialize);
    (result, trace.into_root())
}

/// A value, or the key of a map, in the form that serde deserializes from.
#[derive(Clone, Copy)]
pub(crate) struct Node<'de> {
    kind: Kind<'de>,
    /// The source text of a boolean or number.
    text: Option<&'de str>,
    /// An environment variable's string parsed as YAML, for use where a list or a map is expected.
    parsed: Option<&'de RawValue>,
    recorder: Recorder<'de>,
}

#[derive(Clone, Copy)]
pub(crate) enum Kind<'de> {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Float(f64),
    Text(&'de str),
    List(&'de [RawValue]),
    Map(&'de RawMap),
}

impl Kind<'_> {
    /// The value, without the content of a list or map.
    fn shallow_value(self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => value.into(),
            Self::Int(value) => value.into(),
            Self::Uint(value) => value.into(),
            Self::Float(value) => value.into(),
            Self::Text(value) => value.into(),
            Self::List(_) => Value::List(Vec::new()),
            Self::Map(map) if map.is_overridden_by_null => Value::Null,
            Self::Map(_) => Map::new().into(),
        }
    }
}

impl<'de> From<Kind<'de>> for Node<'de> {
    fn from(kind: Kind<'de>) -> Self {
        Self { kind, text: None, parsed: None, recorder: Recorder::default() }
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
    fn recorded_by(self, recorder: Recorder<'de>) -> Self {
        Self { recorder, ..self }
    }

    /// Gives this node to a type, and masks its values in the type's error.
    fn read<T>(self, deserialize: impl FnOnce(Self) -> Result<T, Mismatch>) -> Result<T, Mismatch> {
        deserialize(self).map_err(|error| error.without(&|| self.texts()))
    }

    /// The scalars in this node, in each form that a type may have got.
    fn texts(self) -> Vec<String> {
        let mut texts = match self.kind {
            Kind::Null => Vec::new(),
            Kind::Text(text) => vec![text.to_owned()],
            Kind::Float(value) => vec![value.to_string(), format!("{value:?}")],
            Kind::Bool(_) | Kind::Int(_) | Kind::Uint(_) => vec![json::write_value(&self.kind.shallow_value())],
            Kind::List(items) => items.iter().flat_map(|item| Self::from(item).texts()).collect(),
            Kind::Map(map) => map.entries.values().flat_map(|value| Self::from(value).texts()).collect(),
        };
        texts.extend(self.text.map(str::to_owned));
        texts.extend(self.parsed.into_iter().flat_map(|parsed| Self::from(parsed).texts()));
        texts
    }

    /// The node to use where a list or a map is expected: `parsed`, if there is one.
    fn collection(self) -> Self {
        self.parsed.map_or(self, |parsed| Self::from(parsed).recorded_by(self.recorder))
    }

    /// Gives the visitor another value in place of this one.
    fn visit_as<V: Visitor<'de>>(self, kind: Kind<'de>, visitor: V) -> Result<V::Value, Mismatch> {
        Self::from(kind).recorded_by(self.recorder).deserialize_any(visitor)
    }

    fn mismatch(self, expected: &dyn Expected) -> Mismatch {
        let found = match self.kind {
            Kind::Null => Unexpected::Unit,
            Kind::Bool(value) => Unexpected::Bool(value),
            Kind::Int(value) => Unexpected::Signed(value),
            Kind::Uint(value) => Unexpected::Unsigned(value),
            Kind::Float(value) => Unexpected::Float(value),
            Kind::Text(text) => Unexpected::Str(text),
            Kind::List(_) => Unexpected::Seq,
            Kind::Map(_) => Unexpected::Map,
        };
        Mismatch::invalid_type(found, expected)
    }
}

/// The fields of a plain `std::time::Duration` in serde.
pub(crate) const DURATION_FIELDS: [&str; 2] = ["secs", "nanos"];
/// For a string in place of these fields.
pub(crate) const DURATION_ADVICE: &str = "for a string with a unit, give the field #[serde(with = \"config::duration\")], \
                                          or an Option #[serde(default, with = \"config::duration::option\")]";
/// For an integer that is too long for its field.
pub(crate) const LONG_INTEGER_ADVICE: &str = "integers have 64 bits";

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
        self.recorder.asked(Asked::Any);
        self.recorder.got(|| self.kind.shallow_value());
        match self.kind {
            Kind::Null => visitor.visit_unit(),
            Kind::Bool(value) => visitor.visit_bool(value),
            Kind::Int(value) => visitor.visit_i64(value),
            Kind::Uint(value) => visitor.visit_u64(value),
            Kind::Float(value) => visitor.visit_f64(value),
            Kind::Text(value) => visitor.visit_borrowed_str(value),
            Kind::List(items) => access::visit_list(items, self.recorder, visitor),
            Kind::Map(map) if map.is_overridden_by_null => visitor.visit_unit(),
            Kind::Map(map) => visitor.visit_map(Entries::new(map, self.recorder)),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Scalar);
        match self.kind {
            Kind::Text(text) => match number::parse_boolean(text) {
                Some(value) => self.visit_as(Kind::Bool(value), visitor),
                None => Err(self.mismatch(&visitor)),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Scalar);
        let integer = match self.kind {
            Kind::Text(text) => number::parse_integer(text),
            Kind::Float(value) => number::integer_from_float(value),
            _ => return self.deserialize_any(visitor),
        };
        match integer {
            Some(Value::Int(value)) => self.visit_as(Kind::Int(value), visitor),
            Some(Value::Uint(value)) => self.visit_as(Kind::Uint(value), visitor),
            _ if matches!(self.kind, Kind::Text(text) if is_long_integer(text)) => {
                Err(self.mismatch(&visitor).with_advice(LONG_INTEGER_ADVICE))
            }
            _ => Err(self.mismatch(&visitor)),
        }
    }

    forward!(deserialize_i64: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128);

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Scalar);
        match self.kind {
            Kind::Text(text) => match number::parse_float(text) {
                Some(value) => self.visit_as(Kind::Float(value), visitor),
                None => Err(self.mismatch(&visitor)),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    forward!(deserialize_f64: deserialize_f32);

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Scalar);
        if let Some(text) = self.text {
            return self.visit_as(Kind::Text(text), visitor);
        }
        match self.kind {
            Kind::Int(_) | Kind::Uint(_) => {
                let text = json::write_value(&self.kind.shallow_value());
                self.recorder.got(|| text.as_str().into());
                visitor.visit_string(text)
            }
            // In YAML this may have been `no` or `1.10`, and as a string it would be `false` or `1.1`.
            Kind::Bool(_) | Kind::Float(_) => Err(self.mismatch(&visitor).with_advice("write it in quotes")),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Identifier);
        self.deserialize_str(visitor)
    }

    forward!(deserialize_str: deserialize_char deserialize_string);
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
        self.recorder.asked(Asked::List);
        match self.kind {
            Kind::Null => self.visit_as(Kind::List(&[]), visitor),
            _ => self.collection().deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::List);
        self.collection().deserialize_any(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::List);
        self.collection().deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Map);
        self.recorder.got(|| Map::new().into());
        match self.collection().kind {
            Kind::Null => visitor.visit_map(Entries::new(&EMPTY, self.recorder)),
            // A map is never null: if a higher configuration layer has `null` here, the lower layers' values stay.
            Kind::Map(map) => visitor.visit_map(Entries::new(map, self.recorder)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Struct(name, fields));
        self.recorder.got(|| Map::new().into());
        match self.collection().kind {
            Kind::Map(map) => visitor.visit_map(Fields::new(&map.entries, fields, self.recorder)),
            Kind::Text(_) if fields == DURATION_FIELDS => {
                self.deserialize_map(visitor).map_err(|mismatch| mismatch.with_advice(DURATION_ADVICE))
            }
            _ => self.deserialize_map(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Enum(name, variants));
        let name = match (self.kind, self.text) {
            (Kind::Map(map), _) => return access::variant_with_content(map, variants, self.recorder, visitor),
            (_, Some(name)) | (Kind::Text(name), _) => Cow::Borrowed(name),
            (Kind::Bool(value), _) => value.to_string().into(),
            (Kind::Int(value), _) => value.to_string().into(),
            (Kind::Uint(value), _) => value.to_string().into(),
            (Kind::Float(value), _) => value.to_string().into(),
            (Kind::Null | Kind::List(_), _) => return Err(self.mismatch(&"the name of a variant")),
        };
        let name = fields::matching_name(&name, variants);
        self.recorder.got(|| name.into());
        visitor.visit_enum(Variant { name, value: None })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        self.recorder.asked(Asked::Ignored);
        visitor.visit_unit()
    }
}

#[cfg(test)]
mod tests;
