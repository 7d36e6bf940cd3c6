//! The pause after a refused TLS handshake. Without it, each request and stream would cost etcd handshakes of its own
//! for as long as a certificate is wrong.

use std::sync::Mutex;

use tower::BoxError;

use super::failure;
use crate::base::sync::locked;
use crate::base::time::{Backoff, Deadline};
use crate::transport::timing::{MAX_PROBE_PAUSE, MIN_PROBE_PAUSE};

#[derive(Default)]
pub(super) struct HandshakePause(Mutex<Option<Refusal>>);

struct Refusal {
    cause: String,
    until: Deadline,
    backoff: Backoff,
}

impl HandshakePause {
    /// Runs `connect`. During a pause, returns the last refusal instead.
    pub(super) async fn run<T>(&self, connect: impl Future<Output = Result<T, BoxError>>) -> Result<T, BoxError> {
        if let Some(refusal) = locked(&self.0).as_ref().filter(|refusal| !refusal.until.has_passed()) {
            return Err(refusal.cause.as_str().into());
        }
        let result = connect.await;
        let cause = result.as_ref().err().map(|error| failure::root_cause(&**error));
        let mut last = locked(&self.0);
        let mut backoff = last.take().map_or(Backoff::new(MIN_PROBE_PAUSE, MAX_PROBE_PAUSE), |last| last.backoff);
        *last = cause.filter(|cause| failure::is_refused_handshake(cause)).map(|cause| Refusal {
            cause,
            until: Deadline::after(backoff.next_pause()),
            backoff,
        });
        result
    }
}

#[cfg(test)]
mod tests;
