//! Finds values that a map of a higher layer has replaced, probably by mistake. No I/O.
//!
//! Such a map comes from a name with a dot that was set without quotes, such as `sqlalchemy.pool` beside `sqlalchemy`,
//! or from the path of a list's item, such as `servers.1.port`. If etcd's keys have formed it, nobody may have meant a
//! map, so it is refused. In a file, somebody has written it.

use super::similar_names::MAX_WARNINGS;
use crate::manager::merge::dotted_under;
use crate::tree::declared_names::Names;
use crate::tree::path::{Path, index};
use crate::tree::raw_value::{RawMap, RawValue, Replaced};
use crate::tree::value_kind::ValueKind;
use common::escape::shell_word;

/// Why `merged` is refused, if a map from etcd has replaced a value.
pub(crate) fn refusal(merged: &RawMap, names: &Names) -> Option<String> {
    let mut refusal = None;
    for_each_replacement(merged, &mut Vec::new(), &mut |it| {
        if refusal.is_none() && it.is_refused(names) {
            refusal = Some(format!("{}: {}", Path::without_secrets(it.keys), it.describe()));
        }
    });
    refusal
}

/// The warnings about `merged`. If the program has accepted it, its fields do take their maps.
pub(crate) fn warnings(merged: &RawMap, names: &Names, is_accepted: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    for_each_replacement(merged, &mut Vec::new(), &mut |it| {
        let is_suspect = || match it.replaced.kind {
            ValueKind::String => !is_declared(it.keys, it.map, names),
            ValueKind::List => has_only_indexes(it.map) && !(is_accepted && is_declared(it.keys, it.map, names)),
            _ => false,
        };
        if warnings.len() < MAX_WARNINGS && is_suspect() && !it.is_refused(names) {
            warnings.push(it.describe());
        }
    });
    warnings
}

/// A map that has taken the place of a lower layer's value.
struct Replacement<'a> {
    keys: &'a [&'a str],
    map: &'a RawMap,
    replaced: Replaced,
    /// The map that contains it.
    parent: &'a RawMap,
}

fn for_each_replacement<'a>(parent: &'a RawMap, keys: &mut Vec<&'a str>, found: &mut impl FnMut(Replacement<'_>)) {
    if parent.entries.is_ordinary() {
        return;
    }
    for (key, value) in &parent.entries {
        if let RawValue::Map(map) = value
            && !map.is_overridden_by_null
        {
            keys.push(key);
            if let Some(replaced) = map.replaces {
                found(Replacement { keys, map, replaced, parent });
            }
            for_each_replacement(map, keys, found);
            keys.pop();
        }
    }
}

impl Replacement<'_> {
    /// A value that only other programs read does not stop this one.
    fn is_refused(&self, names: &Names) -> bool {
        self.replaced.has_flat_keys && !is_declared(self.keys, self.map, names) && !names.is_unused(&steps(self.keys))
    }

    fn describe(&self) -> String {
        if self.replaced.kind == ValueKind::List && has_only_indexes(self.map) {
            return describe_list(self.keys);
        }
        let longer_names = |key: &&str| dotted_under(&self.parent.entries, (*key).to_owned()).next().is_some();
        describe_value(self.keys, self.map, self.replaced.kind, self.keys.last().is_some_and(longer_names))
    }
}

/// For the type, a name with dots is one step.
fn steps<'a>(keys: &[&'a str]) -> Vec<&'a str> {
    keys.iter().filter_map(|key| key.split('.').next()).collect()
}

/// Whether the map is a field or has one. Its type then decides, and may take a string or a map, as an enum does.
fn is_declared(keys: &[&str], map: &RawMap, names: &Names) -> bool {
    let keys = steps(keys);
    keys.split_last().is_some_and(|(name, above)| names.is_field(above, name))
        || map.entries.keys().any(|name| names.is_field(&keys, name))
}

fn has_only_indexes(map: &RawMap) -> bool {
    !map.entries.is_empty() && map.entries.keys().all(|key| index(key).is_some())
}

fn describe_list(keys: &[&str]) -> String {
    format!(
        "a map of a higher layer, with numbers as its keys, replaces the whole list at {:?}; to change an item, unset \
         that map, and set the list as a whole",
        Path::without_secrets(keys)
    )
}

fn describe_value(keys: &[&str], map: &RawMap, kind: ValueKind, has_longer_names: bool) -> String {
    let value_keys = [keys, &map.keys_of_first_value()].concat();
    let value = Path::of(value_keys.iter().copied());
    let kind = kind.to_string().replacen("a ", "the ", 1);
    let replaced = format!("a map of a higher layer replaces {kind} at {:?}", Path::without_secrets(keys));
    if Path::without_secrets(&value_keys) != value {
        return format!("{replaced}; if a name with a dot was meant, unset the map, and write the name in quotes");
    }
    // While the nested value is stored, a path with quotes finds that one too.
    // Beside longer names, the stored map may also have their values, and is ignored once it is empty.
    let unset = Path::of(if has_longer_names { &value_keys[..] } else { keys }.iter().copied());
    let unset = format!("`config unset` the path {}", shell_word(&unset.to_string()));
    match map.entries.is_empty() {
        true => format!("{replaced}; it is empty, so {unset}"),
        false => format!(
            "{replaced}; if a name with a dot was meant, {unset}, and then `config set` {} (likewise any other \
             value of that map; in a file, write the name as one key)",
            shell_word(&value.with_one_name_from(keys.len() - 1))
        ),
    }
}
