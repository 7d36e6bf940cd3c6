//! Keeps etcd's gRPC proxy from skipping changes. No I/O.
//!
//! The proxy serves all watches of the same range with as few watches at etcd as it can. It takes the revision in the
//! header of a response for the position of such a watch (`grpcproxy/watch_broadcast.go`). But a watch that catches up
//! gets 1,000 revisions at a time, with the store's current revision in the header. The proxy then merges it with a
//! live one, and the changes in between are never sent. A client cannot always see that: it may have been added to the
//! watch of another client that catches up, and get nothing before the gap.
//!
//! So a watch asks the proxy for a range that no other watch has. It ends a little later than the watched range, and
//! the events of further keys are dropped.
//!
//! A range without an end cannot be extended, and a user may lack the permission for the extension. Such a watch shares
//! its range, and is created again after each response that may be followed by a gap.

use super::cursor::Message;

/// How many revisions etcd sends in one response at most.
const MAX_REVISIONS: usize = 1000;

/// Whether a range with this `end` can be extended.
pub(super) fn has_end(end: &[u8]) -> bool {
    end != [0]
}

/// The end of a range that contains the given one, and that nobody else watches.
pub(super) fn private_end(key: &[u8], end: &[u8]) -> Vec<u8> {
    let unique = fastrand::u64(..).to_be_bytes();
    match end {
        [] => [key, &[0, 0], &unique].concat(),
        _ => [end, &[0], &unique].concat(),
    }
}

/// Whether etcd may have more changes up to the revision in the header.
pub(super) fn may_be_incomplete(message: &Message) -> bool {
    message.events.len() >= MAX_REVISIONS
        && message.events.last().is_some_and(|last| last.revision() < message.revision)
}
