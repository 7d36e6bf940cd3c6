//! Lets the order of the layers decide between two names of one field, for a type of another language. No I/O.

use crate::document::{Document, DocumentExt};
use crate::manager::engine::candidate::Candidate;
use crate::manager::merge::merge_into;
use crate::manager::mistakes::origins::merged_with_layers;
use crate::tree::path::value_at;
use crate::tree::raw_value::{RawMap, RawValue};

impl<V> Candidate<V> {
    /// Merges the values that different layers have set under different names of one field. `merged` is the candidate's
    /// document or an earlier result. Each of `fields` has the path of a map in it, and the names of a field there,
    /// first the one that gets the value. None if no field has a name that only lower layers use.
    pub fn with_merged_aliases(&self, merged: &Document, fields: &[(Vec<String>, Vec<String>)]) -> Option<Document> {
        let (_, layers) = merged_with_layers(&self.stack);
        let (mut merged, mut has_changed) = ((*merged.raw()).clone(), false);
        for (path, names) in fields {
            let highest_layer = |name: &String| {
                let keys = [&path[..], std::slice::from_ref(name)].concat();
                layers.iter().rposition(|layer| value_at(&layer.entries, &keys).is_some())
            };
            // A list comes from one layer, so the order of the layers says nothing about its items.
            let is_in_list = (1..path.len()).any(|length| merged.map_at_mut(&path[..length]).is_none());
            let Some(map) = merged.map_at_mut(path).filter(|_| !is_in_list) else { continue };
            let mut ranked: Vec<_> = names.iter().filter_map(|name| Some((highest_layer(name)?, name))).collect();
            // Within one layer, the type's order decides: its first name is merged last.
            ranked.reverse();
            ranked.sort_by_key(|(layer, _)| *layer);
            let Some(&(top, _)) = ranked.last() else { continue };
            let lower = ranked.iter().filter(|(layer, _)| *layer < top).count();
            if lower == 0 {
                continue;
            }
            // The other names of the highest layer stay, so that the caller can warn of them.
            ranked.drain(lower..ranked.len() - 1);
            let values: Vec<_> = ranked.iter().filter_map(|(_, name)| map.entries.remove(name)).collect();
            has_changed |= values.len() > 1;
            map.entries.extend(merged_as(&names[0], values).entries);
        }
        has_changed.then(|| Document::from_raw(merged))
    }
}

/// A map with one entry, of values from the lowest layer to the highest.
fn merged_as(name: &str, values: Vec<RawValue>) -> RawMap {
    let mut field = RawMap::default();
    for value in values {
        merge_into(&mut field, RawMap { entries: [(name.to_owned(), value)].into(), ..RawMap::default() });
    }
    field
}
