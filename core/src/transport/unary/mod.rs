//! One unary request with its deadline. Logs the user in first, and sends it again where that is safe.
//!
//! May use `handle`, `routing` and what is below them.

pub(super) mod authentication;
pub(super) mod call;
pub(super) mod in_flight;
pub(super) mod retry;
pub(super) mod retry_policy;
