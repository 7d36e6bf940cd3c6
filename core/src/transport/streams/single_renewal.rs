//! One renewal for which a caller waits, as for a request. etcd needs a stream for it.
//!
//! A follower passes a renewal to the leader, and waits 7 s for a frozen one. So a silent renewal is also sent to the
//! other endpoints, as a read is, and once to each new leader. The first stream stays open, because the link may only
//! be slow. The first answer counts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::BoxFuture;
use tokio::time::sleep;

use super::keep_alive_stream::OP;
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::time::Deadline;
use crate::transport::handle::Transport;
use crate::transport::routing::attempt::Attempt;
use crate::transport::timing::SILENCE_TIMEOUT;
use crate::transport::unary::in_flight::InFlightAttempts;

impl Transport {
    /// Renews a lease. Returns its TTL in seconds, or 0 if there is no such lease. Sets `sent` once the request may have
    /// reached a server. Only the login ends at the deadline; the caller limits the rest.
    ///
    /// # Errors
    /// That of the login, an error that a retry does not cure, or that of the last stream. `Unauthenticated` means that
    /// the token is stale.
    ///
    /// # Cancel safety
    /// Dropping the future ends the streams. The lease may be renewed or not.
    pub(crate) fn renew_lease<'a>(
        &'a self,
        id: i64,
        deadline: Deadline,
        sent: &'a AtomicBool,
    ) -> BoxFuture<'a, Result<i64>> {
        Box::pin(async move {
            self.log_in(OP, deadline).await?;
            let mut attempts = InFlightAttempts::new(None);
            let mut avoid = Some(Vec::new());
            let mut awaits_leader = false;
            let mut may_keep_token = true;
            loop {
                if let Some(avoid) = avoid.take() {
                    attempts.make_room(true);
                    attempts
                        .start(Attempt::of_single_renewal(avoid), |attempt| self.renew_on_stream(id, attempt, sent));
                }
                let silent_in_term = attempts.term().filter(|_| awaits_leader);
                tokio::select! {
                    biased;
                    (attempt, result) = attempts.next_finished() => match result {
                        Err(error)
                            if error.kind() == ErrorKind::Unauthenticated
                                && std::mem::take(&mut may_keep_token)
                                && self.0.router.may_open_stream_elsewhere(&attempt, &error) =>
                        {
                            avoid = Some(Vec::new());
                        }
                        Err(error) if error.is_retryable() && !attempts.is_empty() => {
                            tracing::debug!(%error, "a copy of a renewal failed");
                        }
                        result => return result,
                    },
                    in_old_term = self.wait_for_leader_after(silent_in_term) => (avoid, awaits_leader) = (Some(in_old_term), false),
                    () = sleep(SILENCE_TIMEOUT + self.slowness()) => {
                        attempts.ask_for_term();
                        avoid = (!attempts.is_full()).then(|| attempts.endpoints());
                        awaits_leader = true;
                    }
                }
            }
        })
    }

    async fn renew_on_stream(&self, id: i64, attempt: Arc<Attempt>, sent: &AtomicBool) -> Result<i64> {
        let mut stream = self.keep_alive(attempt).await?;
        sent.store(true, Ordering::Relaxed);
        // The queue of a new stream is empty. If the stream has failed already, reading from it reports that.
        let _ = stream.requests.try_send(id);
        let ended = || Error::new(ErrorKind::Unavailable, OP).with_detail("the server ended the stream");
        Ok(stream.message().await?.ok_or_else(ended)?.ttl)
    }
}
