//! Finds the state of a configuration before its last change: in the log of its recorded versions, or in etcd's own
//! revisions. The leaves of a state are its stored keys and values. `copy` encodes them as a recorded version does.

use super::{RollbackTarget, copy};
use crate::base::error::{ErrorKind, Result};
use crate::config::etcd::leaves::{Leaves, StoredState};
use crate::config::etcd::{EtcdSource, read};
use crate::protocol::kv_client::{KvClient, Range};

/// How many saves without a change are skipped in etcd's revisions.
const MAX_SKIPPED_SAVES: usize = 100;
/// How many of etcd's newest revisions are searched for a key that was added and deleted again. Each takes a request.
const MAX_SEARCHED_REVISIONS: usize = 32;

impl EtcdSource {
    pub(super) async fn state_before_last_change(
        &self,
        kv: &KvClient,
        current: &StoredState,
    ) -> Result<RollbackTarget> {
        // etcd's own revisions need no further permission.
        let log = self.read_log_if_permitted(kv).await?;
        let (is_denied, log) = (log.is_none(), log.unwrap_or_default());
        let digest = copy::digest(&copy::encode(&current.leaves));
        let last_put = current.leaves.values().map(|leaf| leaf.mod_revision).max().unwrap_or(0);
        let last_recorded = log.entries.last().map_or(0, |newest| newest.revision);
        if let Some(target) = to_target(self.state_before_deletion(kv, current, last_put.max(last_recorded)).await)? {
            return Ok(target);
        }
        if let [.., before, newest] = &log.entries[..]
            && newest.has_digest(&digest)
        {
            // Clients that record no history may have changed a value, and changed it back.
            if last_put > last_recorded {
                let stored = self.find_earlier_state(kv, current).await;
                if let Some(target) = to_target(stored.map(|stored| stored.filter(|it| it.revision > last_recorded)))? {
                    return Ok(target);
                }
            }
            return self.read_version(kv, &log, before.version).await;
        }
        if let Some(target) = to_target(self.find_earlier_state(kv, current).await)? {
            return Ok(target);
        }
        match log.entries.last().filter(|newest| !newest.has_digest(&digest)) {
            Some(newest) => {
                let target = self.read_version(kv, &log, newest.version).await?;
                if shows_several_changes(&current.leaves, &target.leaves, newest.revision) {
                    let why = format!(
                        "several changes are not recorded, and etcd has compacted the state before the last one; a \
                         rollback to version {} undoes them all",
                        newest.version
                    );
                    return Err(self.error(ErrorKind::NotFound, kv.op(), why));
                }
                Ok(target)
            }
            None if is_denied => {
                let needs = self.recorder.needs_permission("read");
                let why = format!("no earlier document was found in the revisions that etcd still has, and {needs}");
                Err(self.error(ErrorKind::PermissionDenied, kv.op(), why))
            }
            None => {
                let why = "no earlier document is recorded, and none was found in the revisions that etcd still has";
                Err(self.error(ErrorKind::NotFound, kv.op(), why))
            }
        }
    }

    /// The last state after the revision `since` that has more keys than `current`, among etcd's newest revisions. A
    /// key that was added and deleted again leaves nothing in `current` by which to find it.
    async fn state_before_deletion(
        &self,
        kv: &KvClient,
        current: &StoredState,
        since: i64,
    ) -> Result<Option<StoredState>> {
        for revision in (since + 1..current.revision).rev().take(MAX_SEARCHED_REVISIONS) {
            let listing = kv.list(Range::prefix(&*self.prefix).at_revision(revision).count_only()).await?;
            if listing.count > current.leaves.len() as u64 {
                return read(kv, &self.prefix, revision).await.map(Some);
            }
        }
        Ok(None)
    }

    /// The most recent earlier document that differs from `current`, in etcd's revisions. Skips empty states, because
    /// the Go package go-core/etcd deletes before it saves.
    async fn find_earlier_state(&self, kv: &KvClient, current: &StoredState) -> Result<Option<StoredState>> {
        let (bytes, mut state) = (copy::encode(&current.leaves), current.clone());
        for _ in 0..MAX_SKIPPED_SAVES {
            let Some(revision) = self.revision_before_last_write(kv, &state).await?.filter(|it| *it > 0) else {
                break;
            };
            state = read(kv, &self.prefix, revision).await?;
            if !state.leaves.is_empty() && copy::encode(&state.leaves) != bytes {
                return Ok(Some(state));
            }
        }
        Ok(None)
    }

    /// The revision before the last put or deletion that led to `state`. It may be compacted.
    ///
    /// A deletion leaves no revision in the state. But after the last put the number of keys only falls, so a binary
    /// search finds the deletion.
    async fn revision_before_last_write(&self, kv: &KvClient, state: &StoredState) -> Result<Option<i64>> {
        let had_more_keys =
            async |revision| match kv.list(Range::prefix(&*self.prefix).at_revision(revision).count_only()).await {
                Err(error) if error.kind() == ErrorKind::Compacted => Ok(true),
                listing => listing.map(|listing| listing.count > state.leaves.len() as u64),
            };
        let (mut low, mut high) = (state.revision, state.revision);
        match state.leaves.values().map(|leaf| leaf.mod_revision).max() {
            Some(put) if !had_more_keys(put).await? => return Ok(Some(put - 1)),
            Some(put) => low = put,
            // Without any keys, the last put is unknown. Search backwards in doubling steps, which may miss a
            // short-lived document.
            None => loop {
                if low <= 1 {
                    return Ok(None);
                }
                (high, low) = (low, (low - (state.revision - low).max(1)).max(1));
                if had_more_keys(low).await? {
                    break;
                }
            },
        }
        while high - low > 1 {
            let middle = low + (high - low) / 2;
            if had_more_keys(middle).await? { low = middle } else { high = middle }
        }
        Ok(Some(low))
    }
}

/// Whether `current` shows that it differed from `recorded`, the version of the revision `since`, before its last put.
///
/// A save that changes no value puts one again, so such a put shows a change only if a key is missing too.
fn shows_several_changes(current: &Leaves, recorded: &Leaves, since: i64) -> bool {
    let last_put = current.values().map(|leaf| leaf.mod_revision).max().unwrap_or(0);
    let lacks_key = recorded.keys().any(|key| !key.is_empty() && !current.contains_key(key));
    let mut earlier_puts = current.iter().filter(|(_, leaf)| since < leaf.mod_revision && leaf.mod_revision < last_put);
    earlier_puts.any(|(key, leaf)| lacks_key || recorded.get(key).is_none_or(|old| old.text != leaf.text))
}

/// The result of a search in etcd's revisions. Reaching a compacted one counts as finding nothing.
fn to_target(searched: Result<Option<StoredState>>) -> Result<Option<RollbackTarget>> {
    let target = |stored: StoredState| RollbackTarget {
        leaves: (*stored.leaves).clone(),
        name: format!("revision {}", stored.revision),
    };
    match searched {
        Err(error) if error.kind() == ErrorKind::Compacted => Ok(None),
        searched => Ok(searched?.map(target)),
    }
}
