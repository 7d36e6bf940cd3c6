//! Why a lease has ended.

/// Why a lease has ended. It is shown as a sentence, in errors and in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LeaseEnd {
    ClientClosed,
    /// The server has said that the lease does not exist. It need not be revoked.
    NotFound,
    ClusterReplaced,
    /// No renewal was confirmed in time.
    Expired,
    /// The same, because etcd refuses the user.
    Unauthenticated,
    /// The same, because etcd denies the permission.
    PermissionDenied,
    /// The task that renews it has ended.
    RenewalsEnded,
    Released,
    Deregistered,
    /// Its registration or published key has got another lease.
    Replaced,
    /// Another publisher has its key.
    KeyTaken,
    SessionIdle,
    SessionNotStarted,
    SessionRecordGone,
    /// Only the end of the lease can remove the key of a contender.
    ContenderNotDeleted,
}

impl LeaseEnd {
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::ClientClosed => "the client was closed",
            Self::NotFound => "the server does not know the lease",
            Self::ClusterReplaced => "the cluster was replaced",
            Self::Expired => "no renewal was confirmed in time",
            Self::Unauthenticated => "etcd refuses the user's name or password",
            Self::PermissionDenied => "etcd denies the user the permission to renew the lease",
            Self::RenewalsEnded => "its renewals have ended",
            Self::Released => "it was released",
            Self::Deregistered => "deregistered",
            Self::Replaced => "the instance has another lease",
            Self::KeyTaken => "another publisher has the key",
            Self::SessionIdle => "idle",
            Self::SessionNotStarted => "the session could not start",
            Self::SessionRecordGone => "its record was deleted: the lease was revoked or expired",
            Self::ContenderNotDeleted => "the key of a released contender could not be deleted within the TTL",
        }
    }
}
