//! What a manager remembers of the maps that its `set` has created on the way to a value. No I/O.

use std::collections::BTreeMap;

use crate::created_map::CreatedMap;
use crate::manager::setup::Settings;
use crate::patch::Replacement;
use crate::tree::letter_case::Matching;
use crate::tree::path::{Path, value_at};
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::{Map, Value};

/// By their keys, each with its content after the manager's last `set` or `unset`. Whoever has changed that content may
/// have written the map on purpose.
#[derive(Default)]
pub(crate) struct CreatedMaps(BTreeMap<Vec<String>, (CreatedMap, Value)>);

impl CreatedMaps {
    pub(crate) fn get(&self, keys: &[String], stored: &RawMap) -> Option<CreatedMap> {
        let (map, content) = self.0.get(keys)?;
        (content_at(stored, keys)? == *content).then(|| map.clone())
    }

    /// Notes a `set` or `unset`, which has stored `saved` at `revision`.
    pub(crate) fn record(&mut self, Replacement { path, before, .. }: &Replacement, saved: &RawMap, revision: i64) {
        let set = path.find(&saved.entries, Matching::Case).map(|(keys, _)| keys);
        self.0.retain(|keys, (_, content)| {
            let is_set_as_a_whole = set.as_ref().is_some_and(|set| keys.starts_with(set));
            let is_known = !is_set_as_a_whole && content_at(before, keys).as_ref() == Some(content);
            content_at(saved, keys).filter(|_| is_known).map(|now| *content = now).is_some()
        });
        let set = set.unwrap_or_default();
        let created = |keys: &[String]| {
            let map = CreatedMap::since(before, saved, keys, revision)?;
            Some((keys.to_vec(), (map, content_at(saved, keys)?)))
        };
        self.0.extend((1..set.len()).map(|length| &set[..length]).filter_map(created));
    }
}

/// None if there is no map.
fn content_at(document: &RawMap, keys: &[String]) -> Option<Value> {
    value_at(&document.entries, keys).filter(|value| matches!(value, RawValue::Map(_))).map(RawValue::value)
}

/// Logs it if an `unset` has switched a section off. `active` is the program's configuration after it.
pub(crate) fn warn_of_removed_section(settings: &Settings, change: &Replacement, active: &Map) {
    let Some(keys) = &change.removed_map else { return };
    let names: Vec<_> = keys.iter().map(String::as_str).collect();
    let Some((name, above)) = names.split_last() else { return };
    let path = Path::of(keys);
    let is_section = above.is_empty() || settings.names.is_declared(above, name);
    if is_section && path.find(active, &settings.names).is_none_or(|(_, value)| value.is_null()) {
        let why = "`set` had created it, and its last value is removed; to keep it on, set it to {}";
        log!(WARN, name = settings.name, "the section {path:?} is off again: {why}");
    }
}
