//! What searches need of a map with sorted keys. Plain values and those with their written form have different maps.

use std::collections::BTreeMap;
use std::ops::Bound;

/// A key and its value.
pub(crate) type Pair<'a, V> = (&'a String, &'a V);

pub trait KeyMap {
    type Value;

    /// The entry with exactly this key.
    fn pair(&self, key: &str) -> Option<Pair<'_, Self::Value>>;

    /// The entries from the key `start` on, in order.
    fn pairs_from<'a>(&'a self, start: &str) -> impl Iterator<Item = Pair<'a, Self::Value>> + Clone + use<'a, Self>;

    /// The entries whose key differs from `name` at most in case, `_` and `-`, in order. None if the map cannot find
    /// them faster than its caller.
    fn spellings(&self, _name: &str) -> Option<Vec<Pair<'_, Self::Value>>> {
        None
    }
}

impl<V> KeyMap for BTreeMap<String, V> {
    type Value = V;

    fn pair(&self, key: &str) -> Option<Pair<'_, V>> {
        self.get_key_value(key)
    }

    fn pairs_from<'a>(&'a self, start: &str) -> impl Iterator<Item = Pair<'a, V>> + Clone + use<'a, V> {
        self.range::<str, _>((Bound::Included(start), Bound::Unbounded))
    }
}
