//! Names the place of each change in a list. The lines of a difference do not show it: an item has no key, and the
//! strings that would identify it are masked.

use std::collections::BTreeSet;

use gocore_etcd_core::Document;
use settings::document::DocumentExt;
use settings::tree::path::key_in_path;
use settings::tree::raw_value::{RawMap, RawValue};

use super::value::{format_inline, pair_items};

/// A longer key is shortened, because each line repeats it.
const MAX_KEY_CHARS: usize = 200;

/// One line for each change, such as `# routes[2].public: false -> true`. The old and the new document say what has
/// changed, but keys and values are only taken from `shown`, their masked forms.
pub(super) fn describe(documents: [&Document; 2], shown: [&Document; 2]) -> String {
    let ([old, new], [old_shown, new_shown]) = (documents.map(Document::raw), shown.map(Document::raw));
    let mut lines = Lines::default();
    lines.add_maps("", false, [(&old, &old_shown), (&new, &new_shown)]);
    lines.0
}

/// A value of one document, and its masked form.
type Side<'a, T> = (&'a T, &'a T);

#[derive(Default)]
struct Lines(String);

impl Lines {
    fn add(&mut self, path: &str, is_in_list: bool, sides: [Option<Side<'_, RawValue>>; 2]) {
        use RawValue::{List, Map};
        let change = match sides {
            [Some((Map(old), Map(old_shown))), Some((Map(new), Map(new_shown)))] => {
                return self.add_maps(&format!("{path}."), is_in_list, [(old, old_shown), (new, new_shown)]);
            }
            [Some((List(old), List(old_shown))), Some((List(new), List(new_shown)))] => {
                return self.add_lists(path, [(old, old_shown), (new, new_shown)]);
            }
            _ if !is_in_list => return,
            [Some((old, _)), Some((new, _))] if format_inline(old) == format_inline(new) => return,
            [Some((_, old)), Some((_, new))] => format!("{} -> {}", summary(old), summary(new)),
            [Some(_), None] => "removed".to_owned(),
            [None, _] => "added".to_owned(),
        };
        self.0 += &format!("# {path}: {change}\n");
    }

    fn add_maps(&mut self, prefix: &str, is_in_list: bool, maps: [Side<'_, RawMap>; 2]) {
        if maps[0].0.entries == maps[1].0.entries {
            return;
        }
        for key in maps.iter().flat_map(|(_, shown)| shown.entries.keys()).collect::<BTreeSet<_>>() {
            let name = match key.char_indices().nth(MAX_KEY_CHARS) {
                Some((end, _)) => key_in_path(&key[..end]) + "…",
                None => key_in_path(key),
            };
            let sides = maps.map(|(map, shown)| map.entries.get(key).zip(shown.entries.get(key)));
            self.add(&format!("{prefix}{name}"), is_in_list, sides);
        }
    }

    /// An item has its new index, unless it is removed.
    fn add_lists(&mut self, path: &str, lists: [Side<'_, [RawValue]>; 2]) {
        for indexes in closest_pairs(lists.map(|(items, _)| items)) {
            let side = |side: usize| lists[side].0.get(indexes[side]?).zip(lists[side].1.get(indexes[side]?));
            self.add(&format!("{path}[{}]", indexes[1].or(indexes[0]).unwrap_or_default()), true, [side(0), side(1)]);
        }
    }
}

/// Pairs by position if fewer items differ then. Otherwise an item that becomes equal to its neighbour seems to move.
fn closest_pairs(lists: [&[RawValue]; 2]) -> Vec<[Option<usize>; 2]> {
    let [old, new] = lists.map(|list| list.iter().map(format_inline).collect::<Vec<_>>());
    let differs = |pair: &&[Option<usize>; 2]| pair[0].map(|at| &old[at]) != pair[1].map(|at| &new[at]);
    let by_position = (0..old.len().max(new.len())).map(|at| lists.map(|list| (at < list.len()).then_some(at)));
    std::cmp::min_by_key(pair_items(lists), by_position.collect(), |pairs| pairs.iter().filter(differs).count())
}

fn summary(value: &RawValue) -> String {
    if let RawValue::Scalar { .. } = value { format_inline(value) } else { value.kind().to_string() }
}
