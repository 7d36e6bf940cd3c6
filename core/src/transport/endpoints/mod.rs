//! The connections of each endpoint, and whether it can be used. Failing requests trigger a probe; the probe decides.
//! `health` and `overtaking` also decide when slow work is given up.
//!
//! May use `identity` and what is below it.

pub(super) mod connection_set;
pub(super) mod endpoint;
pub(super) mod health;
pub(crate) mod overtaking;
pub(super) mod probe;
pub(super) mod shared_state;
pub(super) mod traffic_class;
