//! Waits for a lease that a background task revokes, and says why that has not succeeded.

use std::sync::Mutex;

use crate::base::error::{Error, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::time::Deadline;
use crate::protocol::kv_client::KvClient;

/// What the task that revokes a lease shares with the callers that wait for it.
#[derive(Debug, Default)]
pub(crate) struct Revocation(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The error of the last attempt, if etcd has refused it.
    refusal: Option<Error>,
    /// The result of the first call that has waited to the end.
    result: Option<Result<()>>,
}

impl Revocation {
    pub(super) fn record_failure(&self, error: &Error) {
        locked(&self.0).refusal = (!error.is_retryable()).then(|| error.clone());
    }

    /// Waits for at most the request timeout until `confirmed` says whether the lease is gone. A later call returns the
    /// result of the first, unless the caller's own timeout has ended that. `expiry` says when the lease ends anyway.
    ///
    /// # Errors
    /// DeadlineExceeded, with etcd's refusal or the cause of the outage. The task may still revoke the lease.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) async fn wait(
        &self,
        kv_client: &KvClient,
        op: &'static str,
        confirmed: impl Future<Output = bool>,
        expiry: impl FnOnce() -> String,
    ) -> Result<()> {
        if let Some(result) = &locked(&self.0).result {
            return result.clone();
        }
        let deadline = Deadline::after(kv_client.request_timeout());
        let confirmed = Deadline::from_task_scope().run_within(deadline.run_within(confirmed)).await;
        let is_final = confirmed.is_ok();
        let result = matches!(confirmed, Ok(Ok(true))).then_some(()).ok_or_else(|| {
            let error = Error::new(ErrorKind::DeadlineExceeded, op).with_retryable(!is_final).with_maybe_applied(true);
            let refusal = locked(&self.0).refusal.clone();
            kv_client.transport().with_known_cause(match refusal {
                Some(refusal) => error.with_detail(format!("etcd refuses it: {}", expiry())).with_source(refusal),
                None if is_final => error.with_detail(format!("etcd is unavailable: {}", expiry())),
                None => error,
            })
        });
        if is_final { locked(&self.0).result.get_or_insert(result).clone() } else { result }
    }
}
