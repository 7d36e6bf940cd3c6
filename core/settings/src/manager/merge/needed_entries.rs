//! Drops the values of variables and secrets that depend on the other layers: one that may fill an entry of a map but
//! not add it, and a file whose path its setting has.

use std::borrow::Cow;

use crate::tree::declared_names::Names;
use crate::tree::path::{KeyIndex, Node, Path, value_at};
use crate::tree::raw_value::RawMap;
use crate::tree::unread_name::Unread;

/// The layers, without those values.
pub(crate) fn of_layers<'a>(layers: &[&'a RawMap], names: &Names) -> Vec<Cow<'a, RawMap>> {
    let adding: Vec<_> = layers.iter().map(|layer| only_in(layer, &[], names)).collect();
    let adding: Vec<_> = adding.iter().map(AsRef::as_ref).collect();
    layers.iter().map(|layer| only_in(layer, &adding, names)).collect()
}

/// The layer, without the values that do not apply beside `others`.
pub(crate) fn only_in<'a>(layer: &'a RawMap, others: &[&RawMap], names: &Names) -> Cow<'a, RawMap> {
    let (mut layer, notes) = (Cow::Borrowed(layer), layer.unread_names());
    let (names, index) = (&names.for_variables(), &KeyIndex::new());
    for note in notes {
        let (Unread::UnlessEntryExists(keys) | Unread::IfOpenedByProgram { keys, .. }) = &note.why else { continue };
        let path = Path::of(keys);
        let mut values = others.iter().filter_map(|other| Some(path.find_with(&other.entries, names, index)?.1));
        let applies = match &note.why {
            Unread::IfOpenedByProgram { path: file, .. } => !values.any(|value| is_path_of(value.as_str(), file)),
            _ => values.next().is_some(),
        };
        if applies {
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

/// Whether the string of a setting is a path of this file. Only one with the file's name costs I/O.
pub(crate) fn is_path_of(setting: Option<&str>, file: &std::path::Path) -> bool {
    let path = setting.map(std::path::Path::new).filter(|path| path.file_name() == file.file_name());
    // `/var/run` is a link to `/run`. The file itself is a link too, whose target a rotation changes.
    let folder = |path: &std::path::Path| std::path::absolute(path).ok()?.parent()?.canonicalize().ok();
    path.is_some_and(|path| path == file || folder(path).is_some_and(|found| Some(found) == folder(file)))
}
