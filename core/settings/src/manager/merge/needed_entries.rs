//! Drops the values of variables and secrets that may fill an entry of a map, but not add it. No I/O.

use std::borrow::Cow;

use crate::tree::declared_names::Names;
use crate::tree::path::{KeyIndex, Node, Path, value_at};
use crate::tree::raw_value::RawMap;
use crate::tree::unread_name::Unread;

/// The layers, without the entries that no layer adds.
pub(crate) fn of_layers<'a>(layers: &[&'a RawMap], names: &Names) -> Vec<Cow<'a, RawMap>> {
    let adding: Vec<_> = layers.iter().map(|layer| only_in(layer, &[], names)).collect();
    let adding: Vec<_> = adding.iter().map(AsRef::as_ref).collect();
    layers.iter().map(|layer| only_in(layer, &adding, names)).collect()
}

/// The layer, without the entries that it needs and none of `others` has.
pub(crate) fn only_in<'a>(layer: &'a RawMap, others: &[&RawMap], names: &Names) -> Cow<'a, RawMap> {
    let (mut layer, notes) = (Cow::Borrowed(layer), layer.unread_names());
    let (names, index) = (&names.for_variables(), &KeyIndex::new());
    for note in notes {
        let Unread::UnlessEntryExists(keys) = &note.why else { continue };
        let path = Path::of(keys);
        if others.iter().any(|other| path.find_with(&other.entries, names, index).is_some()) {
            continue;
        }
        let Some((keys, _)) = path.find(&layer.entries, names) else { continue };
        // An empty map around it would switch an optional section on.
        let is_only_entry = |length: &usize| {
            value_at(&layer.entries, &keys[..*length]).and_then(Node::entries).is_some_and(|map| map.len() == 1)
        };
        let length = (1..keys.len()).rev().take_while(is_only_entry).last().unwrap_or(keys.len());
        layer.to_mut().replace_entry(&keys[..length], None);
    }
    layer
}
