//! The newest put that any watch of a client has seen, which shows a restore from a backup. No I/O.
//!
//! A restored store may have passed the revisions of the watches before they reconnect. If it has another key at the
//! revision of that put, it was restored. That takes one read for each client, not one for each watch: etcd is busiest
//! after a restart. `store_check.rs` sends it.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::protocol::kv_client::KeyValue;

/// The limit on the puts that wait for their check. There are several only if streams fail again before it.
const MAX_UNCHECKED: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SeenPut {
    pub(super) key: Vec<u8>,
    pub(super) revision: i64,
    pub(super) digest: u64,
}

pub(super) fn digest_of(kv: &KeyValue) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&kv.key, &kv.value, kv.create_revision, kv.mod_revision, kv.version).hash(&mut hasher);
    hasher.finish()
}

/// What the read of a put has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// The store has the put, or has compacted its revision.
    Consistent,
    /// etcd refuses the read, for example because the user has lost the permission.
    Refused,
    /// The store lacks the put, and is at this revision.
    Restored(i64),
}

#[derive(Debug, Default)]
pub(super) struct SeenPuts {
    newest: Option<SeenPut>,
    /// What was the newest when a stream was lost. It is set aside, because the next stream may deliver puts of the
    /// restored store.
    unchecked: Vec<SeenPut>,
    is_checking: bool,
    /// How many streams were lost, or could not be opened.
    lost_streams: u64,
    /// That number when a restore was last found, and the store's revision then.
    restore: Option<(u64, i64)>,
}

impl SeenPuts {
    /// `digest` is called only if the put is the newest.
    pub(super) fn record(&mut self, kv: &KeyValue, digest: impl FnOnce() -> u64) {
        if self.is_newest(kv.mod_revision) {
            self.newest = Some(SeenPut { key: kv.key.clone(), revision: kv.mod_revision, digest: digest() });
        }
    }

    fn is_newest(&self, revision: i64) -> bool {
        self.newest.as_ref().is_none_or(|newest| newest.revision < revision)
    }

    pub(super) fn record_lost_stream(&mut self) {
        self.lost_streams += 1;
        if let Some(newest) = self.newest.take() {
            self.unchecked.truncate(MAX_UNCHECKED - 1);
            self.unchecked.push(newest);
        }
    }

    pub(super) fn lost_streams(&self) -> u64 {
        self.lost_streams
    }

    /// Returns whether the caller must check puts, until [`SeenPuts::next_to_check`] has none.
    pub(super) fn begin_check(&mut self) -> bool {
        !self.unchecked.is_empty() && !std::mem::replace(&mut self.is_checking, true)
    }

    /// The put to read, and the number of lost streams, for [`SeenPuts::record_finding`].
    pub(super) fn next_to_check(&mut self) -> Option<(SeenPut, u64)> {
        self.is_checking = !self.unchecked.is_empty();
        Some((self.unchecked.first()?.clone(), self.lost_streams))
    }

    /// Records the result for the put of [`SeenPuts::next_to_check`].
    pub(super) fn record_finding(&mut self, finding: Finding, lost_streams_before: u64) {
        match finding {
            // The answer may be from before the outage that has ended another stream.
            Finding::Consistent if lost_streams_before < self.lost_streams => {}
            Finding::Consistent => {
                if let Some(put) = self.take_checked().filter(|put| self.is_newest(put.revision)) {
                    self.newest = Some(put);
                }
            }
            Finding::Refused => drop(self.take_checked()),
            Finding::Restored(revision) => {
                // It may be from before the restore too, if another stream has delivered it late.
                self.newest = None;
                self.unchecked.clear();
                self.restore = Some((self.lost_streams, revision));
            }
        }
    }

    fn take_checked(&mut self) -> Option<SeenPut> {
        (!self.unchecked.is_empty()).then(|| self.unchecked.remove(0))
    }

    /// The store's revision, if it was restored under a watch that began after this many lost streams.
    pub(super) fn restored_since(&self, lost_streams: u64) -> Option<i64> {
        self.restore.filter(|(at, _)| *at > lost_streams).map(|(_, revision)| revision)
    }
}

#[cfg(test)]
mod tests;
