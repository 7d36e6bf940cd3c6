//! Compares the documents that a watch has found.

use std::fmt;
use std::sync::Arc;

use super::source::changed_paths;
use super::tree::flatten::leaves_unchecked;
use super::tree::path::Node;
use super::tree::raw_value::{Entries, RawMap};
use super::tree::value::Map;

/// The values of a document. They also differ if a number or boolean is written in another way.
#[derive(Clone, Default)]
pub struct Watched(pub Arc<RawMap>);

impl Watched {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.entries.is_empty()
    }

    /// What [`ConfigChange::changed`](super::ConfigChange::changed) contains if this document follows `before`.
    pub fn changed_since(&self, before: &Self) -> Vec<String> {
        let [before, after] = differing([&before.0.entries, &self.0.entries]);
        changed_paths(&leaves_unchecked(&before), &leaves_unchecked(&after))
    }
}

impl PartialEq for Watched {
    fn eq(&self, other: &Self) -> bool {
        let [own, other] = differing([&self.0.entries, &other.0.entries]);
        own == other
    }
}

/// Shows no values, which may be secrets.
impl fmt::Debug for Watched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// The comparison forms of two maps, without the parts that are surely the same in both.
fn differing(maps: [&Entries; 2]) -> [Map; 2] {
    let mut parts = [Map::new(), Map::new()];
    if maps[0] == maps[1] {
        return parts;
    }
    // Otherwise the values of two keys may have one path, so that an unchanged one hides a changed one.
    let may_skip = maps.iter().all(|map| map.has_simple_keys());
    for key in maps[0].keys().chain(maps[1].keys().filter(|key| !maps[0].contains_key(key))) {
        let values = maps.map(|map| map.get(key));
        let below = values.map(|value| value?.entries().filter(|entries| !entries.is_empty()));
        let forms = match below {
            [Some(one), Some(other)] if may_skip => {
                differing([one, other]).map(|it| (!it.is_empty()).then(|| it.into()))
            }
            _ if may_skip && values[0] == values[1] => continue,
            _ => values.map(|value| Some(value?.comparison_form())),
        };
        for (part, form) in parts.iter_mut().zip(forms) {
            part.extend(form.map(|form| (key.clone(), form)));
        }
    }
    parts
}

#[cfg(test)]
mod tests;
