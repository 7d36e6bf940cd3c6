//! What the library may rely on in the version of etcd that it uses.

/// What only some versions of etcd do correctly. The default relies on nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ServerFeatures {
    /// The answer to a progress request never comes before the events that it covers.
    pub(crate) has_reliable_progress: bool,
    /// A watch that starts at the compacted revision gets a delete of that revision.
    pub(crate) keeps_compacted_delete: bool,
    /// Cancelling a read-only transaction does not make the server panic.
    pub(crate) survives_cancelled_read_txn: bool,
}

impl ServerFeatures {
    pub(crate) const ALL: Self =
        Self { has_reliable_progress: true, keeps_compacted_delete: true, survives_cancelled_read_txn: true };
    /// For a server that names no version, which is therefore not one of the releases that panic.
    pub(super) const UNKNOWN: Self = Self { has_reliable_progress: false, keeps_compacted_delete: false, ..Self::ALL };
}
