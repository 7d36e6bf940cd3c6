//! Which watch a response belongs to, and when the next request to create a watch (a "creation") may be sent.
//! No I/O.
//!
//! etcd uses the ids that we request, so the order of its responses does not matter. Its gRPC proxy (3.4 to 3.7)
//! ignores them: it numbers the watches of a stream from 0, answers a range that it already watches before an earlier
//! one that it does not, and never answers some creations. So only one creation is in flight until a response has shown
//! that the server uses our ids.

use std::collections::{HashMap, VecDeque};

use crate::transport::wire::WatchResponse;

/// The lowest id of our watches. It is higher than any number that a proxy reaches on one stream.
pub(in crate::protocol::watch) const FIRST_ID: i64 = 1 << 32;

#[derive(Debug, Default)]
pub(super) struct WatchIds {
    /// The watches whose creation was sent and not yet answered, oldest first.
    creating: VecDeque<i64>,
    /// Whether a response has shown that the server uses the ids that we request.
    server_uses_our_ids: bool,
    /// Whether the server has created a watch with an id of its own.
    server_assigns_ids: bool,
    /// The reasons of refusals that do not name their watch. If several creations are in flight, the refused ones are
    /// those that remain when the others were answered.
    refusals: VecDeque<String>,
    /// How many watches have got a number from a server that ignores our ids.
    assigned_id_count: i64,
    /// How many creations were abandoned whose response may still arrive.
    abandoned: usize,
    /// Maps the server's ids to ours.
    created: HashMap<i64, i64>,
}

impl WatchIds {
    /// Whether another creation may be sent now.
    pub(super) fn may_create(&self) -> bool {
        self.creating.is_empty() || (self.server_uses_our_ids && self.refusals.is_empty())
    }

    /// Records that the creation of `ours` was sent.
    pub(super) fn sent(&mut self, ours: i64) {
        self.creating.push_back(ours);
        self.assigned_id_count += 1;
    }

    /// The watch that a response belongs to. If no watch has the returned id, the creation was abandoned or cancelled
    /// before, so the server's watch must be cancelled. After each response, call [`next_refusal`](Self::next_refusal),
    /// too.
    pub(super) fn id_of_response(&mut self, response: &WatchResponse) -> Option<i64> {
        match (response.created, response.canceled) {
            (true, false) => self.creation_answered(response.watch_id),
            (true, true) => {
                if self.refusals.len() < self.creating.len() {
                    self.refusals.push_back(response.cancel_reason.clone());
                    self.assigned_id_count -= 1;
                }
                None
            }
            (false, true) if is_removed(response) => self.created.remove(&response.watch_id),
            (false, _) => self.created.get(&response.watch_id).copied(),
        }
    }

    fn creation_answered(&mut self, server_id: i64) -> Option<i64> {
        let ours = if self.remove_creating(server_id) {
            self.server_uses_our_ids = true;
            Some(server_id)
        } else if !self.server_uses_our_ids && (self.abandoned == 0 || server_id == self.assigned_id_count - 1) {
            // The watch in flight has the last number. Any other number is a late response.
            self.creating.pop_front()
        } else {
            None
        };
        if ours.is_none() {
            // An unsolicited response is ignored.
            self.abandoned = self.abandoned.checked_sub(1)?;
        }
        self.server_assigns_ids |= server_id < FIRST_ID;
        let ours = ours.unwrap_or(server_id);
        self.created.insert(server_id, ours);
        Some(ours)
    }

    /// Whether the server has shown itself to be etcd's gRPC proxy, by creating a watch with an id of its own.
    ///
    /// This is not the negation of [`server_uses_our_ids`](Self::server_uses_our_ids): both are false until the first
    /// watch is created.
    pub(super) fn is_known_grpc_proxy(&self) -> bool {
        self.server_assigns_ids
    }

    /// Whether a response has shown that the server uses the ids that we request, as etcd itself does.
    pub(super) fn server_uses_our_ids(&self) -> bool {
        self.server_uses_our_ids
    }

    /// Whether a server that uses our ids has this watch.
    pub(super) fn is_created(&self, ours: i64) -> bool {
        self.created.contains_key(&ours)
    }

    pub(super) fn is_creating(&self) -> bool {
        !self.creating.is_empty()
    }

    /// The next watch that the server has refused to create, with the reason.
    pub(super) fn next_refusal(&mut self) -> Option<(i64, String)> {
        if self.refusals.len() < self.creating.len() {
            return None;
        }
        let reason = self.refusals.pop_front()?;
        self.creating.pop_front().map(|id| (id, reason))
    }

    /// Stops waiting for the response to the creation of `ours`, if it was sent.
    pub(super) fn give_up(&mut self, ours: i64) {
        if self.remove_creating(ours) {
            self.abandoned += 1;
            self.refusals.truncate(self.creating.len());
        }
    }

    /// Removes a watch from the creations in flight. Returns whether it was among them.
    fn remove_creating(&mut self, ours: i64) -> bool {
        let position = self.creating.iter().position(|id| *id == ours);
        position.and_then(|position| self.creating.remove(position)).is_some()
    }

    /// The server's id of a watch. None if it has not been created yet.
    pub(super) fn server_id(&self, ours: i64) -> Option<i64> {
        if self.server_uses_our_ids {
            return self.is_created(ours).then_some(ours);
        }
        // A watch that was created again has the higher id.
        self.created.iter().filter(|(_, id)| **id == ours).map(|(server_id, _)| *server_id).max()
    }
}

/// Whether the server has forgotten the watch. It keeps one that it has ended as compacted until the client cancels
/// that, and answers no progress request on the stream meanwhile.
fn is_removed(response: &WatchResponse) -> bool {
    response.canceled && response.compact_revision == 0
}

#[cfg(test)]
mod tests;
