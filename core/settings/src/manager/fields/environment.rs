//! Reads values from environment variables named `{PREFIX}_{PATH}`, as in the Go package go-core/etcd.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use super::Field;
use crate::de::{DURATION_ADVICE, DURATION_FIELDS};
use crate::manager::merge::{merge_into, with_key_spelling_of};
use crate::tree::declared_names::Names;
use crate::tree::letter_case::normalize_name;
use crate::tree::raw_value::{RawMap, RawValue};
use common::error::{Error, Result};

/// The values of environment variables, or of command-line flags.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Environment {
    pub(crate) values: RawMap,
    pub(crate) variables: VariableNames,
    /// The names in `variables`.
    names: BTreeSet<String>,
    /// The keys in `values`, by the keys above them and their normalized first name. None if there may be several
    /// spellings, there or below.
    spellings: BTreeMap<(Vec<String>, String), Option<String>>,
}

/// The normalized path of each value, and the name of its variable or flag.
pub(crate) type VariableNames = Vec<(String, String)>;

/// The variable or flag for the value at `keys`, or else for the nearest section around it.
pub(crate) fn variable_at<'a>(variables: &'a VariableNames, keys: &[String]) -> Option<&'a str> {
    let mut paths = (1..=keys.len()).rev().map(|length| normalize_name(&keys[..length].join(".")));
    paths.find_map(|path| variables.iter().rfind(|(other, _)| *other == path)).map(|(_, name)| name.as_str())
}

impl Environment {
    /// Sets the value at a path, as given by the variable or flag `name`.
    pub(crate) fn insert(&mut self, path: &[String], name: &str, value: RawValue) {
        let is_only_spelling = self.record_spelling(path, matches!(value, RawValue::Map(_)));
        let nest = |value, key: &String| RawValue::map([(key.clone(), value)].into());
        if let RawValue::Map(mut map) = path.iter().rev().fold(value, nest) {
            // The search for other spellings looks at all keys, so for each variable it would take quadratic time.
            if !is_only_spelling {
                map = with_key_spelling_of(&map, &self.values, &Names::default().for_variables());
            }
            merge_into(&mut self.values, map);
        }
        self.values.is_from_variables = true;
        if !self.names.insert(name.to_owned()) {
            self.variables.retain(|(_, other)| other != name);
        }
        self.variables.push((normalize_name(&path.join(".")), name.to_owned()));
    }

    /// Returns whether it is certain that no key of `path` exists in another spelling.
    fn record_spelling(&mut self, path: &[String], has_map: bool) -> bool {
        path.iter().enumerate().all(|(depth, key)| {
            let first_name = key.split('.').next().unwrap_or(key);
            let place = (path[..depth].to_vec(), normalize_name(first_name));
            let spelling = self.spellings.entry(place).or_insert_with(|| Some(key.clone()));
            spelling.take_if(|known| known != key || first_name != key || (has_map && depth + 1 == path.len()));
            spelling.is_some()
        })
    }
}

/// Reads the variables of `fields`. That of an entry has precedence over that of its whole map. An empty variable
/// counts as unset.
///
/// `look_up` returns the value of a variable.
///
/// # Errors
/// InvalidArgument when a value does not fit its field. The error contains the variable's name, never its value.
pub(crate) fn read(prefix: &str, fields: &[Field], look_up: &dyn Fn(&str) -> Option<OsString>) -> Result<Environment> {
    let mut found = Environment::default();
    for field in fields {
        let variable = |name: String| look_up(&name).filter(|value| !value.is_empty()).map(|value| (name, value));
        let Some((name, value)) = names_of(prefix, &field.path).into_iter().find_map(variable) else { continue };
        let value = value.to_str().ok_or("must be UTF-8").and_then(|text| field.read(text));
        let has_entry =
            |key: &&str| fields.iter().any(|it| it.path.strip_prefix(&*field.path).is_some_and(|rest| rest == [*key]));
        let value = value.map_err(|why| refusal(&name, why, DURATION_FIELDS.iter().all(has_entry)))?;
        found.insert(&field.path, &name, value);
    }
    Ok(found)
}

/// The error for a variable whose value does not fit its field.
pub(super) fn refusal(name: &str, why: &str, is_plain_duration: bool) -> Error {
    let why = if is_plain_duration { format!("{why}; {DURATION_ADVICE}") } else { why.to_owned() };
    Error::invalid("config.read", &format!("environment variable {name}"), &why)
}

/// The names in `all_names` that start like the variables of this configuration, but belong to none of its `fields`.
pub(crate) fn unknown_variables(
    prefix: &str,
    fields: &[Field],
    all_names: impl Iterator<Item = String>,
) -> Vec<String> {
    let known: BTreeSet<_> = fields.iter().flat_map(|field| names_of(prefix, &field.path)).collect();
    let prefix = variable_prefix(prefix);
    let is_unknown = |name: &String| {
        name.strip_prefix(&prefix).is_some_and(|rest| !is_set_by_kubernetes(rest)) && !known.contains(name)
    };
    all_names.filter(|_| !prefix.is_empty()).filter(is_unknown).collect()
}

/// Whether Kubernetes sets a variable with this name after the prefix, if a service has the name of the configuration.
pub(super) fn is_set_by_kubernetes(name: &str) -> bool {
    name.starts_with("SERVICE_") || name.starts_with("PORT")
}

/// The possible names of the variable for the value at a path, in order of precedence. The fields `max_connections` and
/// `maxConnections` are read from `…_MAX_CONNECTIONS`, or else from `…_MAXCONNECTIONS`, which the Go package uses for
/// its field `MaxConnections`.
pub(crate) fn names_of(prefix: &str, path: &[String]) -> [String; 3] {
    [str::to_owned, split_camel_case, normalize_name].map(|spell| {
        let words: Vec<_> = path.iter().map(|key| spell(key)).collect();
        variable_prefix(prefix) + &words.join("_").replace(['.', '-'], "_").to_uppercase()
    })
}

/// The common prefix of all variable names. A trailing underscore in `prefix` is accepted, as many libraries expect it.
pub(super) fn variable_prefix(prefix: &str) -> String {
    let prefix = prefix.replace('-', "_").to_uppercase();
    if prefix.is_empty() || prefix.ends_with('_') { prefix } else { prefix + "_" }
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

#[cfg(test)]
mod tests;
