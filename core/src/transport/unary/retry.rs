//! Sends one unary request, and sends it again where that is safe: deadline, retries and hedged reads.
//!
//! The deadline covers all attempts. But it does not end an expensive request (a snapshot or a login) while an attempt
//! that was sent is in flight.
//!
//! A request that was not sent is sent to another endpoint. A read that gets no response for a second is also sent to
//! another endpoint, and the first response is used. A write that was sent waits for its own response, because only the
//! server knows whether it was applied. A write that may be repeated is sent to another endpoint only if that has
//! overtaken the first: otherwise etcd is slow, and more copies would make it slower.
//! It is also copied once for each new leader of etcd, to a member that has reported that leader, because what a member
//! has passed to the old one may be lost. So is a read that only the leader answers.
//!
//! [`RetryPolicy`] decides, [`RetryState`] applies its decisions, and this file waits for the events.

mod state;

use std::ops::ControlFlow::Break;
use std::sync::atomic::AtomicBool;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use prost::Message;
use tokio::time::sleep;
use tonic::Status;

use self::state::RetryState;
use super::retry_policy::{CallKind, RetryPolicy};
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::time::Deadline;
use crate::transport::endpoints::health::EndpointId;
use crate::transport::error_class;
use crate::transport::handle::Transport;
use crate::transport::http2::grpc;
use crate::transport::routing::router::{self, LeaderNeed};
use crate::transport::token::TokenVersion;
use crate::transport::wire::{Method, Request};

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
        let leader = match call.kind {
            _ if !needs_leader => LeaderNeed::None,
            CallKind::Write => LeaderNeed::Alive,
            _ => LeaderNeed::Known,
        };
        loop {
            while state.is_attempt_due() {
                if call.kind == CallKind::Write && self.0.router.shared.health().holds_back_writes() {
                    Box::pin(self.wait_until_writable(call.deadline)).await;
                }
                // Do not send after the deadline: the response could still arrive before the timer fires.
                if let Break(outcome) = state.check_deadline() {
                    return outcome;
                }
                state.start_attempt(|attempt| router::send_unary(&self.0.router, method, leader, attempt));
            }
            let wait = state.time_to_wait();
            // None until the request has been silent. With None, the arm for a new leader never completes.
            let silent_in_term = state.silent_in_term();
            let flow = tokio::select! {
                biased;
                (attempt, result) = state.attempts.next_finished() => match result {
                    Ok(response) => Break(state.on_response(&attempt, response)),
                    Err(status) => state.on_failure(&attempt, status),
                },
                in_old_term = self.wait_for_leader_after(silent_in_term) => {
                    state.on_new_leader(in_old_term);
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
        let mut terms = self.0.router.shared.term.subscribe();
        let endpoints = self.endpoints();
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
