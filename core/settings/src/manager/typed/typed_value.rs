//! Converts a candidate to a program's Rust type, and back to a document.

use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::conversion::{Attempt, Conversion, missing_field};
use crate::de::{self, Asked, Cause, Mismatch, Visit};
use crate::document::{Document, DocumentExt};
use crate::manager::fields::reading::Reading;
use crate::manager::layers::Stack;
use crate::manager::merge::merge;
use crate::manager::setup::Settings;
use crate::ser::ToValue;
use crate::tree::letter_case::resolve_key;
use crate::tree::path::{KeyIndex, Path, value_at};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::{Map, Value};
use common::error::Result;

/// The defaults of a program, with what a manager needs of `Serialize`.
pub(crate) struct Defaults<T> {
    pub(crate) value: Arc<T>,
    pub(super) to_document: fn(&T) -> Result<Document>,
    /// Also has the fields that `skip_serializing_if` leaves out.
    to_fields: fn(&T) -> Option<Value>,
}

impl<T> Clone for Defaults<T> {
    fn clone(&self) -> Self {
        Self { value: Arc::clone(&self.value), ..*self }
    }
}

/// Why a type has refused a document.
pub(super) struct Refusal {
    pub(super) why: Box<Mismatch>,
    /// See [`missing_field`].
    pub(super) missing: Option<Vec<String>>,
}

/// A configuration as a program's type, and what the type has read.
pub(super) struct Converted<T> {
    pub(super) value: T,
    pub(super) visit: Visit,
    pub(super) warnings: Vec<String>,
}

/// Converts `merged`, the merged document of `stack`. Afterwards all its layers have one name for a field with aliases.
pub(super) fn read<T: DeserializeOwned>(
    merged: &RawMap,
    stack: &mut Stack,
    defaults: Option<&Defaults<T>>,
    settings: &Settings,
) -> Result<Converted<T>, Refusal> {
    let mut conversion = Conversion::<T>::new(std::mem::take(stack), merged);
    let (result, visit) = match defaults {
        Some(defaults) => defaults.read(&mut conversion, settings),
        None => conversion.without_defaults(),
    };
    *stack = conversion.stack;
    match result {
        Ok(value) => Ok(Converted { value, visit, warnings: conversion.warnings }),
        Err(why) => {
            Err(Refusal { missing: missing_field(&why, &visit).filter(|_| defaults.is_none()), why: Box::new(why) })
        }
    }
}

impl<T: Serialize> Defaults<T> {
    pub(super) fn new(value: T) -> Self {
        let to_fields = |value: &T| value.serialize(ToValue::WithSkippedFields).ok();
        Self { value: Arc::new(value), to_document: Document::from_serialize, to_fields }
    }
}

impl<T: DeserializeOwned> Defaults<T> {
    /// For an untagged enum, prefers a variant that has all the values that the sources give.
    /// If the default variant's values were merged in, serde would choose that variant and ignore the given values.
    fn read(&self, conversion: &mut Conversion<T>, settings: &Settings) -> Attempt<T> {
        let defaults = settings.defaults.nested();
        let mut best = or_with_strings(conversion.with_defaults(), &conversion.merged, defaults);
        let mut layers = conversion.stack.layers.clone();
        let Some(lowest) = layers.first_mut().filter(|_| !settings.untagged.is_empty()) else { return best };
        settings.untagged.iter().for_each(|path| Arc::make_mut(lowest).clear_map_at(path));
        let mut given = merge(layers.iter().map(Arc::as_ref), &settings.names);
        for path in &settings.untagged {
            let mut merged = conversion.merged.clone();
            let (Some(given), Some(enum_value)) = (given.map_at_mut(path), merged.map_at_mut(path)) else { continue };
            let used = self.count_used_values(&best, path, given);
            if used == Some(given.entries.len()) {
                continue;
            }
            enum_value.clone_from(given);
            let other = or_with_strings(de::read_traced(&merged), &merged, defaults);
            if self.count_used_values(&other, path, given) > used {
                (best, conversion.merged) = (other, merged);
            }
        }
        best
    }

    /// How many of the given values the enum at a path contains; None if the document could not be converted.
    fn count_used_values(&self, (read, _): &Attempt<T>, path: &[String], given: &RawMap) -> Option<usize> {
        let document = (self.to_document)(read.as_ref().ok()?).ok()?;
        let found = if path.is_empty() {
            Some(document.nested())
        } else {
            value_at(document.nested(), path).and_then(Value::as_map)
        };
        Some(given.entries.keys().filter(|key| found.is_some_and(|found| resolve_key(key, found).is_some())).count())
    }

    /// Whether `T` holds any document, as `serde_json::Value` does, and so says nothing about the types of values.
    pub(super) fn is_generic_map(&self) -> bool {
        let probe =
            Document::new([("a list".to_owned(), vec![true.into()].into()), ("a number".to_owned(), 1.into())].into());
        probe.to::<T>().and_then(|read| (self.to_document)(&read)).is_ok_and(|read| read == probe)
    }

    /// What the type reads of `document`, which has its defaults. None if it refuses them.
    pub(super) fn reading_of(document: &Document) -> Option<Reading> {
        let (result, visit) = de::read_traced::<T>(&document.raw());
        result.ok().map(|_| Reading::of(&visit, Some(document.nested()), Vec::new()))
    }

    /// The fields that the type reads, but does not serialize in `value`, as with `#[serde(skip_serializing)]`.
    pub(super) fn unserialized_fields(&self, value: &T, visit: &Visit) -> Vec<Path> {
        let mut found = Vec::new();
        let Some(serialized) = (self.to_fields)(value) else { return found };
        let mut open = vec![(Vec::new(), visit, &serialized)];
        while let Some((keys, visit, Value::Map(written))) = open.pop() {
            let below = |name: &str| [&keys[..], &[name.to_owned()]].concat();
            let names = match visit.asked {
                Asked::Struct(_, names) => names.to_vec(),
                _ => visit.read_below().filter(|it| it.asked != Asked::Any).map(|it| it.name.as_str()).collect(),
            };
            let absent = names.into_iter().filter(|name| resolve_key(name, written).is_none());
            found.extend(absent.filter(|name| !is_alias::<T>(&keys, name, written)).map(|name| Path::of(below(name))));
            let sections = visit.read_below().filter(|it| matches!(it.got, Value::Map(_)));
            let sections = sections.filter_map(|it| Some((below(&it.name), it, written.get(&it.name)?)));
            open.extend(sections.filter(|(.., written)| written.as_map().is_some()));
        }
        found
    }
}

/// Whether `name` is a second name of one of the `entries` of the map at `keys`.
fn is_alias<T: DeserializeOwned>(keys: &[String], name: &str, entries: &Map) -> bool {
    entries.iter().any(|(key, value)| {
        let both = RawValue::map([key.as_str(), name].map(|key| (key.to_owned(), value.into())).into());
        let document = keys.iter().rev().fold(both, |value, key| RawValue::map([(key.clone(), value)].into()));
        de::read::<T>(&document).is_err_and(|error| matches!(error.cause(), Cause::DuplicateField(_)))
    })
}

/// Inside `#[serde(flatten)]` and similar types, serde does not report where it expects a string. The defaults do.
fn or_with_strings<T: DeserializeOwned>(attempt: Attempt<T>, merged: &RawMap, defaults: &Map) -> Attempt<T> {
    if attempt.0.is_ok() {
        return attempt;
    }
    let mut with_strings = merged.clone();
    with_strings.stringify_where_default_is_string(defaults, &KeyIndex::new());
    Some(de::read_traced(&with_strings)).filter(|(result, _)| result.is_ok()).unwrap_or(attempt)
}
