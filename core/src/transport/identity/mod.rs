//! Which cluster is ours. Connections and responses of other clusters are refused.
//!
//! May use `http2`, `wire`, `timing`, `error_class` and `token`.

pub(super) mod cluster_id;
pub(super) mod cluster_vote;
pub(super) mod our_cluster;
