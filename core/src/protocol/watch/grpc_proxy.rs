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
//! A range without an end cannot be extended, and a user may lack the permission for the extension. Such a range ends
//! just before its end instead. That is impossible for a single key: its watch shares the range, and is created again
//! after each response that may be followed by a gap. This does not find every gap, so a lossless watch ends instead.

use super::cursor::Message;

/// How many revisions etcd sends in one response at most.
const MAX_REVISIONS: usize = 1000;

/// A shortened range lacks only keys that have this many bytes 0xff in a row, which no text or identifier has.
const LAST_BYTES: [u8; 256] = [0xff; 256];

/// The range that a watch asks the proxy for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProxyRange {
    Extended,
    Shortened,
    Shared,
}

impl ProxyRange {
    /// The first choice for a range.
    pub(super) fn preferred(key: &[u8], end: &[u8]) -> Self {
        if end == [0] { Self::Extended.after_refusal(key, end) } else { Self::Extended }
    }

    /// The next choice. A user who may not read the shortened range may not read the whole one either.
    pub(super) fn after_refusal(self, key: &[u8], end: &[u8]) -> Self {
        match self {
            Self::Extended if just_before(end).is_some_and(|end| key < &end[..]) => Self::Shortened,
            Self::Extended => Self::Shared,
            last => last,
        }
    }

    /// An end with which nobody else watches the range. None if it is shared.
    pub(super) fn private_end(self, key: &[u8], end: &[u8]) -> Option<Vec<u8>> {
        let mut private = match (self, end) {
            (Self::Extended, []) => [key, &[0, 0]].concat(),
            (Self::Extended, _) => [end, &[0]].concat(),
            (Self::Shortened, _) => just_before(end)?,
            (Self::Shared, _) => return None,
        };
        private.extend(fastrand::u64(..).to_be_bytes());
        Some(private)
    }
}

/// The common start of the very last keys before `end`. None if one key is the last, which must stay in the range.
fn just_before(end: &[u8]) -> Option<Vec<u8>> {
    match end {
        [0] => Some(LAST_BYTES.to_vec()),
        [] | [.., 0] => None,
        [start @ .., last] => Some([start, &[last - 1], &LAST_BYTES].concat()),
    }
}

/// Whether etcd may have more changes up to the revision in the header.
pub(super) fn may_be_incomplete(message: &Message) -> bool {
    message.events.len() >= MAX_REVISIONS
        && message.events.last().is_some_and(|last| last.revision() < message.revision)
}
