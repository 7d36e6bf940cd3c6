//! Changes of a stored document: setting and removing one value by its path, and the patch that a manager gives its
//! base. All other values stay as they were written. No I/O.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::edit::{Edit, OP as WRITE};
use super::tree::flatten::{MAX_DEPTH, leaves_unchecked};
use super::tree::letter_case::{Matching, NameRule, lower};
use super::tree::path::{KeyIndex, Node, Path, Step, index, value_at};
use super::tree::raw_value::{Entries, RawMap, RawValue};
use super::tree::value::Value;
use common::error::{Error, ErrorExt, ErrorKind, Result};
use common::escape::shell_word;
use common::secrets::is_secret_name;

/// What a manager changes in its base. It applies only to the document whose result was validated.
#[derive(Clone, Debug)]
pub enum Patch {
    /// From `update`, with that document.
    Inferred(Arc<Edit>, Arc<RawMap>),
    /// From `set` or `unset`.
    Exact(Box<Replacement>),
}

/// A stored document, and the same with one value set or removed.
#[derive(Clone, Debug)]
pub struct Replacement {
    /// The operation that errors name.
    pub op: &'static str,
    /// In the spelling of the document.
    pub path: Path,
    pub(crate) before: Arc<RawMap>,
    /// That of `before`.
    pub revision: i64,
    /// The document to store.
    pub after: RawMap,
    /// For the history.
    pub message: String,
}

impl Patch {
    /// The name of the operation in errors.
    pub fn op(&self) -> &'static str {
        match self {
            Self::Inferred(..) => WRITE,
            Self::Exact(replacement) => replacement.op,
        }
    }

    /// The stored document that it was made for.
    pub(crate) fn before(&self) -> &Arc<RawMap> {
        match self {
            Self::Inferred(_, before) => before,
            Self::Exact(replacement) => &replacement.before,
        }
    }

    /// Whether the document that it was made for has any values.
    pub(crate) fn expects_values(&self) -> bool {
        match self {
            Self::Inferred(edit, _) => !edit.last_read_document.is_empty(),
            Self::Exact(replacement) => !replacement.before.entries.is_empty(),
        }
    }

    /// Conflict unless it was made for this document.
    pub(crate) fn check_applies_to(&self, stored: &RawMap) -> Result<()> {
        let is_same = std::ptr::eq(&**self.before(), stored) || self.before().has_same_value_and_text(stored);
        if is_same { Ok(()) } else { Err(conflict(self.op())) }
    }

    /// The document to store in place of `stored`.
    ///
    /// # Errors
    /// Conflict if it does not apply to that document. See also [`Edit::changes`].
    pub(crate) fn apply(&self, stored: Option<&RawMap>) -> Result<RawMap> {
        let mut document = stored.cloned().unwrap_or_default();
        self.check_applies_to(&document)?;
        match self {
            Self::Inferred(edit, _) => document.apply(&edit.changes(stored.map(|it| edit.plain_form(it)).as_deref())?),
            Self::Exact(it) => document = it.after.clone(),
        }
        // The change may repair such a value. Only the source can tell.
        Ok(RawMap { partly_read: None, ..document })
    }
}

impl Replacement {
    /// The error if another document is stored by now.
    pub fn conflict(&self) -> Error {
        conflict(self.op)
    }
}

fn conflict(op: &'static str) -> Error {
    Error::new(ErrorKind::Conflict, op).with_detail("the document has changed")
}

/// Refuses a path at which no value can be stored.
pub fn check_path(op: &'static str, text: &str) -> Result<()> {
    let path = Path::parse(text);
    if path.0.iter().any(|step| step.name.trim().is_empty()) {
        return Err(Error::invalid(op, "path", format_args!("{text:?} has an empty part")));
    }
    if path.flat().split('.').nth(MAX_DEPTH).is_some() {
        return Err(Error::invalid(op, "path", "is nested too deeply"));
    }
    Ok(())
}

impl RawMap {
    /// The value at a path, without regard to case.
    pub fn find(&self, path: &str) -> Option<RawValue> {
        Path::get(path, &self.entries, Matching::Case).cloned()
    }

    /// Where a value is or belongs: the keys of the deepest value that exists, and the new steps below it.
    pub(crate) fn place(&self, path: &Path, matching: impl NameRule) -> (Vec<String>, Path) {
        let (mut keys, found, mut new) = path.follow(&self.entries, matching);
        if new.0.is_empty() || new.0.iter().any(|step| step.is_index) {
            return (keys, new);
        }
        // Beside the key `org.app` with a scalar, `org.web` is another key with a dot, also if `org` has a value.
        let continues_key = |keys: &[String], name: &str| {
            let start = lower(name) + ".";
            let is_dotted =
                |(key, value): (&String, &RawValue)| value.entries().is_none() && lower(key).starts_with(&start);
            self.entries_at(keys).is_some_and(|entries| entries.starting_with(&start).any(is_dotted))
        };
        match (found, keys.split_last()) {
            (Some(RawValue::Scalar { .. }), Some((last, above))) if continues_key(above, last) => {
                new = Path::of([format!("{last}.{}", new.flat())]);
                keys.pop();
            }
            _ if continues_key(&keys, &new.0[0].name) => new = Path::of([new.flat()]),
            _ => {}
        }
        (keys, new)
    }

    /// The keys that lead to the first value that is no map with entries.
    pub(crate) fn keys_of_first_value(&self) -> Vec<&str> {
        std::iter::successors(self.entries.iter().next(), |(_, value)| value.entries()?.iter().next())
            .map(|(key, _)| key.as_str())
            .collect()
    }

    fn entries_at(&self, keys: &[String]) -> Option<&Entries> {
        if keys.is_empty() { Some(&self.entries) } else { value_at(&self.entries, keys)?.entries() }
    }

    /// Refuses a new name such as `servers[last]` beside `servers`: it is a mistyped index.
    pub(crate) fn check_brackets(&self, path: &Path, matching: impl NameRule) -> Result<(), String> {
        let (keys, new) = self.place(path, matching);
        let Some((Step { name, .. }, entries)) = new.0.first().zip(self.entries_at(&keys)) else { return Ok(()) };
        match name.split_once('[').and_then(|(list, _)| KeyIndex::new().resolve(list, entries)) {
            Some((list, _)) => Err(format!("{name}: the brackets after {list} must contain an index from 0")),
            None => Ok(()),
        }
    }

    /// Sets the value at a path, and creates the maps that lead to it. The index after the last item of a list adds
    /// one. Returns the value that was there.
    ///
    /// # Errors
    /// Why the path does not fit the document.
    pub fn insert(
        &mut self,
        path: &Path,
        value: RawValue,
        matching: impl NameRule,
    ) -> Result<Option<RawValue>, String> {
        self.check_brackets(path, matching)?;
        let (keys, new) = self.place(path, matching);
        let existing = Path::of(&keys);
        let Some((first, below)) = new.0.split_first() else {
            return Ok(self.value_at_mut(&keys).map(|old| std::mem::replace(old, value)));
        };
        let no_list = || {
            let advice = "set the list as a whole, also to change an item of a lower layer's list";
            Err(format!("{path} has an index where there is no list: {advice}"))
        };
        if below.iter().any(|step| step.is_index) {
            return no_list();
        }
        let value = below.iter().rev().fold(value, |value, step| RawValue::map([(step.name.clone(), value)].into()));
        let name = &first.name;
        match self.value_at_mut(&keys) {
            Some(RawValue::List(items)) if index(name) == Some(items.len()) => {
                items.push(value);
                return Ok(None);
            }
            Some(RawValue::List(items)) => {
                let len = items.len();
                return Err(format!(
                    "{existing} is a list with {len} items: give an index from 0, or {len} to add one"
                ));
            }
            _ if first.is_index => return no_list(),
            Some(null @ RawValue::Scalar { value: Value::Null, .. }) => *null = RawValue::map(Entries::new()),
            Some(RawValue::Map(_)) | None => {}
            Some(other) => {
                let why = format!("{existing} is {}, which would be lost: unset it first", other.kind());
                let is_in_map = self.entries_at(&keys[..keys.len() - 1]).is_some();
                let quoted = shell_word(&Path([&existing.0[..], &new.0].concat()).with_one_name_from(keys.len() - 1));
                return Err(if is_in_map { format!("{why}, or write {quoted} for a name with a dot") } else { why });
            }
        }
        let Some(RawMap { entries, .. }) = self.map_at_mut(&keys) else { return Ok(None) };
        Ok(entries.insert(name.clone(), value))
    }

    /// Removes the value at a path, and returns it. The items after an item move up. A map stays if it becomes empty.
    pub fn remove(&mut self, path: &Path, matching: impl NameRule) -> Option<RawValue> {
        let (keys, _) = path.find(&self.entries, matching)?;
        let (last, above) = keys.split_last()?;
        match self.value_at_mut(above) {
            Some(RawValue::List(items)) => Some(items.remove(index(last)?)),
            Some(RawValue::Map(map)) => map.entries.remove(last),
            _ => self.entries.remove(last),
        }
    }
}

/// Refuses to replace a map or a list if other values would be lost, for a caller who has no type to check the result.
pub fn check_nothing_is_lost(path: &Path, old: &RawValue, new: &RawValue) -> Result<(), String> {
    match (old, new) {
        (RawValue::Map(old), RawValue::Map(new)) => {
            match lost_value(old, new).or_else(|| lost_case_variant(old, new)) {
                Some(lost) => Err(format!("{path}.{lost} would be lost: unset it first, or set single values")),
                None => Ok(()),
            }
        }
        (RawValue::Map(old), _) if !old.entries.is_empty() => {
            let why = format!("{path} is a map, whose values would be lost: unset it first");
            // The keys of a map of secrets may be secrets too.
            if path.0.iter().any(|step| is_secret_name(&step.name)) || path.0.last().is_none_or(|last| last.is_index) {
                return Err(why);
            }
            let first = Path([path.0.clone(), Path::of(old.keys_of_first_value()).0].concat());
            let quoted = shell_word(&first.with_one_name_from(path.0.len() - 1));
            Err(format!("{why}; names with a dot can then be set beside it, as in {quoted}"))
        }
        (RawValue::List(items), _) if !items.is_empty() && new.items().is_none() => {
            Err(format!("{path} is a list, whose items would be lost: give a list, or unset it first"))
        }
        _ => Ok(()),
    }
}

/// The path of a value that `old` has and `new` lacks, or of a list that `new` replaces by something else.
fn lost_value(old: &RawMap, new: &RawMap) -> Option<String> {
    let is_lost = |(path, value): &(String, Value)| match Path::of([path]).find(&new.entries, Matching::Case) {
        Some((_, RawValue::List(_))) => false,
        Some(_) => value.as_list().is_some_and(|items| !items.is_empty()),
        None => true,
    };
    leaves_unchecked(&old.to_plain_map()).into_iter().find(is_lost).map(|(path, _)| path)
}

/// The path of a key that `new` lacks, and that differs only in case from another key of `old`.
fn lost_case_variant(old: &RawMap, new: &RawMap) -> Option<String> {
    let mut counts = BTreeMap::<String, usize>::new();
    old.entries.keys().for_each(|key| *counts.entry(lower(key)).or_default() += 1);
    old.entries.iter().find_map(|(key, value)| match (value, new.entries.get(key)) {
        (RawValue::Map(old), Some(RawValue::Map(new))) => {
            lost_case_variant(old, new).map(|rest| format!("{key}.{rest}"))
        }
        (_, None) if counts[&lower(key)] > 1 => Some(key.clone()),
        _ => None,
    })
}

#[cfg(test)]
mod tests;
