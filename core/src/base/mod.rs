//! The lowest layer: what every other needs, and what sends nothing to etcd. Tasks, key names, and the options and
//! metrics of a client. Errors, clocks and the rest that the settings need too come from the crate `common`.
//!
//! Uses no other layer.

pub(crate) mod client_config;
pub(crate) mod concurrency_limit;
pub(crate) mod descriptor;
pub(crate) mod key_parts;
pub(crate) mod keyspace;
pub(crate) mod loss_reason;
pub(crate) mod monitoring;
#[cfg(simulation)]
pub mod simulation;
pub(crate) mod tasks;

pub(crate) use common::{
    blocking, duration, encoding, error, escape, event_stream, host, pending_read, process, secrets, staleness, sync,
    time, turns,
};
