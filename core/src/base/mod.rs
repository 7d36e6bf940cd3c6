//! The lowest layer: what every other needs, and what sends nothing to etcd. Errors, clocks, tasks, key names, and
//! the options and metrics of a client.
//!
//! Uses no other layer.

pub mod blocking;
pub(crate) mod client_config;
pub(crate) mod concurrency_limit;
pub(crate) mod descriptor;
pub(crate) mod duration;
pub mod encoding;
pub(crate) mod error;
pub(crate) mod escape;
pub(crate) mod event_stream;
pub(crate) mod host;
pub(crate) mod key_parts;
pub(crate) mod keyspace;
pub(crate) mod loss_reason;
pub(crate) mod monitoring;
pub(crate) mod secrets;
#[cfg(simulation)]
pub mod simulation;
pub(crate) mod sync;
pub(crate) mod tasks;
// Reads CLOCK_BOOTTIME, which takes a call into libc.
#[allow(unsafe_code)]
pub(crate) mod time;
