//! Sends one unary request, and sends it again where that is safe: deadline, retries and hedged reads.
//!
//! The deadline covers all attempts. A request that was not sent is sent to another endpoint. A read that gets no
//! response for a second is also sent to another endpoint, and the first response is used. A write that was sent waits
//! for its own response, because only the server knows whether it was applied. A write that may be repeated is sent to
//! another endpoint only if that has overtaken the first: otherwise etcd is slow, and more copies would make it slower.
//! It is also copied once for each new leader of etcd, to a member that has reported that leader, because what a member
//! has passed to the old one may be lost. So is a read that only the leader answers.
//! [`RetryPolicy`] decides; this file applies its decisions.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use prost::Message;
use tokio::time::sleep;
use tonic::Status;

use super::in_flight::InFlightAttempts;
use super::retry_policy::{CallKind, RetryDecision, RetryPolicy};
use crate::base::error::{Error, ErrorKind, Result, printable};
use crate::base::time::{Deadline, SuspendAwareInstant, jittered};
use crate::transport::endpoints::endpoint::CheckReason;
use crate::transport::endpoints::health::EndpointId;
use crate::transport::error_class;
use crate::transport::handle::Transport;
use crate::transport::http2::grpc;
use crate::transport::http2::message_body::OutgoingBody;
use crate::transport::routing::attempt::Attempt;
use crate::transport::routing::router;
use crate::transport::timing::{QUICK_ROUND_TRIP, SILENCE_TIMEOUT};
use crate::transport::token::TokenVersion;
use crate::transport::wire::{Method, Request};

const LOG: &str = "gocore_etcd_core::transport::retry";

/// What retries and errors need to know about a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call<'a> {
    pub(crate) op: &'static str,
    /// Included in errors; may be empty.
    pub(crate) key: &'a [u8],
    pub(crate) deadline: Deadline,
    pub(crate) kind: CallKind,
    /// Set to true once the request may have reached a server. For callers that may drop the future, which then returns
    /// no error that says so.
    pub(crate) sent: Option<&'a AtomicBool>,
}

impl Call<'_> {
    fn error(&self, kind: ErrorKind) -> Error {
        let error = Error::new(kind, self.op);
        if self.key.is_empty() { error } else { error.with_key(self.key) }
    }

    /// Encodes the request.
    pub(in crate::transport) fn encode_request(&self, request: &impl Message) -> Result<Bytes> {
        grpc::encode_frame(request)
            .ok_or_else(|| self.error(ErrorKind::ResourceExhausted).with_detail("a request of 2 GiB or more"))
    }

    /// Decodes the response.
    pub(in crate::transport) fn decode_response<R: Request>(&self, response: BytesMut) -> Result<R::Response> {
        R::Response::decode(response).map_err(|error| {
            // The request was executed even though its response cannot be decoded.
            self.error(ErrorKind::Malformed).with_source(error).with_maybe_applied(!self.kind.is_read())
        })
    }

    pub(in crate::transport) fn server_error(&self, status: &Status, maybe_applied: bool) -> Error {
        error_class::into_error(self.op, self.key, status).with_maybe_applied(maybe_applied)
    }
}

pub(in crate::transport) enum Outcome {
    Response(Result<BytesMut>),
    /// The server refused the request because the auth token of this version is stale.
    StaleToken(TokenVersion, Status),
}

impl Transport {
    /// Sends one request. Retries it, also at other endpoints, as `call` allows, but never with another token.
    ///
    /// # Errors
    /// Same as for [`call`](Self::call), and `Unauthenticated` if the token is stale.
    ///
    /// # Cancel safety
    /// As for [`call`](Self::call).
    pub(in crate::transport) async fn call_without_token_renewal<R: Request>(
        &self,
        call: Call<'_>,
        request: &R,
    ) -> Result<R::Response> {
        let message = call.encode_request(request)?;
        let mut policy = RetryPolicy::new(call.kind);
        match self.send_with_retries(&call, R::METHOD, &message, &mut policy).await {
            Outcome::Response(response) => call.decode_response::<R>(response?),
            // The 0 is the number of sent attempts that are still in flight.
            Outcome::StaleToken(_, status) => Err(call.server_error(&status, policy.maybe_applied(0))),
        }
    }

    /// Sends the request until it is answered, cannot be sent again, or is refused because of its token.
    pub(in crate::transport) async fn send_with_retries(
        &self,
        call: &Call<'_>,
        method: Method,
        message: &Bytes,
        policy: &mut RetryPolicy,
    ) -> Outcome {
        let mut state = RetryState::new(self, call, method, message, policy);
        let needs_leader = !call.kind.is_read() && !method.is_raw;
        loop {
            while state.is_attempt_due() {
                if call.kind == CallKind::Write && self.0.router.shared.health().holds_back_writes() {
                    Box::pin(self.wait_until_writable(call.deadline)).await;
                }
                // Do not send after the deadline: the response could still arrive before the timer fires.
                if let Break(outcome) = state.check_deadline() {
                    return outcome;
                }
                state.start_attempt(|attempt| router::send_unary(&self.0.router, method, needs_leader, attempt));
            }
            let (wait, silent_in_term) = (state.time_to_wait(), state.silent_in_term());
            let flow = tokio::select! {
                biased;
                (attempt, result) = state.attempts.next_finished() => match result {
                    Ok(response) => Break(state.on_response(&attempt, response)),
                    Err(status) => state.on_failure(&attempt, status),
                },
                others = self.wait_for_leader_after(silent_in_term) => {
                    state.on_new_leader(others);
                    continue;
                }
                () = sleep(wait) => state.on_timer(wait),
            };
            if let Break(outcome) = flow {
                return outcome;
            }
        }
    }

    /// Waits until a response has shown a leader of a later term; forever without a term. Returns the endpoints that
    /// have not reported that leader.
    pub(in crate::transport) async fn wait_for_leader_after(&self, term: Option<u64>) -> Vec<EndpointId> {
        let Some(term) = term else { return std::future::pending().await };
        let (mut terms, endpoints) = (self.0.router.shared.term.subscribe(), self.endpoints());
        // A client that closes has no tasks for checks.
        let asking = join_all(endpoints.iter().map(|endpoint| endpoint.ask_for_term()));
        tokio::select! {
            // Never fails: `self` owns the sender.
            _ = Box::pin(terms.wait_for(|current| *current > term)) => {}
            _ = asking, if self.0.tasks.is_closing() && !endpoints.is_empty() => {}
        }
        endpoints.iter().filter(|endpoint| endpoint.term() <= term).map(|endpoint| endpoint.id()).collect()
    }

    /// Waits while writes are held back. A client that closes has no probes to wait for.
    async fn wait_until_writable(&self, deadline: Deadline) {
        tokio::select! {
            () = self.0.router.shared.wait_until_health(|health| !health.holds_back_writes()) => {}
            () = self.0.tasks.closing() => {}
            () = deadline.wait_until_passed() => {}
        }
    }
}

/// A long time in which nothing was sent, and nothing has arrived.
#[derive(Clone, Copy)]
struct Silence {
    since: SuspendAwareInstant,
    /// A random number for the pause before a copy.
    jitter: f64,
}

/// One request while it has one token. A method that returns `Break` ends it.
struct RetryState<'a, F> {
    transport: &'a Transport,
    call: &'a Call<'a>,
    message: &'a Bytes,
    policy: &'a mut RetryPolicy,
    attempts: InFlightAttempts<'a, F>,
    /// What is left to do of the policy's last decision.
    next: RetryDecision,
    last_failure: Option<Status>,
    silence: Option<Silence>,
    /// Whether it is copied for each new leader of etcd, once it is silent.
    follows_leader: bool,
    /// Whether a new leader would get a copy now.
    awaits_leader: bool,
    /// The endpoints that this copy avoids.
    in_old_term: Option<Vec<EndpointId>>,
}

impl<'a, F: Future> RetryState<'a, F> {
    fn new(
        transport: &'a Transport,
        call: &'a Call<'a>,
        method: Method,
        message: &'a Bytes,
        policy: &'a mut RetryPolicy,
    ) -> Self {
        Self {
            transport,
            call,
            message,
            policy,
            attempts: InFlightAttempts::new(call.sent),
            next: RetryDecision::Start,
            last_failure: None,
            silence: None,
            follows_leader: call.kind == CallKind::Repeatable || method.is_read_at_leader,
            awaits_leader: false,
            in_old_term: None,
        }
    }

    fn is_attempt_due(&self) -> bool {
        matches!(self.next, RetryDecision::Start | RetryDecision::StartTwo)
    }

    fn check_deadline(&self) -> ControlFlow<Outcome> {
        if self.deadline().has_passed() { Break(Outcome::Response(Err(self.deadline_error()))) } else { Continue(()) }
    }

    fn start_attempt(&mut self, send: impl FnOnce(Arc<Attempt>) -> F) {
        if !self.attempts.is_empty() || self.last_failure.is_some() {
            self.transport.monitor().metrics().record_retry(self.call.op);
        }
        let message = OutgoingBody::Message(self.message.clone());
        let avoid = self.in_old_term.take().unwrap_or_else(|| self.attempts.endpoints());
        self.attempts.start(Attempt::new(message, avoid, self.call.kind == CallKind::ReadAtStreamEndpoint), send);
        self.policy.on_attempt_started();
        self.silence = None;
        self.next = if self.next == RetryDecision::StartTwo { RetryDecision::Start } else { RetryDecision::Wait };
    }

    /// When to call [`on_timer`](Self::on_timer), unless something else happens first.
    fn time_to_wait(&self) -> Duration {
        let wait = match self.next {
            RetryDecision::Pause(pause) => jittered(pause),
            // A failover follows a round trip after the verdict of the probe.
            _ if self.silence.is_some() => SILENCE_TIMEOUT + QUICK_ROUND_TRIP / 5 + self.transport.slowness(),
            _ => SILENCE_TIMEOUT + self.transport.slowness(),
        };
        self.deadline().remaining().map_or(wait, |left| left.min(wait))
    }

    /// The raft term after which a leader is new to this request. None if a new leader would get no copy.
    fn silent_in_term(&self) -> Option<u64> {
        self.awaits_leader.then(|| self.attempts.term()).flatten()
    }

    fn on_response(&self, attempt: &Attempt, response: BytesMut) -> Outcome {
        if self.call.kind == CallKind::Login {
            self.transport.0.router.record_login(attempt);
        }
        Outcome::Response(Ok(response))
    }

    fn on_failure(&mut self, attempt: &Attempt, status: Status) -> ControlFlow<Outcome> {
        let lacks_token = attempt.target().is_some_and(|target| target.lacks_token);
        let class = error_class::classify(&status).for_request(lacks_token);
        let token_may_work_elsewhere = || self.transport.0.router.may_try_token_elsewhere(attempt, status.message());
        self.next = self.policy.on_attempt_failed(class, token_may_work_elsewhere);
        if self.policy.maybe_applied(0)
            && let Some(sent) = self.call.sent
        {
            sent.store(true, Ordering::Relaxed);
        }
        match self.next {
            RetryDecision::Stop => {
                self.abandon_attempts();
                let error = self.call.server_error(&status, self.policy.maybe_applied(0));
                Break(Outcome::Response(Err(with_size_detail(error, &status, self.message.len()))))
            }
            RetryDecision::NewToken => {
                self.abandon_attempts();
                let version = attempt.target().map_or(self.transport.token_version(), |target| target.token);
                Break(Outcome::StaleToken(version, status))
            }
            RetryDecision::Start | RetryDecision::StartTwo | RetryDecision::Wait | RetryDecision::Pause(_) => {
                tracing::debug!(target: LOG, op = self.call.op, why = error_class::root_message(&status), "retrying");
                self.last_failure = Some(status);
                Continue(())
            }
        }
    }

    /// `others` are the endpoints that have not reported the new leader.
    fn on_new_leader(&mut self, others: Vec<EndpointId>) {
        self.awaits_leader = false;
        self.in_old_term = Some(others);
        self.next = self.policy.on_no_response(self.attempts.make_room(true), true);
    }

    fn on_timer(&mut self, waited: Duration) -> ControlFlow<Outcome> {
        self.check_deadline()?;
        if let RetryDecision::Pause(_) = self.next {
            self.next = RetryDecision::Start;
        } else if self.attempts.any_has_progressed() {
            self.transport.0.router.shared.health().record_slow_download(SuspendAwareInstant::now());
            self.silence = None;
        } else {
            self.on_silence(waited);
        }
        Continue(())
    }

    fn on_silence(&mut self, waited: Duration) {
        let begin = || Silence { since: SuspendAwareInstant::now().minus(waited), jitter: fastrand::f64() };
        let silence = *self.silence.get_or_insert_with(begin);
        if self.follows_leader {
            self.awaits_leader = true;
            self.attempts.ask_for_term();
        }
        self.next = self.decide_after(silence);
    }

    /// Asks the policy what follows if all attempts are silent.
    fn decide_after(&mut self, Silence { since, jitter }: Silence) -> RetryDecision {
        let Self { transport, call, attempts, policy, .. } = self;
        policy.on_attempts_withdrawn(attempts.handle_no_response());
        let Some(request) = attempts.as_slow_request(since).filter(|_| call.kind.is_expensive()) else {
            let are_overtaken = attempts.are_overtaken();
            return policy.on_no_response(attempts.make_room(false), are_overtaken);
        };
        let (shared, now) = (&transport.0.router.shared, SuspendAwareInstant::now());
        let is_queued = call.kind == CallKind::Snapshot && shared.health().is_downloading(now);
        if call.kind == CallKind::Snapshot && !is_queued {
            attempts.request_check(CheckReason::SilentSnapshot);
            if shared.health().is_probably_lost(request, policy.losses(), now) {
                tracing::debug!(target: LOG, op = call.op, "a proxy loses requests; sending this one again");
                return policy.on_attempts_lost(attempts.keep_oldest());
            }
        }
        let should_copy = !is_queued && shared.health().should_copy(request, now, jitter);
        if should_copy && request.attempts > 1 {
            let (op, key) = (call.op, printable(call.key));
            tracing::warn!(
                target: LOG, op, key, "etcd answers probes, but no attempt at this request; sending it again"
            );
        }
        policy.on_no_response(if should_copy { attempts.make_room(true) } else { 0 }, should_copy)
    }

    fn abandon_attempts(&mut self) {
        self.policy.on_attempts_dropped(self.attempts.withdraw_unsent_and_count_sent());
    }

    fn deadline(&self) -> Deadline {
        if self.call.kind.is_expensive() && self.attempts.any_was_sent() { Deadline::NEVER } else { self.call.deadline }
    }

    /// The error when the deadline has passed, either with attempts in flight or in a pause after the last one failed.
    fn deadline_error(&self) -> Error {
        let maybe_applied = self.policy.maybe_applied(self.attempts.withdraw_unsent_and_count_sent());
        let timed_out = || self.call.error(ErrorKind::DeadlineExceeded).with_maybe_applied(maybe_applied);
        match &self.last_failure {
            Some(status) if self.attempts.is_empty() => self.call.server_error(status, maybe_applied),
            Some(cause) => timed_out().with_source(error_class::root_message(cause)),
            None => timed_out().with_detail("no answer"),
        }
    }
}

/// Adds the size of the request and the name of the server's setting. etcd's own message names neither.
fn with_size_detail(error: Error, status: &Status, size: usize) -> Error {
    match error_class::exceeded_limit(status) {
        Some(limit) => error.with_detail(format!("the request has {size} bytes; {limit}")),
        None => error,
    }
}
