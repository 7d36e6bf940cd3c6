//! etcd splits a large response into fragments, also within a revision. This joins such a revision again. No I/O.
//!
//! Without fragments, a watch that catches up gets 1,000 revisions in one message, however large they are. But etcd's
//! time for a fragment grows with the square of its events: with 40,000 small ones, the stream is silent for many
//! seconds. So only a watch that has paused with large changes asks for fragments, and only on that stream.

use prost::Message;

use crate::transport::wire::{Event, WatchResponse};

/// Changes of this average size are large.
pub(super) const LARGE_CHANGE_BYTES: usize = 1024;
/// A larger revision is refused, as a larger message is.
const MAX_BYTES: usize = 1 << 30;

/// The events of the revision that the next fragment may continue.
#[derive(Debug, Default)]
pub(super) struct Fragments {
    events: Vec<Event>,
    bytes: usize,
}

impl Fragments {
    /// Returns the response with whole revisions only. None if there is none yet.
    pub(super) fn join(&mut self, mut response: WatchResponse) -> Option<WatchResponse> {
        if !response.fragment && self.events.is_empty() {
            return Some(response);
        }
        let size = |events: &[Event]| events.iter().map(Event::encoded_len).sum::<usize>();
        self.bytes += size(&response.events);
        self.events.append(&mut response.events);
        if self.bytes > MAX_BYTES {
            (response.canceled, response.cancel_reason) = (true, "one revision has more than 1 GiB".to_owned());
        }
        if response.canceled {
            *self = Self::default();
            return Some(response);
        }
        let revision = |event: &Event| event.kv.as_ref().map(|kv| kv.mod_revision);
        let last = self.events.last().and_then(revision);
        let whole = self.events.partition_point(|event| !response.fragment || revision(event) != last);
        response.events = self.events.drain(..whole).collect();
        self.bytes -= size(&response.events);
        (whole > 0).then_some(response)
    }
}
