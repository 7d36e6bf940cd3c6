//! The path of every request and stream. Picks an endpoint and a connection, adds the token and `hasleader`, and tries
//! the next endpoint if one did not take the request.
//!
//! May use `endpoints` and what is below it.

pub(super) mod attempt;
pub(super) mod guarded_body;
pub(super) mod picker;
pub(super) mod router;
pub(super) mod stream_affinity;
