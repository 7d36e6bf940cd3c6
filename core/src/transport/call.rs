//! One unary request, as the rest of the library sends it: with retries, a new auth token where necessary, and metrics.
//!
//! When several requests are refused with the same stale token, the token is renewed once.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::time::sleep;
use tracing::Instrument;

use super::error_class;
use super::handle::Transport;
use super::retry::{Call, Outcome};
use super::retry_policy::RetryPolicy;
use crate::error::{ErrorKind, Result, printable};
use crate::time::{SuspendAwareInstant, jittered};
use crate::wire::{Method, Request};

/// A member that lags behind may refuse a new token for a moment. If requests are still refused after this many
/// renewals, the token is not the cause.
const MAX_RENEWALS: u32 = 5;
const RENEWAL_PAUSE: Duration = Duration::from_millis(50);

/// After this many attempts that failed because permissions changed, there is a pause before the next one. Until then,
/// the request is sent again at once, as etcd's own client does.
const IMMEDIATE_ATTEMPTS: u32 = 5;
const AUTH_CHANGE_PAUSE: Duration = Duration::from_millis(5);

impl Transport {
    /// Sends one request. Retries it, also at other endpoints, as `call` allows.
    ///
    /// # Errors
    /// The server's error, classified by its message. `DeadlineExceeded` if there was no response at the deadline.
    /// `Unavailable` if no endpoint could be reached or the connection was lost. `maybe_applied` says whether a write
    /// may have been applied.
    ///
    /// # Cancel safety
    /// Dropping the future discards the response. A write that was sent may still be applied.
    pub(crate) async fn call<R: Request>(&self, call: Call<'_>, request: &R) -> Result<R::Response> {
        let started = SuspendAwareInstant::now();
        let span = tracing::debug_span!("etcd_request", op = call.op, key = printable(call.key));
        // Boxed only if the span is enabled, because a future that is instrumented takes its space twice.
        let response = match span.is_disabled() {
            true => self.send_and_decode(&call, request).await,
            false => Box::pin(self.send_and_decode(&call, request)).instrument(span).await,
        };
        let now = SuspendAwareInstant::now();
        self.monitor().metrics().record_request(call.op, now.duration_since(started), &response);
        if !response
            .as_ref()
            .is_err_and(|error| matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded))
        {
            self.monitor().last_answer_times().request_answered(now);
        }
        if let Err(error) = &response {
            self.monitor().record_error(error);
        }
        response
    }

    async fn send_and_decode<R: Request>(&self, call: &Call<'_>, request: &R) -> Result<R::Response> {
        let message = call.encode_request(request)?;
        call.decode_response::<R>(self.run_with_token_renewal(call, request.method(), &message).await?)
    }

    async fn run_with_token_renewal(&self, call: &Call<'_>, method: Method, message: &Bytes) -> Result<BytesMut> {
        let mut policy = RetryPolicy::new(call.kind);
        let mut renewals = 0;
        loop {
            let (stale_version, status) = match self.send_with_retries(call, method, message, &mut policy).await {
                Outcome::Response(response) => return response,
                Outcome::StaleToken(stale_version, status) => (stale_version, status),
            };
            if !self.has_user() && error_class::is_old_auth_revision(status.message()) && !call.deadline.has_passed() {
                // A certificate identifies the user, so there is no token to renew.
                renewals += 1;
                if renewals > IMMEDIATE_ATTEMPTS {
                    sleep(jittered(AUTH_CHANGE_PAUSE)).await;
                }
                continue;
            }
            if !self.has_user() || renewals == MAX_RENEWALS {
                // The 0, here and below, is the number of sent attempts that are still in flight.
                return Err(call.server_error(&status, policy.maybe_applied(0)));
            }
            let renewed = self.renew_token(call.op, stale_version, call.deadline).await;
            renewed.map_err(|error| error.with_key_if_missing(call.key).with_maybe_applied(policy.maybe_applied(0)))?;
            if renewals > 0 {
                // The pause comes after the renewal, because it gives all members time to learn the new token.
                let pause = sleep(jittered(RENEWAL_PAUSE * (1 << renewals)));
                call.deadline
                    .run_within(pause)
                    .await
                    .map_err(|_| call.server_error(&status, policy.maybe_applied(0)))?;
            }
            renewals += 1;
        }
    }
}
