//! Which of two responses of etcd about the same keys is the newer one. No I/O.

use crate::base::time::SuspendAwareInstant;

/// The revision of a response, and the interval in which etcd produced it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResponseStamp {
    revision: i64,
    /// When the linearizable read or the write was sent. For the changes of a watch, that is the read of its snapshot.
    pub(super) requested_at: SuspendAwareInstant,
    pub(super) received_at: SuspendAwareInstant,
}

impl ResponseStamp {
    /// For a response that has just arrived.
    pub(crate) fn new(revision: i64, requested_at: SuspendAwareInstant) -> Self {
        Self { revision, requested_at, received_at: SuspendAwareInstant::now() }
    }

    /// Whether this response is at least as new as `known`. A lower revision is newer if it was requested after `known`
    /// had arrived: the cluster was restored from a backup in between.
    pub(crate) fn supersedes(&self, known: &Self) -> bool {
        let predates_restore = self.received_at < known.requested_at && self.revision > known.revision;
        self.requested_at > known.received_at || (self.revision >= known.revision && !predates_restore)
    }
}
