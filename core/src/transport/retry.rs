//! Sends one unary request, and sends it again where that is safe: deadline, retries and hedged reads.
//!
//! The deadline covers all attempts. A request that was not sent is sent to another endpoint. A read that gets no
//! response for a second is also sent to another endpoint, and the first response is used. A write that was sent waits
//! for its own response, because only the server knows whether it was applied. A write that may be repeated is sent to
//! another endpoint after two seconds, if the first one does not answer a probe either: otherwise etcd is slow, and
//! more copies would make it slower. [`RetryPolicy`] decides; this file applies its decisions.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::{Bytes, BytesMut};
use prost::Message;
use tokio::time::sleep;
use tonic::Status;

use super::error_class;
use super::handle::Transport;
use super::http2::grpc;
use super::http2::message_body::OutgoingBody;
use super::in_flight::InFlightAttempts;
use super::retry_policy::{CallKind, RetryDecision, RetryPolicy};
use super::router::{self, SILENCE_TIMEOUT};
use super::token::TokenVersion;
use crate::error::{Error, ErrorKind, Result};
use crate::time::{Deadline, jittered};
use crate::wire::{Method, Request};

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
    pub(super) fn encode_request(&self, request: &impl Message) -> Result<Bytes> {
        grpc::encode_frame(request)
            .ok_or_else(|| self.error(ErrorKind::ResourceExhausted).with_detail("a request of 2 GiB or more"))
    }

    /// Decodes the response.
    pub(super) fn decode_response<R: Request>(&self, response: BytesMut) -> Result<R::Response> {
        R::Response::decode(response).map_err(|error| {
            // The request was executed even though its response cannot be decoded.
            self.error(ErrorKind::Malformed).with_source(error).with_maybe_applied(!self.kind.is_read())
        })
    }

    pub(super) fn server_error(&self, status: &Status, maybe_applied: bool) -> Error {
        error_class::into_error(self.op, self.key, status).with_maybe_applied(maybe_applied)
    }
}

pub(super) enum Outcome {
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
    pub(super) async fn call_without_token_renewal<R: Request>(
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
    pub(super) async fn send_with_retries(
        &self,
        call: &Call<'_>,
        method: Method,
        message: &Bytes,
        policy: &mut RetryPolicy,
    ) -> Outcome {
        let mut attempts = InFlightAttempts::new(call.sent);
        let mut last_failure = None;
        let mut next = RetryDecision::Start;
        loop {
            if next == RetryDecision::Start {
                if call.deadline.has_passed() {
                    // Do not send after the deadline: the response could still arrive before the timer fires.
                    return Outcome::Response(Err(deadline_error(call, policy, &attempts, last_failure)));
                }
                let message = OutgoingBody::Message(message.clone());
                if !attempts.is_empty() || last_failure.is_some() {
                    self.monitor().metrics().record_retry(call.op);
                }
                attempts.start(message, call.kind, |attempt| router::send_unary(&self.0.router, method, attempt));
                policy.on_attempt_started();
            }
            let wait = if let RetryDecision::Pause(pause) = next { jittered(pause) } else { SILENCE_TIMEOUT };
            let wait = call.deadline.remaining().map_or(wait, |left| left.min(wait));
            tokio::select! {
                biased;
                (attempt, result) = attempts.next_finished() => {
                    let status = match result {
                        Ok(response) => return Outcome::Response(Ok(response)),
                        Err(status) => status,
                    };
                    let lacks_token = attempt.target().is_some_and(|target| target.lacks_token);
                    next = policy.on_attempt_failed(error_class::classify(&status).for_request(lacks_token));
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
                        RetryDecision::Start | RetryDecision::Wait | RetryDecision::Pause(_) => {
                            tracing::debug!(op = call.op, why = error_class::root_message(&status), "retrying");
                            last_failure = Some(status);
                        }
                    }
                }
                () = sleep(wait) => {
                    if call.deadline.has_passed() {
                        return Outcome::Response(Err(deadline_error(call, policy, &attempts, last_failure)));
                    }
                    if let RetryDecision::Pause(_) = next {
                        next = RetryDecision::Start;
                        continue;
                    }
                    if attempts.any_has_progressed() {
                        next = RetryDecision::Wait;
                        continue;
                    }
                    let are_unresponsive = attempts.are_unresponsive();
                    next = policy.on_no_response(attempts.handle_no_response(call.kind), are_unresponsive);
                }
            }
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
