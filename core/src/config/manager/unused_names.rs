//! Finds the names of a document that no field takes, and among them those that have slipped by one level. No I/O.

use super::fields::Kind;
use super::kinds::paths_without_field;
use super::merge::with_key_spelling_of;
use super::setup::Settings;
use super::similar_names::MAX_WARNINGS;
use crate::config::declared_names::Names;
use crate::config::letter_case::{Matching, normalize_name, resolve_key};
use crate::config::path::{Node, Path, value_at};
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::{Map, Value};

/// How many unused names are compared with the fields around them.
const MAX_COMPARED_NAMES: usize = 1000;

/// A document in the spelling of a program's fields.
pub(super) struct UnusedNames<'a> {
    document: RawMap,
    fields: &'a Map,
    settings: &'a Settings,
}

/// A name that no field takes, although a field one level above or below has it and is not set.
pub(super) struct Slip {
    pub(super) keys: Vec<String>,
    /// The keys of that field.
    pub(super) meant: Vec<String>,
}

impl<'a> UnusedNames<'a> {
    /// `fields` is a document with the names that the program knows.
    pub(super) fn of(document: &RawMap, fields: &'a Map, settings: &'a Settings) -> Self {
        Self { document: with_key_spelling_of(document, &fields.into(), &settings.names), fields, settings }
    }

    /// The keys of the topmost names that no field takes.
    pub(super) fn all(&self) -> impl Iterator<Item = Vec<String>> {
        let settings = self.settings;
        // A type may read a field that it does not serialize.
        let is_declared = |keys: &[String]| {
            let names = || keys.iter().map(|key| normalize_name(key));
            settings.fields.iter().any(|field| field.path.iter().map(|key| normalize_name(key)).eq(names()))
        };
        // A class also reads a field under its aliases.
        let is_alias = |keys: &[String]| {
            let keys: Vec<_> = keys.iter().map(String::as_str).collect();
            settings.class.is_some()
                && keys.split_last().is_some_and(|(name, above)| settings.names.is_field(above, name))
        };
        let paths = paths_without_field(&self.document, self.fields).into_iter();
        let keys = paths.map(|path| Path::parse(&path).follow(&self.document.entries, Matching::Loose).0);
        keys.filter(move |keys| !is_declared(keys) && !is_alias(keys))
    }

    pub(super) fn slips(&self) -> Vec<Slip> {
        let slip = |keys: Vec<String>| Some(Slip { meant: self.meant_by(&keys)?, keys });
        self.all().take(MAX_COMPARED_NAMES).filter_map(slip).take(MAX_WARNINGS).collect()
    }

    fn meant_by(&self, keys: &[String]) -> Option<Vec<String>> {
        let (name, above) = keys.split_last()?;
        let value = value_at(&self.document.entries, keys)?;
        let maps = self.map_around(above).into_iter().chain(self.sections_with(above, name));
        let mut fields = maps.map(|map| [map, vec![name.clone()]].concat());
        fields.find(|field| is_declared(field, &self.settings.names) && self.would_take(field, value))
    }

    /// The keys of the map that contains the one at `keys`, directly or in a list.
    fn map_around(&self, keys: &[String]) -> Option<Vec<String>> {
        let (_, above) = keys.split_last()?;
        match value_at(&self.document.entries, above) {
            Some(RawValue::List(_)) => self.map_around(above),
            _ => Some(above.to_vec()),
        }
    }

    /// The keys of the sections of the map at `keys` that may have a field `name`.
    fn sections_with(&self, keys: &[String], name: &str) -> Vec<Vec<String>> {
        let fields =
            if keys.is_empty() { Some(self.fields) } else { value_at(self.fields, keys).and_then(Node::entries) };
        let section = |(key, field): (&String, &Value)| {
            let keys = [keys, std::slice::from_ref(key)].concat();
            let may_have_name = match field {
                Value::Map(fields) => resolve_key(name, fields).is_some(),
                // Only the type knows the fields of an optional section that has lost all its lines.
                Value::Null => value_at(&self.document.entries, &keys).is_some_and(RawValue::is_omitted),
                _ => false,
            };
            may_have_name.then_some(keys)
        };
        fields.into_iter().flatten().filter_map(section).collect()
    }

    /// Whether the document leaves a field unset, and `value` fits the field's default.
    fn would_take(&self, field: &[String], value: &RawValue) -> bool {
        let path = Path::of(field);
        let is_set = path.find(&self.document.entries, Matching::Loose).is_some_and(|(_, set)| !set.is_omitted());
        let default = path.find(self.settings.defaults.nested(), Matching::Loose).filter(|(_, it)| !it.is_null());
        !is_set && default.is_none_or(|(_, default)| fits(value, default))
    }
}

/// A section fits only a section. A string fits where it would as an environment variable.
fn fits(value: &RawValue, default: &Value) -> bool {
    match value.as_str() {
        Some(text) => Kind::of(default).parse(text).is_ok(),
        None => value.entries().is_some() == default.entries().is_some(),
    }
}

fn is_declared(keys: &[String], names: &Names) -> bool {
    let keys: Vec<_> = keys.iter().map(String::as_str).collect();
    keys.split_last().is_some_and(|(name, above)| names.is_declared(above, name))
}
