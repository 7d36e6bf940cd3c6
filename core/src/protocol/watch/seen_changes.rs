//! The newest put that any watch of a client has seen, and the newest delete after it. They show a restore from a backup.
//! No I/O.
//!
//! A restored store may have passed the revisions of the watches before they reconnect. It was restored if it has another
//! key at the revision of that put, or still has the deleted key at the revision of that delete. That takes two reads for
//! each client, not for each watch: etcd is busiest after a restart. `store_check.rs` sends them.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::protocol::kv_client::KeyValue;

/// The limit on the changes that wait for their check. There are more than two only if streams fail again before it.
const MAX_UNCHECKED: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SeenChange {
    pub(super) key: Vec<u8>,
    pub(super) revision: i64,
    /// None for a delete.
    pub(super) digest: Option<u64>,
}

pub(super) fn digest_of(kv: &KeyValue) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&kv.key, &kv.value, kv.create_revision, kv.mod_revision, kv.version).hash(&mut hasher);
    hasher.finish()
}

/// What the read of a change has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// The store has the change, or has compacted its revision.
    Consistent,
    /// etcd refuses the read, for example because the user has lost the permission.
    Refused,
    /// The store lacks the change, and is at this revision.
    Restored(i64),
}

#[derive(Debug, Default)]
pub(super) struct SeenChanges {
    newest_put: Option<SeenChange>,
    /// The newest delete after that.
    later_delete: Option<SeenChange>,
    /// What was the newest when a stream was lost. It is set aside, because the next stream may deliver changes of the
    /// restored store.
    unchecked: Vec<SeenChange>,
    is_checking: bool,
    /// How many streams were lost, or could not be opened.
    lost_streams: u64,
    /// That number when a restore was last found, and the store's revision then.
    restore: Option<(u64, i64)>,
}

impl SeenChanges {
    /// `digest` is called only if the put is the newest.
    pub(super) fn record_put(&mut self, kv: &KeyValue, digest: impl FnOnce() -> u64) {
        if self.follows_newest_put(kv.mod_revision) {
            self.keep(SeenChange { key: kv.key.clone(), revision: kv.mod_revision, digest: Some(digest()) });
        }
    }

    /// No put of the key may follow in the same revision.
    pub(super) fn record_delete(&mut self, key: &[u8], revision: i64) {
        self.keep(SeenChange { key: key.to_vec(), revision, digest: None });
    }

    fn keep(&mut self, seen: SeenChange) {
        let is_older = |other: &SeenChange| other.revision < seen.revision;
        if !self.follows_newest_put(seen.revision) {
            return;
        }
        if seen.digest.is_some() {
            self.later_delete.take_if(|delete| is_older(delete));
            self.newest_put = Some(seen);
        } else if self.later_delete.as_ref().is_none_or(is_older) {
            self.later_delete = Some(seen);
        }
    }

    fn follows_newest_put(&self, revision: i64) -> bool {
        self.newest_put.as_ref().is_none_or(|newest| newest.revision < revision)
    }

    pub(super) fn record_lost_stream(&mut self) {
        self.lost_streams += 1;
        let newest = Vec::from_iter(self.newest_put.take().into_iter().chain(self.later_delete.take()));
        self.unchecked.truncate(MAX_UNCHECKED - newest.len());
        self.unchecked.extend(newest);
    }

    pub(super) fn lost_streams(&self) -> u64 {
        self.lost_streams
    }

    /// Returns whether the caller must check changes, until [`SeenChanges::next_to_check`] has none.
    pub(super) fn begin_check(&mut self) -> bool {
        !self.unchecked.is_empty() && !std::mem::replace(&mut self.is_checking, true)
    }

    /// The change to read, and the number of lost streams, for [`SeenChanges::record_finding`].
    pub(super) fn next_to_check(&mut self) -> Option<(SeenChange, u64)> {
        self.is_checking = !self.unchecked.is_empty();
        Some((self.unchecked.first()?.clone(), self.lost_streams))
    }

    /// Records the result for the change of [`SeenChanges::next_to_check`].
    pub(super) fn record_finding(&mut self, finding: Finding, lost_streams_before: u64) {
        match finding {
            // The answer may be from before the outage that has ended another stream.
            Finding::Consistent if lost_streams_before < self.lost_streams => {}
            Finding::Consistent => {
                if let Some(change) = self.take_checked() {
                    self.keep(change);
                }
            }
            Finding::Refused => drop(self.take_checked()),
            Finding::Restored(revision) => {
                // It may be from before the restore too, if another stream has delivered it late.
                (self.newest_put, self.later_delete) = (None, None);
                self.unchecked.clear();
                self.restore = Some((self.lost_streams, revision));
            }
        }
    }

    fn take_checked(&mut self) -> Option<SeenChange> {
        (!self.unchecked.is_empty()).then(|| self.unchecked.remove(0))
    }

    /// The store's revision, if it was restored under a watch that began after this many lost streams.
    pub(super) fn restored_since(&self, lost_streams: u64) -> Option<i64> {
        self.restore.filter(|(at, _)| *at > lost_streams).map(|(_, revision)| revision)
    }
}

#[cfg(test)]
mod tests;
