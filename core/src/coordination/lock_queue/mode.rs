//! Decides which earlier contenders a contender must wait for. A contender holds a lock or waits for it. No I/O.
//!
//! No contender can enter before one that is already in the queue. So the set of its predecessors only shrinks, and a
//! contender that once had no predecessor to wait for holds the lock until it leaves.

use std::cmp::Reverse;

use crate::base::error::{Error, ErrorExt, Result};
use crate::base::keyspace::{SHARED_LOCK_MARKER, direct_child_name, prefix_end};
use crate::protocol::kv_client::{KeyValue, Range, SortBy};

/// How a contender shares the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockMode {
    /// It does not share: a plain lock, a writer or a candidate. It waits for every predecessor.
    Exclusive,
    /// A reader. It waits for exclusive predecessors.
    Shared,
    /// A permit of a semaphore. It waits for exclusive predecessors, and until fewer than this many predecessors of
    /// any mode are left.
    Limited(u32),
}

impl LockMode {
    /// The mode for the options of a lock.
    pub(crate) fn new(op: &'static str, shared: bool, limit: Option<u32>) -> Result<Self> {
        match limit {
            Some(0) => Err(Error::invalid(op, "limit", "must be at least 1")),
            Some(1) => Ok(Self::Exclusive),
            Some(limit) => Ok(Self::Limited(limit)),
            None if shared => Ok(Self::Shared),
            None => Ok(Self::Exclusive),
        }
    }

    /// The mode of the contender of a lock with this last key segment and value.
    pub(super) fn from_key_value(segment: &[u8], value: &[u8]) -> Self {
        if !has_shared_marker(segment) {
            return Self::Exclusive;
        }
        let limit = serde_json::from_slice::<serde_json::Value>(value).ok().and_then(|value| value["limit"].as_u64());
        limit.and_then(|limit| u32::try_from(limit).ok()).map_or(Self::Shared, Self::Limited)
    }

    /// The value of a lock contender's key. Only listings of contenders read it: each contender applies its own
    /// limit.
    pub(crate) fn contender_value(self) -> Vec<u8> {
        match self {
            Self::Limited(limit) => format!(r#"{{"limit":{limit}}}"#).into_bytes(),
            Self::Exclusive | Self::Shared => Vec::new(),
        }
    }

    /// The key prefix of the contenders with this mode.
    pub(super) fn key_prefix(self, queue: &str) -> String {
        match self {
            Self::Exclusive => queue.to_owned(),
            Self::Shared | Self::Limited(_) => format!("{queue}{SHARED_LOCK_MARKER}"),
        }
    }

    /// The range reads that find the predecessors for [`LockMode::blockers`]. Their results are enough unless they
    /// contain keys of nested names (`jobs/1` below `jobs`). They select keys that were created at or before `until`; 0
    /// selects all.
    pub(super) fn predecessor_ranges(self, queue: &str, until: i64) -> Vec<Range> {
        let newest = |range: Range, count| {
            range.sort_by_descending(SortBy::CreateRevision).created_until(until).limit(count).keys_only()
        };
        match self {
            Self::Exclusive => vec![newest(Range::prefix(queue), 1)],
            Self::Limited(limit) => vec![newest(Range::prefix(queue), limit)],
            // The keys that sort before and after the shared ones. Other clients may choose any name.
            Self::Shared => {
                let shared = self.key_prefix(queue);
                let after = Range::between(prefix_end(shared.as_bytes()), prefix_end(queue.as_bytes()));
                vec![newest(Range::between(queue, shared), 1), newest(after, 1)]
            }
        }
    }

    /// The predecessors of which at least one must leave before this contender can hold the lock. Empty if it holds it.
    pub(super) fn blockers(self, queue: &str, mut predecessors: Vec<KeyValue>) -> Vec<KeyValue> {
        predecessors.sort_by_key(|kv| Reverse(kv.create_revision));
        let limit = match self {
            Self::Exclusive => 1,
            Self::Shared => usize::MAX,
            Self::Limited(limit) => limit as usize,
        };
        predecessors.truncate(limit);
        let is_exclusive = |kv: &KeyValue| !direct_child_name(queue.as_bytes(), &kv.key).is_some_and(has_shared_marker);
        match predecessors.iter().position(is_exclusive) {
            Some(writer) => vec![predecessors.swap_remove(writer)],
            None if predecessors.len() == limit => predecessors,
            None => Vec::new(),
        }
    }

    /// Whether a contender with this mode holds the lock at this position (0 is the first), with or without an
    /// exclusive predecessor.
    pub(super) fn holds_at(self, position: usize, follows_exclusive: bool) -> bool {
        match self {
            Self::Exclusive => position == 0,
            Self::Shared => !follows_exclusive,
            Self::Limited(limit) => !follows_exclusive && position < limit as usize,
        }
    }
}

/// Whether the last segment of a key has the marker of a shared contender.
fn has_shared_marker(segment: &[u8]) -> bool {
    segment.starts_with(SHARED_LOCK_MARKER.as_bytes())
}

#[cfg(test)]
mod tests;
