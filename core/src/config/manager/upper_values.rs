//! Keeps the secrets of the layers above the base out of a write, also where they look like a change by the program.
//! No I/O.

use std::collections::VecDeque;

use super::flags::is_secret_name;
use super::shared_state::WRITE;
use crate::config::change::{Change, difference, set};
use crate::config::edit::find;
use crate::config::letter_case::fold;
use crate::config::value::{Map, Value};
use crate::error::{Error, ErrorKind, Result};

/// How many former values are remembered.
const MAX_FORMER_VALUES: usize = 256;

/// The strings and lists that the program had from an overlay before the overlay changed. A configuration that the
/// program got earlier still contains them.
#[derive(Default)]
pub(super) struct FormerValues(VecDeque<(Vec<String>, Value)>);

impl FormerValues {
    /// Records that the configuration `new` replaces `old`, which had the values `foreign` from other layers.
    pub(super) fn record(&mut self, foreign: &Map, old: &Map, new: &Map) {
        for (path, value) in leaves(old) {
            let may_be_secret = !strings(value, "").is_empty();
            if may_be_secret && find(foreign, &path).is_some() && find(new, &path).map(|(_, now)| now) != Some(value) {
                let former = (path, value.clone());
                self.0.retain(|other| *other != former);
                self.0.push_back(former);
            }
        }
        self.0.drain(..self.0.len().saturating_sub(MAX_FORMER_VALUES));
    }

    /// Replaces the former values in `wanted` by the current ones, so that they are not stored. Returns their paths.
    ///
    /// # Errors
    /// Conflict if no higher layer sets such a value any more. The program may then want to store it, so it is forgotten.
    pub(super) fn remove_from(&mut self, wanted: &mut Map, current: &Map, upper: &Map) -> Result<Vec<String>> {
        let (mut replaced, mut conflict) = (Vec::new(), None);
        self.0.retain(|(path, former)| {
            let now = find(current, path).map(|(_, now)| now);
            let Some((place, _)) = find(wanted, path).filter(|(_, value)| *value == former && now != Some(former))
            else {
                return true;
            };
            let is_hidden = find(upper, path).is_some();
            if is_hidden {
                set(wanted, &place, now);
                replaced.push(place.join("."));
            } else {
                conflict = Some(place.join("."));
            }
            is_hidden
        });
        let Some(path) = conflict else { return Ok(replaced) };
        let why = format!("{path:?} has the value that an overlay no longer sets: get the configuration again");
        Err(Error::new(ErrorKind::Conflict, WRITE).with_detail(why))
    }
}

/// Refuses a write that stores a secret of `upper` under the same key elsewhere, as a copy of its section does, or as
/// the start of a longer URL. `stored` is the document of the base.
pub(super) fn check_copied_secrets(wanted: &Map, current: &Map, upper: &Map, stored: &Map) -> Result<()> {
    let has_password = |string: &str| string.split_once('@').is_some_and(|(user, _)| user.contains("://"));
    let stored = all_strings(stored);
    let mut secrets = all_strings(upper);
    secrets.retain(|(key, secret)| {
        (is_secret_name(key) || has_password(secret)) && !stored.iter().any(|(_, stored)| stored == secret)
    });
    if secrets.is_empty() {
        return Ok(());
    }
    for Change { path, value } in difference(current, wanted) {
        let (Some(value), Some(key)) = (&value, path.last()) else { continue };
        for (key, string) in strings(value, key) {
            if secrets.iter().any(|(name, secret)| *name == key && is_or_extends(string, secret)) {
                let why = format!(
                    "{:?} would store the {key} from an override, a flag, the environment or an overlay, which is never \
                    stored: give it another value, or load and save the source itself",
                    path.join(".")
                );
                return Err(Error::invalid(WRITE, "document", why));
            }
        }
    }
    Ok(())
}

/// Whether `string` is the secret, or a URL that starts with it.
fn is_or_extends(string: &str, secret: &str) -> bool {
    string.strip_prefix(secret).is_some_and(|rest| rest.is_empty() || secret.contains("://"))
}

fn leaves(map: &Map) -> Vec<(Vec<String>, &Value)> {
    let mut found = Vec::new();
    for (key, value) in map {
        let below = value.as_map().map_or_else(|| vec![(Vec::new(), value)], leaves);
        found.extend(below.into_iter().map(|(path, value)| ([vec![key.clone()], path].concat(), value)));
    }
    found
}

fn all_strings(map: &Map) -> Vec<(String, &str)> {
    map.iter().flat_map(|(key, value)| strings(value, key)).collect()
}

/// The strings at any depth of a value that are not empty, each with its normalized key.
fn strings<'a>(value: &'a Value, key: &str) -> Vec<(String, &'a str)> {
    match value {
        Value::Map(map) => all_strings(map),
        Value::List(items) => items.iter().flat_map(|item| strings(item, key)).collect(),
        Value::Text(string) if !string.is_empty() => vec![(fold(key), string)],
        _ => Vec::new(),
    }
}
