//! Sends one unary request, and sends it again where that is safe: deadline, retries and hedged reads.
//!
//! The deadline covers all attempts. A request that was not sent is sent to another endpoint. A read that gets no
//! response for a second is also sent to another endpoint, and the first response is used. A write that was sent waits
//! for its own response, because only the server knows whether it was applied. A write that may be repeated is sent to
//! another endpoint only if that has overtaken the first: otherwise etcd is slow, and more copies would make it slower.
//! It is also copied once for each new leader of etcd, to a member that has reported that leader, because what a member
//! has passed to the old one may be lost. So is a read that only the leader answers.
//! [`RetryPolicy`] decides; this file applies its decisions.

use std::sync::atomic::{AtomicBool, Ordering};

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
        let mut attempts = InFlightAttempts::new(call.sent);
        let mut last_failure = None;
        let mut next = RetryDecision::Start;
        // Since when nothing was sent or has arrived, once that is long; and a random number for the pause.
        let mut silence = None;
        let deadline = |attempts: &InFlightAttempts<'_, _>| match call.kind.is_expensive() && attempts.any_was_sent() {
            true => Deadline::NEVER,
            false => call.deadline,
        };
        let needs_leader = !call.kind.is_read() && !method.is_raw;
        let follows_leader = call.kind == CallKind::Repeatable || method.is_read_at_leader;
        // Whether a new leader would get a copy, and the endpoints that this copy avoids.
        let (mut awaits_leader, mut in_old_term) = (false, None);
        loop {
            while matches!(next, RetryDecision::Start | RetryDecision::StartTwo) {
                if call.kind == CallKind::Write && self.0.router.shared.health().holds_back_writes() {
                    Box::pin(self.wait_until_writable(call.deadline)).await;
                }
                if deadline(&attempts).has_passed() {
                    // Do not send after the deadline: the response could still arrive before the timer fires.
                    return Outcome::Response(Err(deadline_error(call, policy, &attempts, last_failure)));
                }
                let message = OutgoingBody::Message(message.clone());
                if !attempts.is_empty() || last_failure.is_some() {
                    self.monitor().metrics().record_retry(call.op);
                }
                let avoid = in_old_term.take().unwrap_or_else(|| attempts.endpoints());
                attempts.start(Attempt::new(message, avoid, call.kind == CallKind::ReadAtStreamEndpoint), |attempt| {
                    router::send_unary(&self.0.router, method, needs_leader, attempt)
                });
                policy.on_attempt_started();
                silence = None;
                next = if next == RetryDecision::StartTwo { RetryDecision::Start } else { RetryDecision::Wait };
            }
            let wait = match next {
                RetryDecision::Pause(pause) => jittered(pause),
                // A failover follows a round trip after the verdict of the probe.
                _ if silence.is_some() => SILENCE_TIMEOUT + QUICK_ROUND_TRIP / 5 + self.slowness(),
                _ => SILENCE_TIMEOUT + self.slowness(),
            };
            let wait = deadline(&attempts).remaining().map_or(wait, |left| left.min(wait));
            let silent_in_term = awaits_leader.then(|| attempts.term()).flatten();
            tokio::select! {
                biased;
                (attempt, result) = attempts.next_finished() => {
                    let status = match result {
                        Ok(response) => {
                            if call.kind == CallKind::Login {
                                self.0.router.record_login(&attempt);
                            }
                            return Outcome::Response(Ok(response));
                        }
                        Err(status) => status,
                    };
                    let lacks_token = attempt.target().is_some_and(|target| target.lacks_token);
                    let class = error_class::classify(&status).for_request(lacks_token);
                    let token_may_work_elsewhere = || self.0.router.may_try_token_elsewhere(&attempt, status.message());
                    next = policy.on_attempt_failed(class, token_may_work_elsewhere);
                    if policy.maybe_applied(0)
                        && let Some(sent) = call.sent
                    {
                        sent.store(true, Ordering::Relaxed);
                    }
                    if matches!(next, RetryDecision::Stop | RetryDecision::NewToken) {
                        policy.on_attempts_dropped(attempts.withdraw_unsent_and_count_sent());
                    }
                    match next {
                        RetryDecision::Stop => {
                            let error = call.server_error(&status, policy.maybe_applied(0));
                            return Outcome::Response(Err(with_size_detail(error, &status, message.len())));
                        }
                        RetryDecision::NewToken => {
                            let version = attempt.target().map_or(self.token_version(), |target| target.token);
                            return Outcome::StaleToken(version, status);
                        }
                        RetryDecision::Start | RetryDecision::StartTwo | RetryDecision::Wait | RetryDecision::Pause(_) => {
                            tracing::debug!(
                                target: LOG, op = call.op, why = error_class::root_message(&status), "retrying"
                            );
                            last_failure = Some(status);
                        }
                    }
                }
                others = self.wait_for_leader_after(silent_in_term) => {
                    awaits_leader = false;
                    in_old_term = Some(others);
                    next = policy.on_no_response(attempts.make_room(true), true);
                }
                () = sleep(wait) => {
                    if deadline(&attempts).has_passed() {
                        return Outcome::Response(Err(deadline_error(call, policy, &attempts, last_failure)));
                    }
                    if let RetryDecision::Pause(_) = next {
                        next = RetryDecision::Start;
                        continue;
                    }
                    if attempts.any_has_progressed() {
                        self.0.router.shared.health().record_slow_download(SuspendAwareInstant::now());
                        (next, silence) = (RetryDecision::Wait, None);
                        continue;
                    }
                    let silence = *silence.get_or_insert_with(|| (SuspendAwareInstant::now().minus(wait), fastrand::f64()));
                    if follows_leader {
                        awaits_leader = true;
                        attempts.ask_for_term();
                    }
                    next = self.handle_silence(call, &mut attempts, policy, silence);
                }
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

    /// Decides what follows if all attempts are silent.
    fn handle_silence<F>(
        &self,
        call: &Call<'_>,
        attempts: &mut InFlightAttempts<'_, F>,
        policy: &mut RetryPolicy,
        (since, jitter): (SuspendAwareInstant, f64),
    ) -> RetryDecision {
        policy.on_attempts_withdrawn(attempts.handle_no_response());
        let Some(request) = attempts.as_slow_request(since).filter(|_| call.kind.is_expensive()) else {
            let are_overtaken = attempts.are_overtaken();
            return policy.on_no_response(attempts.make_room(false), are_overtaken);
        };
        let (shared, now) = (&self.0.router.shared, SuspendAwareInstant::now());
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
}

/// Adds the size of the request and the name of the server's setting. etcd's own message names neither.
fn with_size_detail(error: Error, status: &Status, size: usize) -> Error {
    match error_class::exceeded_limit(status) {
        Some(limit) => error.with_detail(format!("the request has {size} bytes; {limit}")),
        None => error,
    }
}

/// The error when the deadline has passed, either with attempts in flight or in a pause after the last one failed.
fn deadline_error<F>(
    call: &Call<'_>,
    policy: &RetryPolicy,
    attempts: &InFlightAttempts<'_, F>,
    last_failure: Option<Status>,
) -> Error {
    let maybe_applied = policy.maybe_applied(attempts.withdraw_unsent_and_count_sent());
    match last_failure {
        Some(status) if attempts.is_empty() => call.server_error(&status, maybe_applied),
        last_failure => {
            let error = call.error(ErrorKind::DeadlineExceeded).with_maybe_applied(maybe_applied);
            match last_failure {
                Some(cause) => error.with_source(error_class::root_message(&cause)),
                None => error.with_detail("no answer"),
            }
        }
    }
}
