//! The reasons for losing a lock, a leadership or a lease.

/// Why a lock, a leadership or a lease was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum LossReason {
    /// etcd did not confirm a renewal within the TTL: it could not be reached, or this process was suspended.
    Expired,
    /// Its key or lease ended in etcd before the TTL had passed: it was deleted or revoked, or is missing after a
    /// restore from a backup.
    Deleted,
    /// The client was closed.
    Closed,
    /// The run of a job must stop: at its time limit, or because the wait of
    /// [`stop_jobs`](crate::Client::stop_jobs) has run out. Its key stays in etcd until its work has ended.
    Stopped,
}
