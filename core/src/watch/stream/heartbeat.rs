//! When a silent watch stream is asked for a sign of life, with which message, and when it is given up. No I/O.
//!
//! Pings do not show that etcd is alive, because a proxy for HTTP/2 answers them itself. So the question goes on the stream.
//!
//! etcd does not answer a progress request if the stream has no watch, if one of its watches is catching up, or if one
//! starts after the store's revision (`progressIfSync`). The last is true of every new watch until somebody writes. In these
//! cases the stream gets the creation of a watch on an empty range, which etcd always refuses. That is not the usual
//! question, because etcd before 3.7 logs a warning for it once the stream's token has expired.
//!
//! etcd's gRPC proxy gets neither: old versions crash on a progress request (etcd #14151).

use std::time::Duration;

use crate::time::{BootTime, MAX_TIMER_DELAY};

/// After so much silence the stream is asked, and it has so long to answer.
const INTERVAL: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_millis(2500);

/// The same for a probe of the endpoint, which is a request.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// How to ask.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Question {
    Progress,
    EmptyWatch,
    /// A creation is in flight, so nothing more is sent.
    PendingCreation,
    /// A linearizable read at the stream's endpoint.
    Probe,
}

/// What the stream knows about its server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Server {
    /// Whether it is known not to be the gRPC proxy.
    pub(super) is_etcd: bool,
    pub(super) has_watches: bool,
    pub(super) is_creating: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Wait,
    Ask(Question),
    /// This question, which was asked at this time, has no answer on the stream.
    Unanswered(Question, BootTime),
}

#[derive(Debug)]
pub(super) struct Heartbeat {
    /// The last sign of life.
    heard_at: BootTime,
    asked: Option<(Question, BootTime)>,
    /// When to call [`Heartbeat::tick`].
    due: BootTime,
    /// The highest start revision of a watch on this stream, and the highest revision that its server has reported.
    highest_start: i64,
    revision: i64,
    /// How many refusals of empty watches are still to come.
    refusals: u32,
}

impl Heartbeat {
    pub(super) fn new(now: BootTime) -> Self {
        Self { heard_at: now, asked: None, due: now.plus(INTERVAL), highest_start: 0, revision: 0, refusals: 0 }
    }

    pub(super) fn heard_at(&self) -> BootTime {
        self.heard_at
    }

    /// The last sign of life, if it is older than that of a healthy stream to etcd can be.
    pub(super) fn silent_since(&self, now: BootTime) -> Option<BootTime> {
        (now > self.heard_at.plus(INTERVAL)).then_some(self.heard_at)
    }

    /// Only [`Heartbeat::tick`] changes this, so that an answer need not set a timer.
    pub(super) fn due(&self) -> BootTime {
        self.due
    }

    pub(super) fn creation_sent(&mut self, start_revision: i64) {
        self.highest_start = self.highest_start.max(start_revision);
    }

    pub(super) fn heard(&mut self, at: BootTime) {
        (self.heard_at, self.asked) = (at, None);
    }

    /// Records an answer. Returns true if it is the refusal of an empty watch, which concerns no other watch. etcd answers
    /// creations in order, and none was in flight when the empty one was sent.
    pub(super) fn answered(&mut self, revision: i64, is_refusal: bool, now: BootTime) -> bool {
        self.heard(now);
        self.revision = self.revision.max(revision);
        let is_ours = is_refusal && self.refusals > 0;
        self.refusals -= u32::from(is_ours);
        is_ours
    }

    pub(super) fn tick(&mut self, server: Server, now: BootTime) -> Action {
        let was_suspended = now > self.due.plus(MAX_TIMER_DELAY);
        if let Some((question, asked_at)) = self.asked {
            self.due = now.plus(TIMEOUT);
            // If this process did not run, the question may have left late, or the answer may be waiting.
            return if was_suspended { Action::Wait } else { Action::Unanswered(question, asked_at) };
        }
        let (interval, timeout) = if server.is_etcd { (INTERVAL, TIMEOUT) } else { (PROBE_INTERVAL, PROBE_TIMEOUT) };
        if now < self.heard_at.plus(interval) {
            self.due = self.heard_at.plus(interval);
            return Action::Wait;
        }
        let question = match server {
            Server { is_etcd: false, .. } => Question::Probe,
            Server { is_creating: true, .. } => Question::PendingCreation,
            Server { has_watches: true, .. } if self.highest_start <= self.revision => Question::Progress,
            Server { .. } => Question::EmptyWatch,
        };
        self.refusals += u32::from(question == Question::EmptyWatch);
        (self.asked, self.due) = (Some((question, now)), now.plus(timeout));
        Action::Ask(question)
    }
}

#[cfg(test)]
mod tests;
