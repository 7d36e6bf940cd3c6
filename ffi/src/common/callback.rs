//! The kinds of callbacks, and what they receive.
//!
//! - `user_data`: the pointer that C passes with a callback, which is freed exactly once
//! - `stream`: a subscription to a stream of events
//! - `loss`: a subscription to the loss of a lock, a leadership or a lease
//! - `completion`: the callback with the result of a call that does not block

pub(crate) mod completion;
pub(crate) mod loss;
pub(crate) mod stream;
pub(crate) mod user_data;
