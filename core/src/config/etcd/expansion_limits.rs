//! Decides which stored values may be expanded, so that a few kilobytes in etcd cannot fill the memory of every reader.
//!
//! Only aliases, and maps that are stored under one key, expand. This library writes neither, so the limits never refuse
//! a document that it has saved.

use crate::config::flatten::MAX_PATH_BYTES;
use crate::config::yaml::Expansion;

/// How many values the aliases of all keys may add together.
const MAX_ALIAS_VALUES: usize = 100_000;

/// For each value of a document: why it is refused, if it is. The largest are refused, until the others fit.
pub(super) fn refusals(expansions: &[Expansion]) -> Vec<Option<String>> {
    let mut refusals = vec![None; expansions.len()];
    for at in beyond(MAX_PATH_BYTES, expansions.iter().map(|it| it.path_bytes)) {
        let limit = MAX_PATH_BYTES >> 20;
        refusals[at] = Some(format!("this map makes the document too large: its paths may have {limit} MiB together"));
    }
    for at in beyond(MAX_ALIAS_VALUES, expansions.iter().map(|it| it.alias_values)) {
        refusals[at] =
            Some(format!("aliases make the document too large: those of all keys may add {MAX_ALIAS_VALUES} values"));
    }
    refusals
}

/// The positions of the sizes that do not fit after all smaller ones.
fn beyond(limit: usize, sizes: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
    let (mut sizes, mut total): (Vec<_>, usize) = (sizes.zip(0..).collect(), 0);
    sizes.sort_unstable();
    sizes.into_iter().filter_map(move |(size, at)| {
        total = total.saturating_add(size);
        (total > limit).then_some(at)
    })
}
