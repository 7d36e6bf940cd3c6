//! Finds the enums in a program's default configuration that have their values and the choice of a variant in one
//! map: `#[serde(tag = "…")]` and `#[serde(untagged)]`.
//!
//! A configuration source may choose another variant than the defaults have, and then the default variant's values must
//! not apply to it. But documents are merged before they are converted, and serde does not describe types. Its errors
//! do. So each map of the defaults is replaced by a boolean in turn, and the resulting error is examined.

use std::cell::LazyCell;

use serde::de::DeserializeOwned;

use crate::de::{self, Asked, Cause, Mismatch, Visit};
use crate::document::{Document, DocumentExt};
use crate::manager::fields::{Field, Kind};
use crate::manager::setup::Settings;
use crate::tree::change::difference;
use crate::tree::raw_value::{RawMap, RawValue, Variant};
use crate::tree::value::{Map, Value};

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
        let (mut found, (result, visit)) = (Self::default(), de::read_traced::<T>(&defaults));
        found.add::<T>(&mut RawValue::Map(defaults), Path::new(), &(result.err(), visit));
        found
    }

    /// `unchanged` is the result of deserializing the defaults as they are.
    fn add<T: DeserializeOwned>(&mut self, defaults: &mut RawValue, path: Path, unchanged: &(Option<Mismatch>, Visit)) {
        let Some(RawValue::Map(map)) = defaults.value_at_mut(&path) else { return };
        let string_fields: Vec<_> =
            map.entries.iter().filter_map(|(key, value)| Some((key.clone(), text(value)?))).collect();
        let keys: Vec<_> = map.entries.keys().cloned().collect();
        let error = error_with::<T>(defaults, &path, Value::Bool(true)).filter(|it| Some(it) != unchanged.0.as_ref());
        // An untagged enum cannot say what it has expected.
        if error.as_ref().is_some_and(|error| *error.cause() == Cause::Custom && path.starts_with(&error.keys())) {
            // The values below belong to the variant.
            return self.untagged.push(path);
        }
        // Where serde has buffered the map, only its text shows an enum.
        let is_named_as_tagged = error.is_some_and(|error| {
            ["internally tagged enum ", "adjacently tagged enum "].iter().any(|it| error.expected().starts_with(it))
        });
        let mut is_tag = |key: &String| {
            // Without the tag, the error would be that it is missing.
            let only_this_key = Value::Map([(key.clone(), Value::List(Vec::new()))].into());
            let refuses_list = |error: Mismatch| matches!(error.cause(), Cause::Refused(Value::List(_)));
            unchanged.1.at(&path).is_some_and(|map| is_read_as_tag(map, key))
                || (is_named_as_tagged && error_with::<T>(defaults, &path, only_this_key).is_some_and(refuses_list))
        };
        let tag = string_fields.into_iter().find(|(key, _)| is_tag(key));
        self.tagged.extend(tag.map(|(key, name)| (path.clone(), Variant::new(key, vec![name]))));
        for key in keys {
            self.add::<T>(defaults, [&path[..], &[key]].concat(), unchanged);
        }
    }
}

/// The paths of the enums that are another variant in `written` than in `before`.
pub(super) fn other_variants<T: DeserializeOwned>(before: &Map, written: &Document, settings: &Settings) -> Vec<Path> {
    let (defaults, wanted) = (settings.defaults.raw(), written.nested());
    let visit = LazyCell::new(|| de::read_traced::<T>(&written.raw()).1);
    let is_tag = |section: &[String], key: &String| {
        // Where serde has buffered the map, only the defaults show the tag.
        let default = section.iter().try_fold(&*defaults, |map, key| match map.entries.get(key) {
            Some(RawValue::Map(below)) => Some(below),
            _ => None,
        });
        default.and_then(|map| map.variant.as_ref()).is_some_and(|variant| variant.key == *key)
            || visit.at(section).is_some_and(|map| is_read_as_tag(map, key))
    };
    let strings = difference(before, wanted).into_iter().filter(|change| matches!(change.value, Some(Value::Text(_))));
    let tagged = strings.filter_map(|change| {
        let (key, section) = change.path.split_last()?;
        is_tag(section, key).then(|| section.to_vec())
    });
    let fields_at = |map: &Map, path: &Path| {
        let section = path.iter().try_fold(map, |map, key| map.get(key)?.as_map());
        section.map(|section| section.keys().cloned().collect::<Vec<_>>())
    };
    let untagged = settings.untagged.iter().filter(|path| fields_at(before, path) != fields_at(wanted, path));
    tagged.chain(untagged.cloned()).collect()
}

fn is_read_as_tag(map: &Visit, key: &str) -> bool {
    map.below.iter().filter(|entry| entry.key == key).any(|entry| match (map.asked, entry.asked) {
        (Asked::Any, Asked::Identifier) => true,
        (Asked::Struct(adjacently_tagged, _), Asked::Enum(name, _)) => adjacently_tagged == name,
        _ => false,
    })
}

/// The fields of a `T`. Where a default is `None`, the same errors show whether the field is a boolean.
pub(super) fn fields_of<T: DeserializeOwned>(defaults: &Map) -> Vec<Field> {
    let (mut fields, mut raw) = (Field::of_defaults(defaults), RawValue::Map(defaults.into()));
    for field in fields.iter_mut().filter(|field| field.default.is_null()) {
        if error_with::<T>(&mut raw, &field.path, Value::Int(2)).is_some_and(|error| error.expected() == "a boolean") {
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

/// The error of deserializing the defaults as `T` with `value` at `path`. None if that succeeds.
fn error_with<T: DeserializeOwned>(defaults: &mut RawValue, path: &[String], value: Value) -> Option<Mismatch> {
    let mut value = RawValue::from(&value);
    let mut swap = |defaults: &mut RawValue| {
        if let Some(place) = defaults.value_at_mut(path) {
            std::mem::swap(place, &mut value);
        }
    };
    swap(defaults);
    let error = de::read::<T>(&*defaults).err();
    swap(defaults);
    error
}

#[cfg(test)]
mod tests;
