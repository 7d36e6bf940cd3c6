//! Logs the user in. This file decides when the client asks etcd for a token; `token.rs` holds it.
//!
//! The client logs in before its first request, when etcd refuses the token, and when etcd does not answer requests
//! that carry it. The last happens after a restore from a backup: a simple token ends in a raft index, and a member
//! waits until it has reached that index before it looks at the token.
//!
//! Every request of the program carries the token. Requests that only ask whether a member answers, and to which
//! cluster it belongs, carry none, so that their result does not depend on it.

use std::time::Duration;

use tokio::time::sleep;
use tonic::Status;
use zeroize::Zeroizing;

use super::error_class;
use super::handle::{Inner, Transport};
use super::http2::connection::Connection;
use super::probe;
use super::retry::Call;
use super::retry_policy::CallKind;
use super::router::SILENCE_TIMEOUT;
use super::token::{AuthOutcome, Login, Token, TokenVersion};
use super::traffic_class::TrafficClass;
use crate::client_config::Password;
use crate::error::{Error, ErrorKind, Result};
use crate::time::{Deadline, SuspendAwareInstant, jittered};
use crate::wire::AuthenticateRequest;

const OP: &str = "client.authenticate";

/// A member that lags behind may refuse a new token for a moment. If requests are still refused after this many
/// renewals, the token is not the cause.
const MAX_RENEWALS: u32 = 5;
const RENEWAL_PAUSE: Duration = Duration::from_millis(50);

/// After this many attempts that failed because permissions changed, there is a pause before the next one. Until then,
/// the request is sent again at once, as etcd's own client does.
const IMMEDIATE_ATTEMPTS: u32 = 5;
const AUTH_CHANGE_PAUSE: Duration = Duration::from_millis(5);

/// The least time between two logins because of unanswered reads. A proxy may pass such reads to a frozen member.
const UNANSWERED_TOKEN_PAUSE: Duration = Duration::from_secs(5);

impl Transport {
    /// Returns when requests of the program may be sent: the user has logged in, etcd has said that authentication is
    /// off, or there is no user. Before that, etcd would take the name in the client certificate for the user.
    ///
    /// # Errors
    /// `Unauthenticated` if the server refuses the user. Otherwise the errors of any request.
    ///
    /// # Cancel safety
    /// The login continues.
    pub(super) async fn log_in(&self, op: &'static str, deadline: Deadline) -> Result<()> {
        match self.0.router.shared.tokens.awaits_login() {
            Some(version) => self.renew_token(op, version, deadline).await,
            None => Ok(()),
        }
    }

    /// Renews the token after a request with the token of version `seen` was refused. Does nothing if the token was
    /// renewed since then.
    ///
    /// # Errors
    /// `Unauthenticated` if the server refuses the user, or if it requires one and none is configured. Otherwise the
    /// errors of any request.
    ///
    /// # Cancel safety
    /// The renewal continues.
    pub(crate) async fn refresh_token(&self, seen: TokenVersion, deadline: Deadline) -> Result<()> {
        if !self.has_user() {
            return Err(
                Error::new(ErrorKind::Unauthenticated, OP).with_detail("the server requires a username and password")
            );
        }
        self.renew_token(OP, seen, deadline).await
    }

    /// Prepares the next attempt at a request that etcd has refused because of the token of version `seen`. `refusals`
    /// counts the earlier refusals of that request.
    ///
    /// # Errors
    /// There is no next attempt: the refusal itself, or the error of the login.
    ///
    /// # Cancel safety
    /// The renewal continues.
    pub(super) async fn recover_from_refusal(
        &self,
        call: &Call<'_>,
        seen: TokenVersion,
        refusal: &Status,
        refusals: u32,
    ) -> Result<()> {
        let refused = || call.server_error(refusal, false);
        if !self.has_user() && error_class::is_old_auth_revision(refusal.message()) && !call.deadline.has_passed() {
            // A certificate identifies the user, so there is no token to renew.
            if refusals >= IMMEDIATE_ATTEMPTS {
                sleep(jittered(AUTH_CHANGE_PAUSE)).await;
            }
            return Ok(());
        }
        if !self.has_user() || refusals == MAX_RENEWALS {
            return Err(refused());
        }
        self.renew_token(call.op, seen, call.deadline).await.map_err(|error| error.with_key_if_missing(call.key))?;
        if refusals > 0 {
            // The pause comes after the renewal, because it gives all members time to learn the new token.
            let pause = sleep(jittered(RENEWAL_PAUSE * (1 << refusals)));
            call.deadline.run_within(pause).await.map_err(|_| refused())?;
        }
        Ok(())
    }

    /// Sets the password with which the next token is requested. Returns false if the client has no user.
    pub(crate) fn set_password(&self, password: Zeroizing<String>) -> bool {
        self.0.router.shared.tokens.set_password(Password::Literal(password))
    }

    /// Returns an error if `reason` says that a watch was cancelled because of its auth token. The caller must then
    /// create the watch on a new stream, after renewing the token if the error is `Unauthenticated`.
    pub(crate) fn stale_token_error(&self, reason: &str) -> Option<Error> {
        // A user that is identified by a certificate has no token, and only needs to try again.
        let needs_token = self.has_user() || !error_class::is_old_auth_revision(reason);
        let kind = if needs_token { ErrorKind::Unauthenticated } else { ErrorKind::Unavailable };
        error_class::is_stale_token(reason).then(|| Error::new(kind, "watch").with_detail(reason))
    }

    /// Each login has a timeout of its own, so a caller with a later deadline waits for several.
    async fn renew_token(&self, op: &'static str, seen: TokenVersion, deadline: Deadline) -> Result<()> {
        let authenticate = |user: Login| {
            let transport = self.clone();
            async move { transport.authenticate(op, user).await }
        };
        let Inner { router, tasks, .. } = &*self.0;
        loop {
            // Boxed, because this is rare, and it would otherwise enlarge the future of every request.
            let renewed = Box::pin(router.shared.tokens.renew(op, seen, deadline, tasks, authenticate)).await;
            let Err(error) = renewed else { return Ok(()) };
            if !error.is_retryable() {
                return Err(error.with_maybe_applied(false));
            }
            if deadline.run_within(sleep(RENEWAL_PAUSE)).await.is_err() {
                return Err(match self.why_unavailable() {
                    Some(causes) => Error::new(ErrorKind::Unavailable, op).with_source(causes),
                    None => error.with_maybe_applied(false),
                });
            }
        }
    }

    async fn authenticate(&self, op: &'static str, user: Login) -> Result<AuthOutcome> {
        let deadline = Deadline::after(self.0.token_renewal_timeout);
        let call = Call { op, key: &[], deadline, kind: CallKind::Repeatable, sent: None };
        let request = AuthenticateRequest { name: user.name, password: user.password.to_string() };
        match self.call_without_token_renewal(call, &request).await {
            Ok(response) => Ok(AuthOutcome::Token(response.token)),
            Err(error) if error_class::is_auth_disabled(&error.to_string()) => Ok(AuthOutcome::NotEnabled),
            Err(error) => {
                self.monitor().record_error(&error);
                Err(error)
            }
        }
    }

    /// Renews the token after etcd refused it for a request of the etcd-client that `Client::raw` returns. That request
    /// is not retried; the next one carries the new token. Our own calls renew the token themselves and are retried.
    pub(super) async fn renew_token_for_raw_client(self) {
        let mut refused = self.0.router.shared.refused_raw_token.subscribe();
        while refused.changed().await.is_ok() {
            let seen = *refused.borrow_and_update();
            if let Some(seen) = seen
                && let Err(error) = self.refresh_token(seen, Deadline::after(self.0.token_renewal_timeout)).await
            {
                tracing::warn!(%error, "no new token could be obtained");
            }
        }
    }

    /// Logs in again if a member answers a probe, but no read with our simple token. Every request that stays
    /// unanswered causes a probe. Runs until the client closes.
    pub(super) async fn renew_unanswered_token(self) {
        let shared = &self.0.router.shared;
        let mut probes = shared.finished_probes.subscribe();
        let mut checked_at = SuspendAwareInstant::now();
        while probes.changed().await.is_ok() {
            let token = shared.tokens.current_owned();
            let alive = self.endpoints().iter().find(|endpoint| endpoint.was_alive_after(checked_at)).cloned();
            let Some(endpoint) = alive.filter(|_| token.raft_index().is_some()) else { continue };
            checked_at = SuspendAwareInstant::now();
            let connection = endpoint.connections().connection(TrafficClass::Unary);
            let deadline = Deadline::after(self.0.token_renewal_timeout);
            if deadline.run_within(self.is_unanswered(&connection, &token)).await.unwrap_or(false) {
                self.replace_unanswered(&token).await;
                sleep(UNANSWERED_TOKEN_PAUSE).await;
            }
            // A slow etcd is probed all the time, and must not get as many checks.
            sleep(SILENCE_TIMEOUT).await;
        }
    }

    /// Whether two later reads without a token overtake a read with `token`. A slow network or server delays all alike.
    async fn is_unanswered(&self, connection: &Connection, token: &Token) -> bool {
        let key = &self.0.router.shared.probe_key;
        let is_overtaken = async {
            for _ in 0..2 {
                sleep(SILENCE_TIMEOUT / 4).await;
                let read = probe::read(connection, key, None, false).await;
                if read.is_err_and(|status| !error_class::is_from_serving_etcd(status.message())) {
                    return false;
                }
            }
            true
        };
        tokio::select! {
            biased;
            _ = probe::read(connection, key, token.header(), false) => false,
            is_overtaken = is_overtaken => is_overtaken,
        }
    }

    /// Logs in, and gives up the requests and streams that etcd will not answer because they carry `token`.
    async fn replace_unanswered(&self, token: &Token) {
        let tokens = &self.0.router.shared.tokens;
        match self.refresh_token(token.version, Deadline::after(self.0.token_renewal_timeout)).await {
            // etcd has reached the old token's index, so it answers.
            Ok(()) if tokens.current().raft_index() >= token.raft_index() => return,
            Ok(()) => tracing::warn!("etcd was restored from a backup, or replaced; the user has logged in again"),
            Err(error) if error.is_retryable() => return tracing::debug!(%error, "no new token could be obtained"),
            // Requests then fail with this error, and not with a timeout.
            Err(_) => tokens.log_out(token.version).await,
        }
        self.endpoints().iter().for_each(|endpoint| endpoint.disconnect());
    }
}
