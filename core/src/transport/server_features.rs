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
    /// The permissions of the user are checked in nested transactions too.
    pub(crate) checks_nested_permissions: bool,
}

impl ServerFeatures {
    pub(crate) const ALL: Self = Self {
        has_reliable_progress: true,
        keeps_compacted_delete: true,
        survives_cancelled_read_txn: true,
        checks_nested_permissions: true,
    };
    /// For a server that does not tell this user its version. etcd checks a permission for that only since 3.4.42, 3.5.28
    /// and 3.6.0.
    pub(super) const VERSION_DENIED: Self = Self { checks_nested_permissions: false, ..Self::ALL };
    /// For a server that names no version, which is therefore not one of the releases that panic.
    pub(super) const UNKNOWN: Self =
        Self { has_reliable_progress: false, keeps_compacted_delete: false, ..Self::VERSION_DENIED };
}
