//! Follows the name of a variable through a program's type. No I/O.
//!
//! `APP_DATABASE_MAX_CONNECTIONS` does not show where one name ends and the next begins. So the type is asked which
//! names can follow the path found so far.

use serde::de::DeserializeOwned;

use super::Conversion;
use super::type_names::{FieldIndex, Shape, Shapes};
use crate::de::{self, Asked};
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::letter_case::{may_set, resolve};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Value;

/// How often the type is asked for one variable. Nested maps allow very many splits of a long name.
const MAX_PROBES: usize = 200;

/// What a Rust type asks for at some keys of a document that has only this value there, and whether it accepts it.
pub(crate) type Probe = fn(&[String], RawValue) -> (Asked, bool);

/// See [`Probe`].
pub(crate) fn probe<T: DeserializeOwned>(keys: &[String], value: RawValue) -> (Asked, bool) {
    let nest = |value, key: &String| RawValue::map([(key.clone(), value)].into());
    let RawValue::Map(document) = keys.iter().rev().fold(value, nest) else { return (Asked::Nothing, false) };
    let (result, visit) = de::read_traced::<T>(&document);
    let is_refused = result.is_err_and(|error| error.keys().starts_with(keys));
    (visit.at(keys).map_or(Asked::Nothing, |visit| visit.asked), !is_refused)
}

/// A program's type.
pub(crate) enum Type {
    Rust(Probe),
    /// That of another language, and what reads the strings of its variables.
    Shapes(Shapes, Conversion),
}

/// What a type has at some keys.
#[derive(PartialEq)]
pub(super) enum Level<'a> {
    Fields(Declared<'a>),
    Variants(Declared<'a>),
    /// A map, or in Rust a structure with a `flatten`.
    Map,
    List,
    /// serde buffers the value, and so shows no names.
    Any,
    /// See [`Shape::is_bool`].
    Bool,
    Scalar,
    Nothing,
}

/// The names of the fields or variants of a type.
#[derive(PartialEq)]
pub(super) enum Declared<'a> {
    Rust(&'static [&'static str]),
    Shape(&'a FieldIndex),
}

impl Declared<'_> {
    pub(super) fn are(&self, wanted: &[&str]) -> bool {
        matches!(self, Self::Rust(names) if *names == wanted)
    }

    /// The one that `name` is a spelling of.
    fn resolve(&self, name: &str) -> Option<&str> {
        match self {
            Self::Rust(names) => resolve(name, names.iter().copied().filter(|it| may_set(name, it)), |name| name),
            Self::Shape(fields) => fields.get(name).map(|(name, _)| name.as_str()),
        }
    }
}

impl Type {
    pub(super) fn level(&self, keys: &[String]) -> Level<'_> {
        match self {
            Self::Rust(probe) => match probe(keys, RawValue::Map(RawMap::default())).0 {
                Asked::Struct(_, names) => Level::Fields(Declared::Rust(names)),
                Asked::Enum(_, names) => Level::Variants(Declared::Rust(names)),
                Asked::Map => Level::Map,
                Asked::List => Level::List,
                Asked::Any => Level::Any,
                Asked::Scalar | Asked::Identifier => Level::Scalar,
                Asked::Nothing | Asked::Ignored => Level::Nothing,
            },
            Self::Shapes(shapes, _) => match shapes.at(keys) {
                Some((fields, shape)) if !shape.fields.is_empty() => Level::Fields(Declared::Shape(fields)),
                Some((_, Shape { is_map: true, .. })) => Level::Map,
                Some((_, Shape { elements: Some(_), .. })) => Level::List,
                Some((_, Shape { is_bool: true, .. })) => Level::Bool,
                // `false` would become a string, which counts as true.
                Some((_, Shape { is_any: true, .. })) | None => Level::Nothing,
                Some(_) => Level::Scalar,
            },
        }
    }

    pub(super) fn takes_scalar(&self, keys: &[String]) -> bool {
        let Self::Rust(probe) = self else { return true };
        [Value::Int(1), "1".into()].iter().any(|value| probe(keys, value.into()).1)
    }
}

/// Where the value of a variable belongs.
pub(super) struct Place {
    pub(super) keys: Vec<String>,
    /// The positions of the keys that are data of a map.
    pub(super) entries: Vec<usize>,
    /// Whether it ends where the type shows no names.
    pub(super) is_untyped: bool,
}

impl Place {
    pub(super) fn is_declared(&self) -> bool {
        self.entries.is_empty() && !self.is_untyped
    }
}

/// The search for the place of one variable.
pub(super) struct Search<'a> {
    of_type: &'a Type,
    /// Whether a new name at these keys needs `__`, if the type shows no names there.
    is_closed: &'a dyn Fn(&[String]) -> bool,
    probes_left: usize,
    /// Whether the value of the variable is written as a map.
    is_map: bool,
}

impl<'a> Search<'a> {
    pub(super) fn new(of_type: &'a Type, is_closed: &'a dyn Fn(&[String]) -> bool, is_map: bool) -> Self {
        Self { of_type, is_closed, probes_left: MAX_PROBES, is_map }
    }

    /// `name` is in lower case, and without the prefix.
    pub(super) fn place_of(&mut self, name: &str) -> Option<Place> {
        self.below(&[], name, false).filter(|place| place.keys.len() <= MAX_DEPTH)
    }

    fn level(&mut self, keys: &[String]) -> Level<'a> {
        let Some(left) = self.probes_left.checked_sub(1) else { return Level::Nothing };
        self.probes_left = left;
        self.of_type.level(keys)
    }

    /// The place below `keys` that `name`, the rest of the variable's name, stands for. `is_marked`: it follows `__`.
    fn below(&mut self, keys: &[String], name: &str, is_marked: bool) -> Option<Place> {
        match self.level(keys) {
            Level::Fields(names) | Level::Variants(names) => {
                let fields = splits(name)
                    .into_iter()
                    .rev()
                    .filter_map(|(first, rest)| Some((joined(keys, names.resolve(first)?), rest)));
                fields.filter_map(|(keys, rest)| self.at(keys, rest)).min_by_key(|place| !place.is_declared())
            }
            Level::Map => self.in_map(keys, name, is_marked),
            Level::Any => self.untyped(keys, name, is_marked),
            _ => None,
        }
    }

    /// The place at `keys`, or below them if `rest` is not empty. `rest` starts with its separator.
    fn at(&mut self, keys: Vec<String>, rest: &str) -> Option<Place> {
        let is_marked = rest.starts_with("__");
        match self.level(&keys) {
            Level::Nothing => None,
            _ if rest.is_empty() => Some(Place { keys, entries: Vec::new(), is_untyped: false }),
            // `PORT_80_TCP` is not a part of a port that may be written as a number or as a string.
            Level::Any if !is_marked && self.of_type.takes_scalar(&keys) => None,
            _ => self.below(&keys, rest.strip_prefix("__").unwrap_or(&rest[1..]), is_marked),
        }
    }

    /// In a map, the key ends at `__`, or else it is the shortest one after which the rest fits. A structure with a
    /// `flatten` is a map too: it asks for the types of its own fields, and takes any value at all other keys.
    fn in_map(&mut self, keys: &[String], name: &str, is_marked: bool) -> Option<Place> {
        let (mut splits, mut takes_any_value) = (splits(name), false);
        splits.sort_by_key(|(_, rest)| !rest.starts_with("__"));
        let (depth, other_key) = (keys.len(), joined(keys, "no field"));
        let of_entries =
            Some(self.level(&other_key)).filter(|it| *it != Level::Any || !self.of_type.takes_scalar(&other_key));
        for (first, rest) in splits {
            let mut spellings = vec![first.to_owned(), first.replace('_', "-"), camel_case(first)];
            spellings.dedup();
            for keys in spellings.iter().map(|key| joined(keys, key)) {
                let level = self.level(&keys);
                match level {
                    Level::Any if self.of_type.takes_scalar(&keys) => takes_any_value = true,
                    // More likely a misspelled field than the key of a section.
                    Level::Fields(_) if rest.is_empty() && !self.is_map => break,
                    _ => {
                        let Some(mut place) = self.at(keys, rest) else { break };
                        place.entries.extend((Some(level) == of_entries).then_some(depth));
                        return Some(place);
                    }
                }
            }
        }
        self.untyped(keys, name, is_marked).filter(|_| takes_any_value)
    }

    /// Where the type takes any value, only `__` separates names.
    fn untyped(&self, keys: &[String], name: &str, is_marked: bool) -> Option<Place> {
        let is_open = is_marked || !(self.is_closed)(keys);
        let keys: Vec<_> = keys.iter().cloned().chain(name.split("__").map(str::to_owned)).collect();
        let is_valid = is_open && keys.iter().all(|key| !key.is_empty());
        is_valid.then_some(Place { keys, entries: Vec::new(), is_untyped: true })
    }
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
