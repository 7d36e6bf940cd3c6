//! The streams of lease renewals and watches, and the requests of `Client::raw()`.
//!
//! May use `unary` and what is below it.

pub(super) mod keep_alive_stream;
pub(super) mod member_check;
pub(super) mod raw_channel;
pub(super) mod single_renewal;
pub(super) mod watch_stream;
