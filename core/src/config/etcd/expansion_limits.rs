//! Decides which stored values may be expanded, so that a few kilobytes in etcd cannot fill the memory of every reader.
//!
//! Only aliases, and the paths in maps and lists that are stored under one key, expand. This library writes no aliases
//! and checks the paths, so the limits never refuse a document that it has saved.

use settings::tree::path_limit::MAX_PATH_BYTES;

/// How many values the aliases of all keys may add together.
const MAX_ALIAS_VALUES: usize = 100_000;

/// A limit on a sum over all values of a document.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Limit {
    AliasValues,
    PathBytes,
}

impl Limit {
    /// For each value: whether it is refused. The largest are refused, until the others fit.
    pub(super) fn refuses(self, sizes: impl Iterator<Item = usize>) -> Vec<bool> {
        let limit = if self == Self::AliasValues { MAX_ALIAS_VALUES } else { MAX_PATH_BYTES };
        let mut sizes: Vec<_> = sizes.zip(0..).collect();
        sizes.sort_unstable();
        let (mut is_refused, mut total) = (vec![false; sizes.len()], 0_usize);
        for (size, at) in sizes {
            total = total.saturating_add(size);
            is_refused[at] = total > limit;
        }
        is_refused
    }

    pub(super) fn refusal(self) -> String {
        match self {
            Self::AliasValues => {
                format!("aliases make the document too large: those of all keys may add {MAX_ALIAS_VALUES} values")
            }
            Self::PathBytes => format!(
                "this value makes the document too large: its paths may have {} MiB together",
                MAX_PATH_BYTES >> 20
            ),
        }
    }
}
