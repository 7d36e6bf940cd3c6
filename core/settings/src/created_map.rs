//! A map that `set` has created on the way to a value, and that `unset` of its last value takes back. No I/O.
//!
//! A document does not show whether `tls: {port: 1}` is there for its value, or to switch TLS on. So `unset` removes an
//! emptied map only if a manager remembers that it comes from a `set`, or if the history shows that.

use super::tree::letter_case::Matching;
use super::tree::path::{Node, Path, value_at};
use super::tree::raw_value::{RawMap, RawValue};
use super::tree::value_kind::ValueKind;

/// A map that is known to come from a `set` below it.
#[derive(Clone, Debug)]
pub struct CreatedMap {
    keys: Vec<String>,
    /// The null that was in its place.
    replaced: Option<RawValue>,
    /// A revision at which nobody had written it on purpose. 0 if the source has no revisions.
    pub revision: i64,
}

impl CreatedMap {
    /// The map of `document` at `keys`, unless `former` has it too. Only `set`s beside or below it lie between the two.
    pub fn since(former: &RawMap, document: &RawMap, keys: &[String], revision: i64) -> Option<Self> {
        let in_former = |keys: &[String]| Path::of(keys).find(&former.entries, Matching::Case).map(|(_, value)| value);
        let replaced = in_former(keys);
        // The first `set` in a list stores the default's items, with their maps.
        let is_copied = list_around(document, keys).is_some_and(|list| in_former(list).and_then(Node::items).is_none());
        let is_new = !is_copied && replaced.is_none_or(|value| value.kind() == ValueKind::Null);
        is_new.then(|| Self { keys: keys.to_vec(), replaced: replaced.cloned(), revision })
    }

    /// The outermost map that goes with the value at `keys`: it has nothing else, and `lookup` knows it as created, as
    /// it does all maps in between. An item of a list stays, because the later ones would move.
    pub async fn around<F: Future<Output = Option<Self>>>(
        document: &RawMap,
        keys: &[String],
        lookup: impl Fn(Vec<String>) -> F,
    ) -> Option<Self> {
        let mut outermost = None;
        for length in (1..keys.len()).rev() {
            let entries = value_at(&document.entries, &keys[..length]).and_then(Node::entries);
            if entries.is_none_or(|entries| entries.len() != 1) || is_list(document, &keys[..length - 1]) {
                break;
            }
            let Some(map) = lookup(keys[..length].to_vec()).await else { break };
            outermost = Some(map);
        }
        outermost
    }

    /// Removes it from `document` if it has no values, and then returns its keys.
    pub fn take_back(&self, document: &mut RawMap) -> Option<Vec<String>> {
        value_at(&document.entries, &self.keys).filter(|map| map.has_no_values())?;
        document.replace_entry(&self.keys, self.replaced.clone());
        Some(self.keys.clone())
    }
}

/// The keys of the outermost list that `keys` lead into.
pub fn list_around<'a>(document: &RawMap, keys: &'a [String]) -> Option<&'a [String]> {
    (1..keys.len()).map(|length| &keys[..length]).find(|outer| is_list(document, outer))
}

fn is_list(document: &RawMap, keys: &[String]) -> bool {
    !keys.is_empty() && value_at(&document.entries, keys).and_then(Node::items).is_some()
}
