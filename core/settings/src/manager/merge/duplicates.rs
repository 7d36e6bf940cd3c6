//! Chooses among the spellings of a value that one layer has twice, such as `maxsize` and `max-size`. No I/O.
//!
//! A write changes the one that the program's path finds: its own spelling, or else the first. So that one is read.

use std::collections::BTreeMap;

use super::MAX_SPELLINGS;
use crate::tree::declared_names::Names;
use crate::tree::key_map::KeyMap;
use crate::tree::letter_case::{lower, normalize_name};
use crate::tree::path::{KeyIndex, Node, Path, value_at};
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value::{Map, Value};

/// A stored value that a program does not get, because it reads another spelling. Both are keys of the document.
pub(in crate::manager) struct Unread {
    pub(in crate::manager) keys: Vec<String>,
    pub(in crate::manager) read_instead: Vec<String>,
}

impl Unread {
    /// Whether `path` has its spelling, and not that of the value that is read.
    pub(in crate::manager) fn is_named_by(&self, path: &str) -> bool {
        let names = lower(&Path::parse(path).flat());
        lower(&self.keys.join(".")) == names && lower(&self.read_instead.join(".")) != names
    }

    /// Refuses to remove it with the one that is read, if it is in what seems to be another program's section: one such
    /// as `webhook` beside `web_hook`, with names that this program does not declare.
    pub(in crate::manager) fn check_removal(&self, document: &RawMap, names: &Names) -> Result<(), String> {
        let [copy, read] = self.values_in(document);
        let words = |keys: &[String]| lower(&keys.join(".")).replace('-', "_") + ".";
        let is_foreign = |section: &[String]| {
            let above: Vec<_> = section.iter().flat_map(|key| key.split('.')).collect();
            let entries = value_at(&document.entries, section).and_then(Node::entries);
            let mut first_names = entries.into_iter().flat_map(|it| it.keys()).filter_map(|key| key.split('.').next());
            !words(&self.read_instead).starts_with(&words(section))
                && first_names.any(|name| !names.is_declared(&above, name))
        };
        if copy == read || !(1..self.keys.len()).any(|length| is_foreign(&self.keys[..length])) {
            return Ok(());
        }
        Err(format!(
            "{} would apply in its place, and may belong to another program: unset that first, or set the value",
            Path::of(&self.keys)
        ))
    }

    fn values_in(&self, document: &RawMap) -> [Option<Value>; 2] {
        [&self.keys, &self.read_instead].map(|keys| value_at(&document.entries, keys).map(RawValue::value))
    }
}

/// Refuses a write that has changed one spelling while the program's type, with the values `fields`, reads another. The
/// merge does not choose where no lower layer has the value.
pub(in crate::manager) fn check_write(
    [before, after]: [&RawMap; 2],
    fields: &Map,
    names: &Names,
) -> Result<(), String> {
    let is_read = |copy: &Unread| {
        let [value, written] = copy.values_in(after);
        let read = Path::of(&copy.keys).find(fields, names).map(|(_, read)| read);
        written != copy.values_in(before)[1] && written != value && read == value.as_ref()
    };
    let Some(copy) = unread(after, fields, names).into_iter().find(is_read) else { return Ok(()) };
    let [read, written] = [copy.keys, copy.read_instead].map(Path::of);
    Err(format!("{written} would change, but {read} is read: unset that first"))
}

/// Corrects `respelled`, in which several values of `document` may have got the same keys.
pub(super) fn choose(respelled: &mut RawMap, document: &RawMap, names: &Names) {
    let (in_respelled, in_document) = (KeyIndex::new(), KeyIndex::new());
    let chosen = |paths: Vec<Vec<&str>>| {
        let (keys, present) = Path::of(paths.last()?.clone()).find_with(&respelled.entries, names, &in_respelled)?;
        let (_, value) = Path::of(&keys).find_with(&document.entries, names, &in_document)?;
        (value != present && value.entries().is_none() && present.entries().is_none()).then(|| (keys, value.clone()))
    };
    for (keys, value) in similar_paths(document).filter_map(chosen).collect::<Vec<_>>() {
        respelled.replace_entry(&keys, Some(value));
    }
}

/// The values of `document` that have lost against another spelling. `fields` is what the program has made of it.
pub(in crate::manager) fn unread<N: Node>(
    document: &RawMap,
    fields: &impl KeyMap<Value = N>,
    names: &Names,
) -> Vec<Unread> {
    let (in_fields, in_document) = (KeyIndex::new(), KeyIndex::new());
    let unread = |keys: Vec<&str>| {
        let (field, _) = Path::of(keys.clone()).find_with(fields, names, &in_fields)?;
        let (read_instead, _) = Path::of(field).find_with(&document.entries, names, &in_document)?;
        (read_instead != keys).then(|| Unread { keys: keys.into_iter().map(str::to_owned).collect(), read_instead })
    };
    similar_paths(document).flat_map(|paths| paths.into_iter().take(MAX_SPELLINGS)).filter_map(unread).collect()
}

/// The keys of the plain values whose paths have the same letters, in groups.
fn similar_paths(document: &RawMap) -> impl Iterator<Item = Vec<Vec<&str>>> {
    let mut by_letters = BTreeMap::new();
    add_paths(&document.entries, &mut Vec::new(), false, &mut by_letters);
    by_letters.into_values().filter(|paths| paths.len() > 1)
}

/// `has_twin`: whether a key on the way to `entries` starts with the same name as another one.
fn add_paths<'a>(
    entries: &'a Entries,
    keys: &mut Vec<&'a str>,
    has_twin: bool,
    by_letters: &mut BTreeMap<String, Vec<Vec<&'a str>>>,
) {
    if !has_twin && entries.is_ordinary() {
        return;
    }
    let start = |key: &str| normalize_name(key.split('.').next().unwrap_or(key));
    let mut counts = BTreeMap::<_, usize>::new();
    if !entries.has_simple_keys() {
        entries.keys().for_each(|key| *counts.entry(start(key)).or_default() += 1);
    }
    for (key, value) in entries {
        let has_twin = has_twin || (!counts.is_empty() && counts[&start(key)] > 1);
        keys.push(key);
        match value.entries() {
            Some(below) => add_paths(below, keys, has_twin, by_letters),
            None if has_twin => by_letters.entry(normalize_name(&keys.join("."))).or_default().push(keys.clone()),
            None => {}
        }
        keys.pop();
    }
}
