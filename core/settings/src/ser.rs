//! Converts a program's types to values, with serde.

use std::fmt;

use serde::ser::{self, Error as _, SerializeMap, SerializeSeq};
use serde::{Serialize, Serializer};

use super::tree::value::{Map, Value};

/// Why a type cannot be converted to a document.
#[derive(Debug)]
pub(crate) struct ConversionError(String);

impl fmt::Display for ConversionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ConversionError {}

impl ser::Error for ConversionError {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self(why.to_string())
    }
}

/// Converts anything that serde can serialize to a [`Value`].
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ToValue {
    /// In the form that is stored.
    #[default]
    Stored,
    /// With null for each field that `skip_serializing_if` leaves out.
    WithSkippedFields,
}

impl Serializer for ToValue {
    type Ok = Value;
    type Error = ConversionError;
    type SerializeSeq = List;
    type SerializeTuple = List;
    type SerializeTupleStruct = List;
    type SerializeTupleVariant = List;
    type SerializeMap = Entries;
    type SerializeStruct = Entries;
    type SerializeStructVariant = Entries;

    fn serialize_bool(self, value: bool) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_i8(self, value: i8) -> Result<Value, ConversionError> {
        Ok(i64::from(value).into())
    }

    fn serialize_i16(self, value: i16) -> Result<Value, ConversionError> {
        Ok(i64::from(value).into())
    }

    fn serialize_i32(self, value: i32) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_i64(self, value: i64) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_i128(self, value: i128) -> Result<Value, ConversionError> {
        let small = i64::try_from(value).map(Value::from);
        small
            .or_else(|_| u64::try_from(value).map(Value::from))
            .map_err(|_| ConversionError::custom("a number has more than 64 bits"))
    }

    fn serialize_u8(self, value: u8) -> Result<Value, ConversionError> {
        Ok(i64::from(value).into())
    }

    fn serialize_u16(self, value: u16) -> Result<Value, ConversionError> {
        Ok(i64::from(value).into())
    }

    fn serialize_u32(self, value: u32) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_u64(self, value: u64) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_u128(self, value: u128) -> Result<Value, ConversionError> {
        u64::try_from(value).map(Value::from).map_err(|_| ConversionError::custom("a number has more than 64 bits"))
    }

    fn serialize_f32(self, value: f32) -> Result<Value, ConversionError> {
        // 1.1f32 is stored as 1.1, not as 1.100000023841858.
        let short = value.to_string().parse::<f64>().unwrap_or_default();
        Ok(if short as f32 == value { short } else { value.into() }.into())
    }

    fn serialize_f64(self, value: f64) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_char(self, value: char) -> Result<Value, ConversionError> {
        Ok(value.to_string().into())
    }

    fn serialize_str(self, value: &str) -> Result<Value, ConversionError> {
        Ok(value.into())
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<Value, ConversionError> {
        Ok(Value::List(value.iter().map(|byte| i64::from(*byte).into()).collect()))
    }

    fn serialize_none(self) -> Result<Value, ConversionError> {
        Ok(Value::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Value, ConversionError> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<Value, ConversionError> {
        Ok(Value::Null)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Value, ConversionError> {
        Ok(Value::Null)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<Value, ConversionError> {
        Ok(variant.into())
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<Value, ConversionError> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Value, ConversionError> {
        Ok(wrap_in_variant(Some(variant), value.serialize(self)?))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<List, ConversionError> {
        Ok(List { variant: None, items: Vec::new(), to: self })
    }

    fn serialize_tuple(self, _: usize) -> Result<List, ConversionError> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<List, ConversionError> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<List, ConversionError> {
        Ok(List { variant: Some(variant), items: Vec::new(), to: self })
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Entries, ConversionError> {
        Ok(Entries { to: self, ..Entries::default() })
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Entries, ConversionError> {
        Ok(Entries { to: self, ..Entries::default() })
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Entries, ConversionError> {
        Ok(Entries { variant: Some(variant), to: self, ..Entries::default() })
    }
}

/// An enum variant with content is a map whose only key is the variant's name.
fn wrap_in_variant(variant: Option<&'static str>, value: Value) -> Value {
    match variant {
        Some(name) => Value::Map(Map::from([(name.to_owned(), value)])),
        None => value,
    }
}

pub(crate) struct List {
    variant: Option<&'static str>,
    items: Vec<Value>,
    to: ToValue,
}

impl SerializeSeq for List {
    type Ok = Value;
    type Error = ConversionError;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), ConversionError> {
        self.items.push(value.serialize(self.to)?);
        Ok(())
    }

    fn end(self) -> Result<Value, ConversionError> {
        Ok(wrap_in_variant(self.variant, Value::List(self.items)))
    }
}

#[derive(Default)]
pub(crate) struct Entries {
    variant: Option<&'static str>,
    entries: Map,
    key: String,
    to: ToValue,
}

impl SerializeMap for Entries {
    type Ok = Value;
    type Error = ConversionError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), ConversionError> {
        self.key = match key.serialize(self.to)? {
            Value::Text(key) => key,
            Value::Bool(key) => key.to_string(),
            Value::Int(key) => key.to_string(),
            Value::Uint(key) => key.to_string(),
            _ => return Err(ConversionError::custom("the key of a map must be a string, an integer or a boolean")),
        };
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), ConversionError> {
        self.entries.insert(std::mem::take(&mut self.key), value.serialize(self.to)?);
        Ok(())
    }

    fn end(self) -> Result<Value, ConversionError> {
        Ok(wrap_in_variant(self.variant, Value::Map(self.entries)))
    }
}

macro_rules! impl_for_list {
    ($($kind:ident $method:ident)*) => {
        $(impl ser::$kind for List {
            type Ok = Value;
            type Error = ConversionError;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), ConversionError> {
                SerializeSeq::serialize_element(self, value)
            }

            fn end(self) -> Result<Value, ConversionError> {
                SerializeSeq::end(self)
            }
        })*
    };
}

impl_for_list!(
    SerializeTuple serialize_element SerializeTupleStruct serialize_field SerializeTupleVariant serialize_field
);

macro_rules! impl_for_entries {
    ($($kind:ident)*) => {
        $(impl ser::$kind for Entries {
            type Ok = Value;
            type Error = ConversionError;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<(), ConversionError> {
                self.serialize_entry(name, value)
            }

            fn skip_field(&mut self, name: &'static str) -> Result<(), ConversionError> {
                self.entries.extend((self.to == ToValue::WithSkippedFields).then(|| (name.to_owned(), Value::Null)));
                Ok(())
            }

            fn end(self) -> Result<Value, ConversionError> {
                SerializeMap::end(self)
            }
        })*
    };
}

impl_for_entries!(SerializeStruct SerializeStructVariant);

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => to.serialize_unit(),
            Self::Bool(value) => to.serialize_bool(*value),
            Self::Int(value) => to.serialize_i64(*value),
            Self::Uint(value) => to.serialize_u64(*value),
            Self::Float(value) => to.serialize_f64(*value),
            Self::Text(value) => to.serialize_str(value),
            Self::List(items) => to.collect_seq(items),
            Self::Map(entries) => to.collect_map(entries),
        }
    }
}

#[cfg(test)]
mod tests;
