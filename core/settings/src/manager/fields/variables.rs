//! Finds the field of each environment variable in a Rust type without defaults. No I/O.
//!
//! `APP_DATABASE_MAX_CONNECTIONS` does not show where one name ends and the next begins. So the type gets a document
//! with only the path found so far, and what it asks for there says which names can follow.

use std::ffi::OsString;

use serde::de::DeserializeOwned;

use super::environment::{Environment, is_set_by_kubernetes, refusal, variable_prefix};
use super::{Kind, variable};
use crate::de::{self, Asked, DURATION_FIELDS};
use crate::tree::letter_case::resolve;
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Value;
use common::error::Result;

/// How many documents the type gets for one variable. Nested maps allow very many splits of a long name.
const MAX_PROBES: usize = 200;

/// The values of the variables with a prefix, and the names of those that match no field.
pub(crate) type ReadVariables = fn(&str, Vec<(String, OsString)>) -> Result<(Environment, Vec<String>)>;

/// See [`ReadVariables`]. The variable of an entry has precedence over that of its whole map. An empty one is unset.
///
/// # Errors
/// InvalidArgument with the name of a variable that is no list or map where one is expected.
pub(crate) fn read<T: DeserializeOwned>(
    prefix: &str,
    mut variables: Vec<(String, OsString)>,
) -> Result<(Environment, Vec<String>)> {
    let (prefix, mut found, mut unknown) = (variable_prefix(prefix), Vec::new(), Vec::new());
    variables.sort_unstable();
    for (name, value) in variables.into_iter().filter(|(_, value)| !value.is_empty()) {
        let Some(rest) = name.strip_prefix(&prefix).map(str::to_lowercase) else { continue };
        let is_map = value.to_string_lossy().trim_start().starts_with('{');
        match (Search { probe: probe::<T>, probes_left: MAX_PROBES, is_map }).below(&[], &rest) {
            Some(place) => found.push((place, name, value)),
            None if prefix.is_empty() || is_set_by_kubernetes(&name[prefix.len()..]) => {}
            None => unknown.push(name),
        }
    }
    found.sort_by_key(|(place, ..)| place.keys.len());
    let mut environment = Environment::default();
    for (place, name, value) in found {
        let value = value.to_str().ok_or("must be UTF-8").and_then(|text| place.read(text));
        let is_plain_duration = matches!(place.asked, Asked::Struct(_, fields) if fields == DURATION_FIELDS);
        let value = value.map_err(|why| refusal(&name, why, is_plain_duration))?;
        environment.insert(&place.keys, &name, value);
    }
    Ok((environment, unknown))
}

/// Where the value of a variable belongs.
struct Place {
    keys: Vec<String>,
    asked: Asked,
    /// Whether the type has declared all these keys. A map takes any key.
    is_declared: bool,
}

impl Place {
    fn read(&self, text: &str) -> Result<RawValue, &'static str> {
        match self.asked {
            Asked::Struct(..) | Asked::Map => Kind::Map.parse(text),
            Asked::Enum(..) => Kind::Map.parse(text).or_else(|_| Kind::Text.parse(text)),
            Asked::List => Kind::List.parse(text),
            _ => Ok(variable(text)),
        }
    }
}

/// What a `T` asks for at `keys` of a document that has only `value` there, and whether it accepts the value.
fn probe<T: DeserializeOwned>(keys: &[String], value: RawValue) -> (Asked, bool) {
    let nest = |value, key: &String| RawValue::map([(key.clone(), value)].into());
    let RawValue::Map(document) = keys.iter().rev().fold(value, nest) else { return (Asked::Nothing, false) };
    let (result, visit) = de::read_traced::<T>(&document);
    let is_refused = result.is_err_and(|error| error.keys().starts_with(keys));
    (visit.at(keys).map_or(Asked::Nothing, |visit| visit.asked), !is_refused)
}

/// The search for the place of one variable.
struct Search {
    probe: fn(&[String], RawValue) -> (Asked, bool),
    probes_left: usize,
    /// Whether the value of the variable is written as a map.
    is_map: bool,
}

impl Search {
    fn asked_at(&mut self, keys: &[String]) -> Asked {
        let Some(left) = self.probes_left.checked_sub(1) else { return Asked::Nothing };
        self.probes_left = left;
        (self.probe)(keys, RawValue::Map(RawMap::default())).0
    }

    fn takes_scalar(&self, keys: &[String]) -> bool {
        [Value::Int(1), "1".into()].iter().any(|value| (self.probe)(keys, value.into()).1)
    }

    /// The place below `keys` that `name`, the rest of the variable's name, stands for.
    fn below(&mut self, keys: &[String], name: &str) -> Option<Place> {
        match self.asked_at(keys) {
            Asked::Struct(_, names) | Asked::Enum(_, names) => {
                let fields = splits(name).into_iter().rev().filter_map(|(first, rest)| {
                    Some((joined(keys, resolve(first, names.iter().copied(), |name| name)?), rest))
                });
                fields.filter_map(|(keys, rest)| self.at(keys, rest)).min_by_key(|place| !place.is_declared)
            }
            Asked::Map => self.in_map(keys, name),
            Asked::Any => untyped(keys, name),
            _ => None,
        }
    }

    /// The place at `keys`, or below them if `rest` is not empty. `rest` starts with its separator.
    fn at(&mut self, keys: Vec<String>, rest: &str) -> Option<Place> {
        let asked = self.asked_at(&keys);
        match asked {
            Asked::Nothing | Asked::Ignored => None,
            _ if rest.is_empty() => Some(Place { keys, asked, is_declared: true }),
            // `PORT_80_TCP` is not a part of a port that may be written as a number or as a string.
            Asked::Any if !rest.starts_with("__") && self.takes_scalar(&keys) => None,
            _ => self.below(&keys, rest.strip_prefix("__").unwrap_or(&rest[1..])),
        }
    }

    /// In a map, the key ends at `__`, or else it is the shortest one after which the rest fits. A structure with a
    /// `flatten` is a map too: it asks for the types of its own fields, and takes any value at all other keys.
    fn in_map(&mut self, keys: &[String], name: &str) -> Option<Place> {
        let (mut splits, mut takes_any_value) = (splits(name), false);
        splits.sort_by_key(|(_, rest)| !rest.starts_with("__"));
        for (first, rest) in splits {
            let mut spellings = vec![first.to_owned(), first.replace('_', "-"), camel_case(first)];
            spellings.dedup();
            for keys in spellings.iter().map(|key| joined(keys, key)) {
                match self.asked_at(&keys) {
                    Asked::Any if self.takes_scalar(&keys) => takes_any_value = true,
                    // More likely a misspelled field than the key of a section.
                    Asked::Struct(..) if rest.is_empty() && !self.is_map => break,
                    _ => match self.at(keys, rest) {
                        Some(place) => return Some(Place { is_declared: false, ..place }),
                        None => break,
                    },
                }
            }
        }
        untyped(keys, name).filter(|_| takes_any_value)
    }
}

/// Where the type takes any value, only `__` separates names.
fn untyped(keys: &[String], name: &str) -> Option<Place> {
    let keys: Vec<_> = keys.iter().cloned().chain(name.split("__").map(str::to_owned)).collect();
    keys.iter().all(|key| !key.is_empty()).then_some(Place { keys, asked: Asked::Any, is_declared: false })
}

/// The ways to split a name at `_`, up to its first `__`, with the shortest first part first.
fn splits(name: &str) -> Vec<(&str, &str)> {
    let end = name.find("__").unwrap_or(name.len());
    let ends = name[..end].match_indices('_').map(|(at, _)| at).chain([end]);
    ends.filter(|at| *at > 0).map(|at| name.split_at(at)).collect()
}

fn joined(keys: &[String], key: &str) -> Vec<String> {
    [keys, &[key.to_owned()]].concat()
}

fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |mut name, word| {
        let mut letters = word.chars();
        name.extend(letters.next().map(|c| c.to_ascii_uppercase()).into_iter().chain(letters));
        name
    })
}

#[cfg(test)]
mod tests;
