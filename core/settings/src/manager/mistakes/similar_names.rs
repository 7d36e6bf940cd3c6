//! Finds names of different layers that were probably meant to be one, such as `new-checkout` and `new_checkout`. No
//! I/O.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use crate::manager::layers::Stack;
use crate::manager::merge::{MAX_SPELLINGS, with_key_spelling_of};
use crate::tree::letter_case::{Matching, normalize_name};
use crate::tree::path::{Node, Path, value_at};
use crate::tree::raw_value::{Entries, RawMap};

pub(super) const MAX_WARNINGS: usize = 100;

/// The warnings about `merged`, whose layers `stack` returns. A layer that has both names means two entries.
pub(crate) fn warnings(merged: &RawMap, stack: impl FnOnce() -> Stack) -> Vec<String> {
    let layers = LazyCell::new(|| {
        let Stack { layers, names, .. } = stack();
        layers.iter().map(|layer| with_key_spelling_of(layer, merged, &names)).collect::<Vec<_>>()
    });
    let mut warnings = Vec::new();
    for_each_pair(&merged.entries, &mut Vec::new(), &mut |paths| {
        let has_layer_with = |wanted| {
            layers.iter().any(|layer| paths.each_ref().map(|keys| value_at(&layer.entries, keys).is_some()) == wanted)
        };
        if warnings.len() < MAX_WARNINGS
            && [[true, false], [false, true]].into_iter().all(has_layer_with)
            && !has_layer_with([true, true])
        {
            let [one, other] = paths.map(|keys| Path::without_secrets(&keys));
            warnings.push(format!(
                "{one:?} and {other:?} come from different layers and stay two entries: spell them alike if one should \
                 override the other"
            ));
        }
    });
    warnings
}

/// The paths that a layer has in one spelling, while those below it have only the other. `layers` returns the merged
/// lower layers and that layer, both spelled as `merged` is.
pub(crate) fn misspelled_paths(merged: &RawMap, layers: impl FnOnce() -> [RawMap; 2]) -> Vec<Vec<String>> {
    let layers = LazyCell::new(layers);
    let mut found = Vec::new();
    for_each_pair(&merged.entries, &mut Vec::new(), &mut |paths| {
        let [in_lower, in_layer] =
            layers.each_ref().map(|layer| paths.each_ref().map(|keys| value_at(&layer.entries, keys).is_some()));
        let own = (0..2).find(|&at| in_layer[at] && !in_layer[1 - at] && in_lower[1 - at] && !in_lower[at]);
        found.extend(own.map(|at| paths[at].iter().map(|key| (*key).to_owned()).collect()));
    });
    found
}

/// Calls `found` with the paths of two entries of one map that differ in `_` and `-`, but not in letters or numbers.
fn for_each_pair<'a>(entries: &'a Entries, keys: &mut Vec<&'a str>, found: &mut impl FnMut([Vec<&'a str>; 2])) {
    if entries.is_ordinary() {
        return;
    }
    let mut spellings = BTreeMap::<_, Vec<&str>>::new();
    for (key, value) in entries {
        if !entries.has_simple_keys() {
            let numbers: Vec<_> =
                key.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
            let similar = spellings.entry((normalize_name(key), numbers)).or_default();
            for other in similar.iter().take(MAX_SPELLINGS).filter(|other| !Matching::Case.same(key, other)) {
                found([*other, key].map(|name| [&keys[..], &[name]].concat()));
            }
            similar.push(key);
        }
        if let Some(below) = value.entries() {
            keys.push(key);
            for_each_pair(below, keys, found);
            keys.pop();
        }
    }
}
