//! The logins for which no request waits. Each function is a task that runs until the client closes.
//!
//! After a restore from a backup, etcd does not answer requests with an old simple token: that ends in a raft index,
//! and a member waits until it has reached that index before it looks at the token.

use tokio::time::sleep;

use crate::base::time::{Deadline, SuspendAwareInstant};
use crate::transport::endpoints::overtaking::{
    PAUSE_BEFORE_READ, READS_WITHOUT_TOKEN, allowed_silence, silence_after_answer,
};
use crate::transport::endpoints::probe;
use crate::transport::handle::Transport;
use crate::transport::http2::connection::Connection;
use crate::transport::timing::{SILENCE_TIMEOUT, UNANSWERED_TOKEN_PAUSE};
use crate::transport::token::Token;

impl Transport {
    /// Logs in at the random times that `token.rs` has planned, if the token is in use. Watches that exist need none.
    /// Renewals of leases do not log in when their JWT expires, so this does.
    pub(in crate::transport) async fn renew_token_as_planned(self) {
        let router = &self.0.router;
        loop {
            let (version, waited) = router.shared.tokens.next_planned_renewal().await;
            // After the expiry, the next request logs in itself.
            let has_requests = self.monitor().last_answer_times().last_result_time().elapsed() < waited / 2
                && !router.shared.tokens.current().has_expired();
            if (has_requests || router.picker.affinity.has_keep_alives())
                && let Err(error) = self.refresh_token(version, Deadline::after(self.0.token_renewal_timeout)).await
            {
                tracing::debug!(%error, "no new token could be obtained; the old one stays in use");
            }
            router.shared.tokens.plan_renewal_at_expiry(version);
        }
    }

    /// Renews the token after etcd refused it for a request of the etcd-client that `Client::raw` returns. That request
    /// is not retried; the next one carries the new token. Our own calls renew the token themselves and are retried.
    pub(in crate::transport) async fn renew_token_for_raw_client(self) {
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
    pub(in crate::transport) async fn renew_unanswered_token(self) {
        let shared = &self.0.router.shared;
        let mut probes = shared.finished_probes.subscribe();
        let mut checked_at = SuspendAwareInstant::now();
        while probes.changed().await.is_ok() {
            let token = shared.tokens.current_owned();
            let alive = self.endpoints().iter().find(|endpoint| endpoint.was_alive_after(checked_at)).cloned();
            let Some(endpoint) = alive.filter(|_| token.raft_index().is_some() && !shared.tokens.is_renewing()) else {
                continue;
            };
            checked_at = SuspendAwareInstant::now();
            let connection = endpoint.unary();
            let deadline =
                Deadline::after(self.0.token_renewal_timeout + READS_WITHOUT_TOKEN * allowed_silence(self.slowness()));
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
            for _ in 0..READS_WITHOUT_TOKEN {
                sleep(PAUSE_BEFORE_READ).await;
                let asked_at = SuspendAwareInstant::now();
                if !probe::is_read_answered(connection, key).await {
                    return false;
                }
                sleep(silence_after_answer(asked_at.elapsed())).await;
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
        match self.refresh_token(token.version, Deadline::NEVER).await {
            // etcd has reached the old token's index, so it answers.
            Ok(()) if tokens.current().raft_index() >= token.raft_index() => return,
            Ok(()) => tracing::warn!("etcd was restored from a backup, or replaced; the user has logged in again"),
            // Requests then fail with this error, and not with a timeout.
            Err(_) => tokens.log_out(token.version).await,
        }
        self.endpoints().iter().for_each(|endpoint| endpoint.disconnect());
    }
}
