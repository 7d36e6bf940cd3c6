//! Keeps the secrets of other layers than the base out of a write, also where they look like a change by the program.
//! No I/O.

use std::collections::{BTreeSet, VecDeque};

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
pub(super) struct FormerValues(VecDeque<FormerValue>);

struct FormerValue {
    path: Vec<String>,
    value: Value,
    /// Whether a write has returned Conflict because of it.
    is_reported: bool,
}

impl FormerValues {
    /// Records that the configuration `new` replaces `old`, which had the values `foreign` from other layers.
    pub(super) fn record(&mut self, foreign: &Map, old: &Map, new: &Map) {
        for (path, value) in leaves(old) {
            let has_strings = !strings(&path, value).is_empty();
            if has_strings && find(foreign, &path).is_some() && find(new, &path).map(|(_, now)| now) != Some(value) {
                self.0.retain(|other| other.path != path || other.value != *value);
                self.0.push_back(FormerValue { path, value: value.clone(), is_reported: false });
            }
        }
        self.0.drain(..self.0.len().saturating_sub(MAX_FORMER_VALUES));
    }

    /// Replaces the former values in `wanted` by the current ones, so that they are not stored. Returns their paths.
    ///
    /// # Errors
    /// Conflict if no higher layer sets such a value any more. Only once, because the program may want to store it.
    pub(super) fn remove_from(&mut self, wanted: &mut Map, current: &Map, upper: &Map) -> Result<Vec<String>> {
        let (mut replaced, mut conflict) = (Vec::new(), None);
        for FormerValue { path, value: former, is_reported } in &mut self.0 {
            let now = find(current, path).map(|(_, now)| now);
            let found = find(wanted, path).filter(|(_, value)| *value == former && now != Some(former));
            let Some((place, _)) = found else { continue };
            if find(upper, path).is_some() {
                set(wanted, &place, now);
                replaced.push(place.join("."));
            } else if !std::mem::replace(is_reported, true) {
                conflict = Some(place.join("."));
            }
        }
        let Some(path) = conflict else { return Ok(replaced) };
        let why = format!("{path:?} has the value that an overlay no longer sets: get the configuration again");
        Err(Error::new(ErrorKind::Conflict, WRITE).with_detail(why))
    }

    /// Refuses a write that stores a secret under its own key, as a copy of its section does. The secrets are those among
    /// the former values and in `foreign`, except those that the base has `stored` already.
    pub(super) fn check_secrets(&self, wanted: &Map, current: &Map, foreign: [&Map; 2], stored: &Map) -> Result<()> {
        let [upper, _unsaved_defaults] = foreign;
        // The program may have converted a number to a string.
        let converted = leaves(current).into_iter().filter(|(path, _)| find(upper, path).is_some());
        let former = self.0.iter().map(|former| (former.path.clone(), &former.value));
        let values = foreign.into_iter().flat_map(leaves).chain(converted).chain(former);
        let mut secrets: Vec<_> =
            values.flat_map(|(path, value)| strings(&path, value)).filter(KeyedString::is_secret).collect();
        if secrets.is_empty() {
            return Ok(());
        }
        let stored: BTreeSet<_> = all_strings(&[], stored).into_iter().map(|stored| stored.string).collect();
        secrets.retain(|secret| !stored.contains(secret.string));
        for Change { path, value } in difference(current, wanted) {
            let written = value.as_ref().map(|value| strings(&path, value)).unwrap_or_default();
            if let Some(KeyedString { key, .. }) =
                written.iter().find(|it| secrets.iter().any(|secret| it.repeats(secret)))
            {
                let why = format!(
                    "{:?} would store the {key} from an override, a flag, the environment, an overlay or a secret \
                    default, which is never stored: give it another value, or load and save the source itself",
                    path.join(".")
                );
                return Err(Error::invalid(WRITE, "document", why));
            }
        }
        Ok(())
    }
}

/// A string that is not empty, with its normalized key and that of its map.
struct KeyedString<'a> {
    parent: String,
    key: String,
    string: &'a str,
}

impl KeyedString<'_> {
    fn is_secret(&self) -> bool {
        // `secrets` and `api_keys` contain only secrets, but `auth` also has a host or a method.
        let is_among_secrets = is_secret_name(&self.parent) && self.parent.ends_with('s');
        let has_user = self.string.split_once('@').is_some_and(|(user, _)| user.contains(':'));
        let has_password = ["password=", "pwd="].iter().any(|name| self.string.to_ascii_lowercase().contains(name));
        is_secret_name(&self.key) || is_among_secrets || has_user || has_password
    }

    /// Whether this is the secret under the same key, or a URL that starts with it.
    fn repeats(&self, secret: &Self) -> bool {
        let rest = self.string.strip_prefix(secret.string).filter(|_| self.key == secret.key);
        rest.is_some_and(|rest| rest.is_empty() || secret.string.contains("://"))
    }
}

fn leaves(map: &Map) -> Vec<(Vec<String>, &Value)> {
    let mut found = Vec::new();
    for (key, value) in map {
        let below = value.as_map().map_or_else(|| vec![(Vec::new(), value)], leaves);
        found.extend(below.into_iter().map(|(path, value)| ([vec![key.clone()], path].concat(), value)));
    }
    found
}

fn all_strings<'a>(path: &[String], map: &'a Map) -> Vec<KeyedString<'a>> {
    leaves(map).into_iter().flat_map(|(below, value)| strings(&[path, &below].concat(), value)).collect()
}

/// The strings at any depth of the value at `path`.
fn strings<'a>(path: &[String], value: &'a Value) -> Vec<KeyedString<'a>> {
    let key = |up: usize| path.iter().nth_back(up).map(|key| fold(key)).unwrap_or_default();
    match value {
        Value::Map(map) => all_strings(path, map),
        Value::List(items) => items.iter().flat_map(|item| strings(path, item)).collect(),
        Value::Text(string) if !string.is_empty() => vec![KeyedString { parent: key(1), key: key(0), string }],
        _ => Vec::new(),
    }
}
