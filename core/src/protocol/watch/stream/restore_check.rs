//! Notices a restore from a backup behind etcd's gRPC proxy.
//!
//! The proxy keeps our stream open while etcd is away, and resumes its own watches at their revisions. If the restored
//! store is behind those, they stay silent until it has caught up. So the store's revision is read from time to time.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use crate::protocol::kv_client::{KvClient, Range};
use crate::transport::wire::WatchResponse;

const INTERVAL: Duration = Duration::from_secs(10);

/// The highest revision that etcd has named on a stream.
#[derive(Debug, Default)]
pub(super) struct RestoreCheck(AtomicI64);

impl RestoreCheck {
    pub(super) fn record(&self, response: &WatchResponse) {
        // A header without a cluster id was made by the proxy.
        if let Some(header) = response.header.as_ref().filter(|header| header.cluster_id != 0) {
            self.0.fetch_max(header.revision, Ordering::Relaxed);
        }
    }

    /// Waits, and returns whether a linearizable read of a watched key finds the store behind the stream.
    pub(super) async fn is_restored(&self, watched: Option<(KvClient, Range)>) -> bool {
        tokio::time::sleep(INTERVAL).await;
        let Some((kv_client, key)) = watched else { return false };
        let seen = self.0.load(Ordering::Relaxed);
        let read = Box::pin(kv_client.with_op("watch.check").store_revision(key)).await;
        read.inspect_err(|error| tracing::debug!(%error, "the check for a restore failed"))
            .is_ok_and(|read| read.revision < seen)
    }
}
