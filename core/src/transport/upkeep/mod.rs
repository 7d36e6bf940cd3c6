//! What a client finds out and keeps up to date by itself: its token, an open connection, the addresses of host names,
//! and the members with their version and status.
//!
//! May use all other folders of the transport.

pub(super) mod cluster_members;
pub(super) mod given_addresses;
pub(super) mod host_names;
pub(super) mod idle_probe;
pub(super) mod member_status;
pub(super) mod server_version;
pub(super) mod token_upkeep;
