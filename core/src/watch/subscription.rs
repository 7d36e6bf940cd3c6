//! One watch, as its stream sees it: what to ask the server for, and what its responses mean for the consumer.

use std::sync::Arc;
use std::time::Duration;

use super::buffer::Buffer;
use super::cursor::{Cursor, Message, Step};
use super::fragments::{Fragments, LARGE_CHANGE_BYTES};
use super::recovery::Interruption;
use super::{ResyncCause, Watches};
use crate::time::SuspendAwareInstant;
use crate::wire::{WatchRequest, WatchResponse};

/// The start revision that stands for the current revision.
const NOW: i64 = 0;

/// How long after its snapshot a watch assumes that a member with a lower revision only lags, if no stream has failed.
const MAX_LAG: Duration = Duration::from_secs(1);

/// What a response means for its watch.
pub(super) enum Progress {
    Continues,
    /// Changes are missing, or the buffer is full. The consumer starts a new subscription.
    Ended,
    /// The server refused the watch, or ended it.
    Refused,
}

/// One watch, as its stream sees it.
#[derive(Debug)]
pub(super) struct Subscription {
    id: i64,
    /// The watch's position in etcd's history of revisions.
    cursor: Cursor,
    fragments: Fragments,
    began: SuspendAwareInstant,
    /// The queue from which the consumer reads.
    buffer: Arc<Buffer>,
    /// The connection state that the consumer received last; None if it received none.
    connected: Option<bool>,
    /// Whether the server has answered the create request on the current stream.
    is_answered: bool,
    /// Whether a warning was logged that the server ended this watch.
    warned: bool,
    /// For a lossless watch, which starts a read as soon as it fails.
    lossless: Option<Watches>,
}

impl Subscription {
    /// `connected` is the state that the consumer received last.
    pub(super) fn new(
        id: i64,
        cursor: Cursor,
        buffer: Arc<Buffer>,
        connected: Option<bool>,
        lossless: Option<Watches>,
    ) -> Self {
        let (began, fragments) = (SuspendAwareInstant::now(), Fragments::default());
        Self { id, cursor, fragments, began, buffer, connected, is_answered: false, warned: false, lossless }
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
        (self.fragments, self.cursor.wants_fragments) = (Fragments::default(), false);
    }

    /// Passes a response to the consumer. Returns whether the watch continues.
    pub(super) fn handle_response(&mut self, response: WatchResponse) -> Progress {
        self.is_answered = true;
        let Some(response) = self.fragments.join(response) else { return Progress::Continues };
        if response.created && self.began.elapsed() > MAX_LAG {
            self.cursor.expect_no_lag();
        }
        let reason = response.cancel_reason.clone();
        let message = Message::from(response);
        let available_from = if message.compact_revision > 0 { message.compact_revision } else { message.revision };
        match self.cursor.step(message) {
            Step::Deliver(changes) => {
                self.set_connected(true);
                if !changes.is_empty() && self.buffer.push(changes).is_break() {
                    self.cursor.wants_fragments = self.buffer.average_size() >= LARGE_CHANGE_BYTES;
                    self.buffer.interrupt(Interruption::Paused(self.cursor.clone()));
                    return Progress::Ended;
                }
                Progress::Continues
            }
            Step::ChangedBeforeStart => {
                self.set_connected(true);
                self.buffer.mark_changed_before_start();
                Progress::Continues
            }
            Step::Invalidated(why) => {
                self.end(why, available_from);
                Progress::Ended
            }
            Step::CanceledByServer => {
                self.refused(&reason);
                Progress::Refused
            }
        }
    }

    /// The consumer must start again: with a snapshot or, if the watch is lossless, where it is.
    pub(super) fn invalidate(&self, why: ResyncCause) {
        self.end(why, 0);
    }

    /// `available_from` is the revision at which a new watch can start, if the server has named it.
    fn end(&self, why: ResyncCause, available_from: i64) {
        let Some(watches) = &self.lossless else { return self.buffer.invalidate(why) };
        self.buffer.interrupt(Interruption::new(why, available_from, &self.cursor, watches, &self.buffer.target));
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
            tracing::warn!(reason, "the server refused a watch; it starts again");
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
        WatchRequest::create(
            self.id,
            &target.key,
            &target.end,
            self.start_revision(),
            target.prev_kv,
            self.cursor.wants_fragments,
        )
    }
}
