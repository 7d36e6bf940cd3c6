//! What both the etcd client and the settings of `gocore-etcd-core` need. Programs depend on that crate, which
//! re-exports [`Error`](error::Error), [`ErrorKind`](error::ErrorKind) and [`EventStream`](event_stream::EventStream).
//! Everything else here is internal, and can change in any release.
//!
//! Nothing here knows etcd's protocol. Start with [`error`] and [`time`], which almost every other file uses.
//!
//! - [`error`]: the one error type; [`escape`] and [`secrets`]: what may appear in a message, and how
//! - [`time`]: deadlines, the clock of leases, and backoff; [`duration`]: durations as text
//! - [`blocking`]: file I/O and name lookups on threads of their own; [`encoding`]: the text of a file
//! - [`turns`]: keeps long computations from delaying renewals
//! - [`event_stream`], [`pending_read`], [`staleness`]: the parts of a watch, whether of keys or of a file
//! - [`process`], [`host`]: how this program appears in locks and reports
//! - `examples/`: the examples of the documentation. They use the core's paths, so they are doctests of the core

#![forbid(unsafe_op_in_unsafe_fn)]
#![deny(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod blocking;
pub mod duration;
pub mod encoding;
pub mod error;
pub mod escape;
pub mod event_stream;
pub mod host;
pub mod pending_read;
pub mod process;
pub mod secrets;
pub mod staleness;
pub mod sync;
// Reads CLOCK_BOOTTIME, which takes a call into libc.
#[allow(unsafe_code)]
pub mod time;
pub mod turns;
