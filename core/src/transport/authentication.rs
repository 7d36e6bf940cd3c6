//! Gets the user's auth token from etcd, and renews it when etcd refuses it.

use zeroize::Zeroizing;

use super::error_class;
use super::handle::{Inner, Transport};
use super::retry::Call;
use super::retry_policy::CallKind;
use super::token::{AuthOutcome, Login, TokenVersion};
use crate::client_config::Password;
use crate::error::{Error, ErrorKind, Result};
use crate::time::Deadline;
use crate::wire::AuthenticateRequest;

impl Transport {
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
        const OP: &str = "client.authenticate";
        if !self.has_user() {
            return Err(
                Error::new(ErrorKind::Unauthenticated, OP).with_detail("the server requires a username and password")
            );
        }
        self.renew_token(OP, seen, deadline).await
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

    pub(super) async fn renew_token(&self, op: &'static str, seen: TokenVersion, deadline: Deadline) -> Result<()> {
        let authenticate = |user: Login| {
            let transport = self.clone();
            async move { transport.authenticate(op, user).await }
        };
        let Inner { router, tasks, .. } = &*self.0;
        // Boxed, because this is rare, and it would otherwise enlarge the future of every request.
        Box::pin(router.shared.tokens.renew(op, seen, deadline, tasks, authenticate)).await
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
}
