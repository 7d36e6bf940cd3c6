//! Checks after a lost stream that the store is still the one whose changes the watches have seen (`seen_changes.rs`).

use std::sync::MutexGuard;
use std::time::Duration;

use super::Watches;
use super::seen_changes::{Finding, SeenChange, SeenChanges, digest_of};
use crate::base::error::{ErrorExt, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::time::Backoff;
use crate::protocol::kv_client::Range;

/// The pause between two attempts to read.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(2);

impl Watches {
    pub(super) fn seen_changes(&self) -> MutexGuard<'_, SeenChanges> {
        locked(&self.0.seen_changes)
    }

    /// Call this when a new stream answers. If one was lost before, starts the check in the background.
    pub(super) fn check_store(&self) {
        if self.seen_changes().begin_check() {
            self.0.tasks.spawn(self.clone().check_changes());
        }
    }

    async fn check_changes(self) {
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        loop {
            let Some((change, lost_streams)) = self.seen_changes().next_to_check() else { return };
            let read = self.look_for(&change).await;
            let finding = match read.inspect_err(|error| tracing::debug!(%error, "the check for a restore failed")) {
                Ok(finding) => finding,
                Err(error) if error.is_retryable() => {
                    backoff.pause().await;
                    continue;
                }
                Err(_) => Finding::Refused,
            };
            self.seen_changes().record_finding(finding, lost_streams);
            if let Finding::Restored(_) = finding {
                locked(&self.0.streams).iter().for_each(|stream| stream.end_outdated_watches());
            }
        }
    }

    async fn look_for(&self, change: &SeenChange) -> Result<Finding> {
        let kv_client = self.0.kv_client.clone().with_op("watch.check");
        let key = Range::key(change.key.as_slice());
        match kv_client.read(key.clone().at_revision(change.revision)).await {
            Ok((found, _)) if found.kvs.first().map(digest_of) == change.digest => Ok(Finding::Consistent),
            Ok((_, store)) => Ok(Finding::Restored(store.revision)),
            Err(error) if error.kind() == ErrorKind::Compacted => Ok(Finding::Consistent),
            Err(error) if error.source_message().is_some_and(|message| message.contains("future revision")) => {
                Ok(Finding::Restored(kv_client.store_revision(key).await?.revision))
            }
            Err(error) => Err(error),
        }
    }
}
