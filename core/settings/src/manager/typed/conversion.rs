//! Converts the layers of a configuration to a Rust type. No I/O.
//!
//! The layers are merged without knowing the type, and serde describes a type only by its errors. So after an error
//! that the merge or a variable may have caused, the document is corrected, and the type gets it again.
//! - `aliases`: two layers have different names for one field.
//! - `forms`: where serde buffers values, it does not say whether it wants `80` as a number or as a string.

mod aliases;
mod forms;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::de::DeserializeOwned;

use self::forms::Forms;
use crate::de::{self, Asked, Cause, Mismatch, Visit};
use crate::manager::layers::Stack;
use crate::manager::merge::merge;
use crate::tree::letter_case::resolve_key;
use crate::tree::path::Path;
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Value;

/// How many values the type may get in all attempts together, and the limits of the number of attempts.
const MAX_VALUES: usize = 1_000_000;
const MIN_ATTEMPTS: usize = 32;
const MAX_ATTEMPTS: usize = 5_000;

pub(super) type Attempt<T> = (Result<T, Mismatch>, Visit);

/// One conversion of the layers to a `T`.
pub(super) struct Conversion<T> {
    read: fn(&RawMap) -> Attempt<T>,
    attempts_left: usize,
    /// The layers and their merged document, as corrected so far.
    pub(super) stack: Stack,
    pub(super) merged: RawMap,
    /// The values that the type gets in another form, by their keys.
    forms: BTreeMap<Vec<String>, Forms>,
    pub(super) warnings: Vec<String>,
}

impl<T: DeserializeOwned> Conversion<T> {
    pub(super) fn new(stack: Stack, merged: &RawMap) -> Self {
        let size = merged.entries.values().map(count_values).sum::<usize>() + 1;
        Self {
            read: de::read_traced::<T>,
            attempts_left: (MAX_VALUES / size).clamp(MIN_ATTEMPTS, MAX_ATTEMPTS),
            stack,
            merged: merged.clone(),
            forms: BTreeMap::new(),
            warnings: Vec::new(),
        }
    }
}

impl<T> Conversion<T> {
    /// For a type with defaults, which have the names and the types of its fields. So this corrects only aliases, and
    /// the forms of variables for which the defaults have no value.
    pub(super) fn with_defaults(&mut self) -> Attempt<T> {
        loop {
            let (result, visit) = (self.read)(&self.merged);
            let Err(error) = result else { return (result, visit) };
            if self.join_aliases(&error, &visit) || (self.count_attempt() && self.choose_first_forms(&visit)) {
                continue;
            }
            if self.forms.is_empty() || self.attempts_left == 0 {
                return (Err(error), visit);
            }
            if let Err(refusal) = self.choose_next_form(error, &visit) {
                return (Err(refusal), visit);
            }
        }
    }

    /// For a type without defaults.
    pub(super) fn without_defaults(&mut self) -> Attempt<T> {
        loop {
            let (result, visit) = (self.read)(&self.merged);
            if !self.count_attempt() {
                return (result, visit);
            }
            if self.choose_first_forms(&visit) {
                continue;
            }
            let Err(error) = result else { return (result, visit) };
            if self.drop_stray_variable(&error) || self.respell(&error) {
                continue;
            }
            if let Err(refusal) = self.choose_next_form(error.clone(), &visit)
                && !self.join_aliases(&error, &visit)
            {
                return (Err(refusal), visit);
            }
        }
    }

    fn count_attempt(&mut self) -> bool {
        self.attempts_left = self.attempts_left.saturating_sub(1);
        self.attempts_left > 0
    }

    /// What the type makes of another document. None if there were too many attempts.
    fn try_out(&mut self, document: &RawMap) -> Option<Result<(), Mismatch>> {
        self.count_attempt().then(|| (self.read)(document).0.map(drop))
    }

    fn merge_again(&mut self) {
        self.merged = merge(self.stack.layers.iter().map(Arc::as_ref), &self.stack.names);
        self.forms.clear();
    }

    /// Beside a `flatten`, any variable with the prefix becomes an entry. Removes one that the type denies.
    fn drop_stray_variable(&mut self, error: &Mismatch) -> bool {
        let Cause::UnknownField(name) = error.cause() else { return false };
        let variables = Arc::make_mut(&mut self.stack.layers[self.stack.variables]);
        if !map_in_layer(variables, &error.keys()).is_some_and(|map| remove_nearest(map, name)) {
            return false;
        }
        let path = Path::of(error.keys().iter().chain([name]));
        self.warnings.push(format!("the environment variable for {path:?} is ignored: it matches no field"));
        self.merge_again();
        true
    }

    /// Gives a key the spelling of a missing field. The deserializer does that itself where it knows the fields.
    fn respell(&mut self, error: &Mismatch) -> bool {
        let (Cause::MissingField(name), keys) = (error.cause(), error.keys()) else { return false };
        let Some(map) = self.merged.map_at_mut(&keys).filter(|map| !map.entries.contains_key(name)) else {
            return false;
        };
        let Some(key) = resolve_key(name, &map.entries).map(|(key, _)| key.clone()) else { return false };
        let value = map.entries.remove(&key);
        map.entries.extend(value.map(|value| ((*name).to_owned(), value)));
        true
    }
}

/// The path of the missing field; an empty path if it is unknown. `None` if the error is of another kind.
pub(super) fn missing_field(error: &Mismatch, visit: &Visit) -> Option<Vec<String>> {
    let (Cause::MissingField(name), mut keys) = (error.cause(), error.keys()) else { return None };
    let is_in_list =
        (0..keys.len()).any(|end| visit.at(&keys[..end]).is_some_and(|it| matches!(it.got, Value::List(_))));
    let is_buffered = |entry: &Visit| entry.asked == Asked::Any && !entry.below.is_empty();
    let may_be_deeper =
        visit.at(&keys).is_none_or(|map| !matches!(map.asked, Asked::Struct(..)) && map.below.iter().any(is_buffered));
    keys.push((*name).to_owned());
    Some(if is_in_list || may_be_deeper { Vec::new() } else { keys })
}

/// The map of a layer at `keys` of the merged document, whose spelling may differ.
fn map_in_layer<'a>(layer: &'a mut RawMap, keys: &[String]) -> Option<&'a mut RawMap> {
    keys.iter().try_fold(layer, |map, key| {
        let key = resolve_key(key, &map.entries)?.0.clone();
        map.map_at_mut(&[key])
    })
}

/// Removes the entry `name` of this map, or else of a map below it.
fn remove_nearest(map: &mut RawMap, name: &str) -> bool {
    let key = resolve_key(name, &map.entries).map(|(key, _)| key.clone());
    key.is_some_and(|key| map.entries.remove(&key).is_some())
        || map
            .entries
            .values_mut()
            .any(|value| if let RawValue::Map(map) = value { remove_nearest(map, name) } else { false })
}

fn count_values(value: &RawValue) -> usize {
    match value {
        RawValue::Map(map) => 1 + map.entries.values().map(count_values).sum::<usize>(),
        RawValue::List(items) => 1 + items.iter().map(count_values).sum::<usize>(),
        _ => 1,
    }
}
