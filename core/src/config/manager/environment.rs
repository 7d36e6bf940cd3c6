//! Reads values from environment variables named `{PREFIX}_{PATH}`, as in the Go package go-core/etcd.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ffi::OsString;

use serde::Deserialize;

use super::merge::{merge_into, with_key_spelling_of};
use crate::config::de::Node;
use crate::config::letter_case::normalize_name;
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::{Map, Value};
use crate::config::yaml;
use crate::error::{Error, Result};

/// The values of environment variables, or of command-line flags.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Environment {
    pub(super) values: RawMap,
    /// The normalized path of each value, and the name of its variable or flag.
    variables: Vec<(String, String)>,
}

impl Environment {
    /// Sets the value at a path, as given by the flag `name`.
    pub(super) fn insert(&mut self, path: &[String], name: &str, value: RawValue) {
        let nest = |value, key: &String| RawValue::map([(key.clone(), value)].into());
        if let RawValue::Map(map) = path.iter().rev().fold(value, nest) {
            merge_into(&mut self.values, map);
        }
        self.variables.retain(|(_, other)| other != name);
        self.variables.push((normalize_name(&path.join(".")), name.to_owned()));
    }

    /// The variables whose values an error message refers to. It starts with the path of a value, and may name others
    /// after a semicolon: `server.port: expected u16, found a string; mode: …`.
    pub(super) fn variables_named_in(&self, why: &str) -> Vec<&str> {
        let paths: Vec<String> =
            why.split("; ").filter_map(|part| Some(normalize_name(part.split_once(": ")?.0))).collect();
        let below = |path: &str, above: &str| {
            path.strip_prefix(above).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        let is_named = |known: &str| paths.iter().any(|path| below(path, known) || below(known, path));
        self.variables.iter().filter(|(path, _)| is_named(path)).map(|(_, name)| name.as_str()).collect()
    }
}

/// Reads the variables for the leaves and maps of `defaults`. An empty variable counts as unset.
///
/// `look_up` is `std::env::var_os`.
///
/// # Errors
/// InvalidArgument when a value does not have the type of the default. The error contains the variable's name, never
/// its value.
pub(super) fn read(prefix: &str, defaults: &Map, look_up: &dyn Fn(&str) -> Option<OsString>) -> Result<Environment> {
    let mut reader = Reader { look_up, variables: Vec::new() };
    let prefix = variable_prefix(prefix);
    let values = reader.map(&[prefix.clone(), prefix.clone(), prefix], "", defaults)?;
    Ok(Environment { values, variables: reader.variables })
}

/// The names in `all_names` that start like the variables of this configuration, but belong to no value of `defaults`.
pub(super) fn unknown_variables(prefix: &str, defaults: &Map, all_names: impl Iterator<Item = String>) -> Vec<String> {
    let known = RefCell::new(BTreeSet::new());
    let look_up = |name: &str| {
        known.borrow_mut().insert(name.to_owned());
        None
    };
    // Cannot fail, because no variable has a value.
    let _ = read(prefix, defaults, &look_up);
    let (known, prefix) = (known.into_inner(), variable_prefix(prefix));
    // Kubernetes sets these if a service has the name of the configuration.
    let is_kubernetes = |rest: &str| rest.starts_with("SERVICE_") || rest.starts_with("PORT");
    let is_unknown =
        |name: &String| name.strip_prefix(&prefix).is_some_and(|rest| !is_kubernetes(rest)) && !known.contains(name);
    all_names.filter(|_| !prefix.is_empty()).filter(is_unknown).collect()
}

/// The preferred name of the variable for the value at a path.
pub(super) fn name_of(prefix: &str, path: &[String]) -> String {
    variable_prefix(prefix) + &path.join("_").replace(['.', '-'], "_").to_uppercase()
}

/// The common prefix of all variable names. A trailing underscore in `prefix` is accepted, as many libraries expect it.
fn variable_prefix(prefix: &str) -> String {
    let prefix = prefix.replace('-', "_").to_uppercase();
    if prefix.is_empty() || prefix.ends_with('_') { prefix } else { prefix + "_" }
}

/// The possible names of a variable, in order of precedence. The fields `max_connections` and `maxConnections` are read
/// from `…_MAX_CONNECTIONS`, or else from `…_MAXCONNECTIONS`, which the Go package uses for its field `MaxConnections`.
type Names = [String; 3];

struct Reader<'a> {
    look_up: &'a dyn Fn(&str) -> Option<OsString>,
    variables: Vec<(String, String)>,
}

impl Reader<'_> {
    fn map(&mut self, name_prefixes: &Names, path: &str, defaults: &Map) -> Result<RawMap> {
        let mut found = RawMap::default();
        for (key, default) in defaults {
            let parts = [key.replace(['.', '-'], "_"), split_camel_case(key), normalize_name(key).replace('.', "_")];
            let names: Names = std::array::from_fn(|at| format!("{}{}", name_prefixes[at], parts[at]));
            let path = if path.is_empty() { normalize_name(key) } else { format!("{path}.{}", normalize_name(key)) };
            let mut value = self.value(&names, &path, default)?;
            if let Value::Map(below) = default
                && !below.is_empty()
            {
                // The variable of an entry has precedence over that of the whole map.
                let entries = self.map(&names.map(|name| name + "_"), &path, below)?;
                let mut map = match value {
                    Some(RawValue::Map(map)) => with_key_spelling_of(&map, &below.into()),
                    _ => RawMap::default(),
                };
                merge_into(&mut map, entries);
                value = (!map.entries.is_empty()).then_some(RawValue::Map(map));
            }
            found.entries.extend(value.map(|value| (key.clone(), value)));
        }
        Ok(found)
    }

    fn value(&mut self, names: &Names, path: &str, default: &Value) -> Result<Option<RawValue>> {
        let variable = |name: &String| {
            let name = name.to_uppercase();
            (self.look_up)(&name).filter(|value| !value.is_empty()).map(|value| (name, value))
        };
        let Some((name, value)) = names.iter().find_map(variable) else { return Ok(None) };
        let refused = |why: &str| Err(Error::invalid("config.read", &format!("environment variable {name}"), why));
        let Ok(text) = value.into_string() else { return refused("must be UTF-8") };
        match parse(&text, default) {
            Ok(value) => {
                self.variables.push((path.to_owned(), name));
                Ok(Some(value))
            }
            Err(why) => refused(why),
        }
    }
}

/// Separates the words of a name in camel case: `maxConns` is `max_Conns`, and `HTTPPort` is `HTTP_Port`.
pub(super) fn split_camel_case(key: &str) -> String {
    let mut name = String::new();
    let mut before = '_';
    let mut rest = key.chars().peekable();
    while let Some(c) = rest.next() {
        let is_last_capital = before.is_uppercase() && rest.peek().is_some_and(|next| next.is_lowercase());
        if c.is_uppercase() && (before.is_lowercase() || before.is_ascii_digit() || is_last_capital) {
            name.push('_');
        }
        name.push(if matches!(c, '.' | '-') { '_' } else { c });
        before = c;
    }
    name
}

/// Converts a string to the type of the default. A null default does not determine a type, so the string is kept; it
/// can be converted to any type later.
pub(super) fn parse(text: &str, default: &Value) -> Result<RawValue, &'static str> {
    let node = Node::from(text);
    let value = match default {
        Value::Bool(_) => bool::deserialize(node).map(Value::from).map_err(|_| "must be true or false")?,
        Value::Int(_) | Value::Uint(_) => {
            let integer = i64::deserialize(node).map(Value::from).or_else(|_| u64::deserialize(node).map(Value::from));
            integer.map_err(|_| "must be an integer")?
        }
        Value::Float(_) => f64::deserialize(node).map(Value::from).map_err(|_| "must be a number")?,
        Value::Text(_) => text.into(),
        Value::Null => {
            let parsed = yaml::read(text)
                .ok()
                .filter(|parsed| parsed.warnings.is_empty() && text.trim_start().starts_with(['[', '{']));
            match parsed.map(|parsed| Box::new(parsed.value)) {
                Some(parsed) => return Ok(RawValue::EnvVariable { text: text.to_owned(), parsed }),
                None => text.into(),
            }
        }
        Value::List(_) | Value::Map(_) => {
            let parsed = yaml::read(text);
            if parsed.as_ref().is_ok_and(|parsed| !parsed.warnings.is_empty()) {
                return Err("would lose a part: it must be one list or map, without tags and repeated keys");
            }
            return match (default, parsed.map(|parsed| parsed.value)) {
                (Value::List(_), Ok(value @ RawValue::List(_))) | (Value::Map(_), Ok(value @ RawValue::Map(_))) => {
                    Ok(value)
                }
                (Value::List(_), _) => Err("must be a list: [a, b]"),
                _ => Err("must be a map: {a: b}"),
            };
        }
    };
    Ok((&value).into())
}

#[cfg(test)]
mod tests;
