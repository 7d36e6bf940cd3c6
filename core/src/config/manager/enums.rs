//! Finds the enums in a program's default configuration that have their values and the choice of a variant in one
//! map: `#[serde(tag = "…")]` and `#[serde(untagged)]`.
//!
//! A configuration source may choose another variant than the defaults have, and then the default variant's values must
//! not apply to it. But documents are merged before they are converted, and serde does not describe types. Its errors
//! do: they name what was expected. So each map of the defaults is replaced by a boolean in turn, and the resulting
//! error is examined.

use serde::de::DeserializeOwned;

use super::fields::{Field, Kind};
use crate::config::de::Node;
use crate::config::raw_value::{RawMap, RawValue, Variant};
use crate::config::value::{Map, Value};

/// The keys that lead to a map in the defaults.
pub(super) type Path = Vec<String>;

/// The enums in a program's defaults.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Enums {
    /// The tagged enums: one field names the variant.
    pub(super) tagged: Vec<(Path, Variant)>,
    /// The untagged enums: the variants differ only in their fields.
    pub(super) untagged: Vec<Path>,
}

impl Enums {
    /// Finds the enums in the defaults of a `T`.
    pub(super) fn of<T: DeserializeOwned>(defaults: RawMap) -> Self {
        let mut found = Self::default();
        found.add::<T>(&mut RawValue::Map(defaults), Path::new());
        found
    }

    fn add<T: DeserializeOwned>(&mut self, defaults: &mut RawValue, path: Path) {
        let Some(RawValue::Map(map)) = defaults.value_at_mut(&path) else { return };
        let string_fields: Vec<_> =
            map.entries.iter().filter_map(|(key, value)| Some((key.clone(), text(value)?))).collect();
        let keys: Vec<_> = map.entries.keys().cloned().collect();
        let expected = error_with::<T>(defaults, &path, Value::Bool(true));
        if expected.contains("any variant of untagged enum ") {
            // The values below belong to the variant.
            return self.untagged.push(path);
        }
        if expected.contains("expected internally tagged enum ")
            || expected.contains("expected adjacently tagged enum ")
        {
            // Without the tag, the error would be that it is missing.
            let mut is_tag = |key: &String| {
                let only_this_key = Value::Map([(key.clone(), Value::List(Vec::new()))].into());
                error_with::<T>(defaults, &path, only_this_key).ends_with("found a list")
            };
            let tag = string_fields.into_iter().find(|(key, _)| is_tag(key));
            self.tagged.extend(tag.map(|(key, name)| (path.clone(), Variant::new(key, vec![name]))));
        }
        for key in keys {
            self.add::<T>(defaults, [&path[..], &[key]].concat());
        }
    }
}

/// The fields of a `T`. Where a default is `None`, the same errors show whether the field is a boolean.
pub(super) fn fields_of<T: DeserializeOwned>(defaults: &Map) -> Vec<Field> {
    let (mut fields, mut raw) = (Field::of_defaults(defaults), RawValue::Map(defaults.into()));
    for field in fields.iter_mut().filter(|field| field.default.is_null()) {
        if error_with::<T>(&mut raw, &field.path, Value::Int(2)).ends_with("expected a boolean, found an integer") {
            field.kind = Kind::Bool;
        }
    }
    fields
}

fn text(value: &RawValue) -> Option<String> {
    match value {
        RawValue::Scalar { value: Value::Text(text), .. } => Some(text.clone()),
        _ => None,
    }
}

/// The error of deserializing the defaults as `T` with `value` at `path`. Empty if that succeeds.
fn error_with<T: DeserializeOwned>(defaults: &mut RawValue, path: &[String], value: Value) -> String {
    let mut value = RawValue::from(&value);
    let mut swap = |defaults: &mut RawValue| {
        if let Some(place) = defaults.value_at_mut(path) {
            std::mem::swap(place, &mut value);
        }
    };
    swap(defaults);
    let error = T::deserialize(Node::from(&*defaults)).err();
    swap(defaults);
    error.map(|error| error.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests;
