//! Whether the client has lost a member since etcd last showed that it has a leader.
//!
//! For about a second after the leader's death, followers pass writes to it, and each fails after 7 s with an unknown
//! outcome. The client does not know who led, so every loss counts. Only its time is recorded, and no probe follows:
//! load balancers end idle connections in the same way, and an idle fleet would then connect to all members.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::base::time::SuspendAwareInstant;

/// Clones share it.
#[derive(Clone, Default)]
pub(in crate::transport) struct MemberLoss(Arc<Times>);

/// In nanoseconds; 0 for never.
#[derive(Default)]
struct Times {
    lost_at: AtomicU64,
    /// When the newest linearizable read that etcd has answered was sent.
    read_sent_at: AtomicU64,
}

impl MemberLoss {
    pub(super) fn record(&self, now: SuspendAwareInstant) {
        self.0.lost_at.fetch_max(now.as_nanos(), Ordering::Relaxed);
    }

    /// Records the answer to a linearizable read, which needs a living leader.
    pub(in crate::transport) fn record_read(&self, sent_at: SuspendAwareInstant) {
        self.0.read_sent_at.fetch_max(sent_at.as_nanos(), Ordering::Relaxed);
    }

    /// When a member was lost, unless a read that was sent later has been answered.
    pub(in crate::transport) fn leader_in_doubt_since(&self) -> Option<SuspendAwareInstant> {
        let lost_at = self.0.lost_at.load(Ordering::Relaxed);
        (lost_at > self.0.read_sent_at.load(Ordering::Relaxed)).then(|| SuspendAwareInstant::from_nanos(lost_at))
    }
}
