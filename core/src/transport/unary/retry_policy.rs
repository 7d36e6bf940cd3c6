//! Decides when a request is sent again: the decisions of [`retry`](super::retry) without clocks and I/O.
//!
//! A request consists of attempts. A read may have several in flight, and starts another one after any temporary
//! failure. A write has one at a time, and starts another one only if the first was certainly not applied.

use std::time::Duration;

use crate::transport::error_class::{ErrorClass, RetryAction, SendOutcome};
use crate::transport::timing::doubled;

/// What happens if the server receives a request twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallKind {
    /// A second copy is harmless, because a read changes nothing.
    Read,
    /// A read that prefers the member that serves the watches, because that member has already seen their events.
    ReadAtStreamEndpoint,
    /// A read of old revisions that may be compacted. That is an answer, and does not count as a failed request.
    ReadOfHistory,
    /// A second copy is harmful, so the request is sent again only if it was certainly not applied.
    Write,
    /// A write whose second copy changes nothing or can be undone: a lease grant with our own id, a revoke, a delete of
    /// a key with a given create revision, a publisher's write after one that may still arrive. Copies may arrive after
    /// the call has ended, and the caller must allow for that.
    Repeatable,
    /// A read of any size for which no caller has set a deadline. See [`CallKind::is_expensive`].
    Snapshot,
    /// A login. See [`CallKind::is_expensive`]. If it fails after it was sent, the caller pauses before the next.
    Login,
}

impl CallKind {
    pub(crate) fn is_read(self) -> bool {
        matches!(self, CallKind::Read | CallKind::ReadAtStreamEndpoint | CallKind::ReadOfHistory | CallKind::Snapshot)
    }

    /// Whether a second copy is harmless, but costs etcd or the network much. Once such a request was sent, its deadline
    /// does not end it, and [`Health`](crate::transport::endpoints::health::Health) decides about copies.
    pub(in crate::transport) fn is_expensive(self) -> bool {
        matches!(self, CallKind::Snapshot | CallKind::Login)
    }
}

/// What to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::transport) enum RetryDecision {
    /// Start another attempt, at an endpoint that no attempt in flight uses.
    Start,
    /// Start two attempts at once, which a proxy passes to different members.
    StartTwo,
    /// Wait for the attempts in flight.
    Wait,
    /// Start another attempt after this pause.
    Pause(Duration),
    /// Return the error.
    Stop,
    /// Renew the auth token first.
    NewToken,
}

/// The limit on attempts in flight. More would only add load to a cluster that is already in trouble.
pub(in crate::transport) const MAX_ATTEMPTS: u32 = 3;
const MIN_PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSE: Duration = Duration::from_millis(250);

#[derive(Clone, Debug)]
pub(in crate::transport) struct RetryPolicy {
    kind: CallKind,
    in_flight: u32,
    failures: u32,
    /// How often all attempts were considered lost.
    losses: u32,
    /// How often the current token was refused.
    token_refusals: u32,
    /// Whether an earlier attempt may have been applied.
    uncertain: bool,
}

impl RetryPolicy {
    pub(in crate::transport) fn new(kind: CallKind) -> Self {
        Self { kind, in_flight: 0, failures: 0, losses: 0, token_refusals: 0, uncertain: false }
    }

    pub(in crate::transport) fn on_attempt_started(&mut self) {
        self.in_flight += 1;
    }

    /// Call this when an attempt has failed. Returns what to do next. `token_may_work_elsewhere` is only called if the
    /// request could go on with a new token.
    pub(in crate::transport) fn on_attempt_failed(
        &mut self,
        class: ErrorClass,
        token_may_work_elsewhere: impl FnOnce() -> bool,
    ) -> RetryDecision {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.uncertain |= class.outcome == SendOutcome::Unknown;
        match class.action {
            RetryAction::None => RetryDecision::Stop,
            _ if self.kind == CallKind::Write && class.outcome == SendOutcome::Unknown => RetryDecision::Stop,
            RetryAction::NewToken => self.on_token_refused(token_may_work_elsewhere()),
            RetryAction::Retry if self.in_flight > 0 => RetryDecision::Wait,
            RetryAction::Retry if self.kind == CallKind::Login && self.uncertain => RetryDecision::Stop,
            RetryAction::Retry => {
                self.failures = self.failures.saturating_add(1);
                RetryDecision::Pause(doubled(MIN_PAUSE, self.failures - 1, MAX_PAUSE))
            }
        }
    }

    fn on_token_refused(&mut self, may_work_elsewhere: bool) -> RetryDecision {
        self.token_refusals += 1;
        if may_work_elsewhere && self.token_refusals < MAX_ATTEMPTS {
            return RetryDecision::Start;
        }
        self.token_refusals = 0;
        RetryDecision::NewToken
    }

    /// Call this when attempts were removed that will never be sent.
    pub(in crate::transport) fn on_attempts_withdrawn(&mut self, count: u32) {
        self.in_flight = self.in_flight.saturating_sub(count);
    }

    /// Call this when no response came for a while. `dropped` is the number of attempts that were removed to make room.
    /// `is_overtaken` says that something better has answered, so that etcd is not merely slow.
    pub(in crate::transport) fn on_no_response(&mut self, dropped: u32, is_overtaken: bool) -> RetryDecision {
        self.in_flight = self.in_flight.saturating_sub(dropped);
        self.uncertain |= self.kind != CallKind::Write && dropped > 0;
        match self.kind {
            CallKind::Write if self.in_flight > 0 => RetryDecision::Wait,
            CallKind::Repeatable | CallKind::Snapshot | CallKind::Login if self.in_flight > 0 && !is_overtaken => {
                RetryDecision::Wait
            }
            _ if self.in_flight >= MAX_ATTEMPTS => RetryDecision::Wait,
            _ => RetryDecision::Start,
        }
    }

    pub(in crate::transport) fn losses(&self) -> u32 {
        self.losses
    }

    /// Call this when a proxy has probably passed the attempts of a read to a frozen member.
    pub(in crate::transport) fn on_attempts_lost(&mut self, dropped: u32) -> RetryDecision {
        (self.in_flight, self.losses) = (self.in_flight.saturating_sub(dropped), self.losses + 1);
        RetryDecision::StartTwo
    }

    /// Call this when the other attempts are dropped; `sent` of them were sent.
    pub(in crate::transport) fn on_attempts_dropped(&mut self, sent: u32) {
        self.uncertain |= sent > 0;
        self.in_flight = 0;
    }

    /// Whether the request may have been applied if it is abandoned now, while `sent` of the attempts in flight have
    /// been sent.
    pub(in crate::transport) fn maybe_applied(&self, sent: u32) -> bool {
        !self.kind.is_read() && (self.uncertain || sent > 0)
    }
}

#[cfg(test)]
mod tests;
