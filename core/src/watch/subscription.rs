//! One watch, as its stream sees it: what to ask the server for, and what its responses mean for the consumer.

use std::sync::Arc;
use std::time::Duration;

use super::ResyncCause;
use super::buffer::Buffer;
use super::cursor::{Cursor, Message, Step};
use crate::error::printable;
use crate::time::SuspendAwareInstant;
use crate::wire::{WatchRequest, WatchResponse};

/// The start revision that stands for the current revision.
const NOW: i64 = 0;

/// How long after its snapshot a watch assumes that a member with a lower revision only lags, if no stream has failed.
const MAX_LAG: Duration = Duration::from_secs(1);

/// What a response means for its watch.
pub(super) enum Progress {
    Continues,
    /// Changes are missing, so the consumer starts a new watch with a snapshot.
    NeedsSnapshot,
    /// The server refused the watch, or ended it.
    Refused,
}

/// One watch, as its stream sees it.
#[derive(Debug)]
pub(super) struct Subscription {
    id: i64,
    /// The watch's position in etcd's history of revisions.
    cursor: Cursor,
    began: SuspendAwareInstant,
    /// The queue from which the consumer reads.
    buffer: Arc<Buffer>,
    /// The connection state that the consumer received last; None if it received none.
    connected: Option<bool>,
    /// Whether the server has answered the create request on the current stream.
    is_answered: bool,
    /// Whether a warning was logged that the server ended this watch.
    warned: bool,
}

impl Subscription {
    /// `connected` is the state that the consumer received last.
    pub(super) fn new(id: i64, cursor: Cursor, buffer: Arc<Buffer>, connected: Option<bool>) -> Self {
        Self { id, cursor, began: SuspendAwareInstant::now(), buffer, connected, is_answered: false, warned: false }
    }

    pub(super) fn id(&self) -> i64 {
        self.id
    }

    /// Whether the server has answered the create request on the current stream.
    pub(super) fn is_answered(&self) -> bool {
        self.is_answered
    }

    /// The watch is created again, on another stream.
    pub(super) fn reset_for_new_stream(&mut self) {
        self.is_answered = false;
    }

    /// Passes a response to the consumer. Returns whether the watch continues.
    pub(super) fn handle_response(&mut self, response: WatchResponse) -> Progress {
        self.is_answered = true;
        if response.created && self.began.elapsed() > MAX_LAG {
            self.cursor.expect_no_lag();
        }
        let reason = response.cancel_reason.clone();
        match self.cursor.step(Message::from(response)) {
            Step::Deliver(changes) => {
                self.set_connected(true);
                if !changes.is_empty() && self.buffer.push(changes) {
                    let key = printable(&self.buffer.target.key);
                    tracing::warn!(key, "a slow consumer gets only the newest change of each key, or a new snapshot");
                }
                Progress::Continues
            }
            Step::ChangedBeforeStart => {
                self.set_connected(true);
                self.buffer.mark_changed_before_start();
                Progress::Continues
            }
            Step::Invalidated(why) => {
                self.invalidate(why);
                Progress::NeedsSnapshot
            }
            Step::CanceledByServer => {
                self.refused(&reason);
                Progress::Refused
            }
        }
    }

    /// The consumer must start again with a snapshot.
    pub(super) fn invalidate(&self, why: ResyncCause) {
        self.buffer.invalidate(why);
    }

    pub(super) fn set_connected(&mut self, connected: bool) {
        if !connected {
            self.cursor.expect_no_lag();
        }
        self.buffer.set_disconnected_since((!connected).then(SuspendAwareInstant::now));
        if self.connected.unwrap_or(false) != connected {
            self.connected = Some(connected);
            self.buffer.set_connected(connected);
        }
    }

    /// The stream has stopped answering. The watch counts as disconnected since `last_activity`.
    pub(super) fn mark_unresponsive(&self, last_activity: SuspendAwareInstant) {
        self.buffer.set_disconnected_since(Some(last_activity));
    }

    /// The server refused the watch, or ended it.
    pub(super) fn refused(&mut self, reason: &str) {
        self.is_answered = true;
        self.set_connected(false);
        if !std::mem::replace(&mut self.warned, true) {
            tracing::warn!(reason, "the server refused a watch; it starts again with a snapshot");
        }
    }

    /// Ends the subscription, because the server did not answer its create request. The consumer learns that the watch
    /// is not connected, also if it never was.
    pub(super) fn give_up(self) {
        if self.connected != Some(false) {
            self.buffer.set_connected(false);
        }
        self.invalidate(ResyncCause::Unanswered);
    }

    pub(super) fn start_revision(&self) -> i64 {
        self.cursor.start_revision().unwrap_or(NOW)
    }

    pub(super) fn request(&self) -> WatchRequest {
        let target = &self.buffer.target;
        WatchRequest::create(self.id, &target.key, &target.end, self.start_revision(), target.prev_kv)
    }
}
