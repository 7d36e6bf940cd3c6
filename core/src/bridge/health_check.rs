//! A health check whose function is written in the other language.

use futures_util::{Stream, stream};
use tokio::sync::{mpsc, oneshot};

use crate::error::Result;
use crate::registry::HealthCheck;

/// A request to run one check.
#[derive(Debug)]
pub struct CheckRequest(oneshot::Sender<std::result::Result<(), String>>);

impl CheckRequest {
    /// Reports that the check has passed, or why not. After the check's timeout, this has no effect.
    pub fn reply(self, outcome: std::result::Result<(), String>) {
        self.0.send(outcome).unwrap_or_default();
    }
}

/// A health check, and its requests. The stream ends when the check is dropped, with its registration.
///
/// The core measures the time, so a check also fails if the consumer is blocked or gone. Requests do not pile up
/// meanwhile.
pub fn health_check() -> (HealthCheck, impl Stream<Item = Result<CheckRequest>> + Send + 'static) {
    let (requests, received) = mpsc::channel(1);
    let check = HealthCheck::new(move || {
        let requests = requests.clone();
        async move {
            let (reply, outcome) = oneshot::channel();
            drop(requests.send(CheckRequest(reply)).await);
            match outcome.await {
                Ok(outcome) => outcome,
                // The consumer also ends when the client closes, which is not logged as a failure.
                Err(_) => std::future::pending().await,
            }
        }
    });
    let requests = stream::unfold(received, |mut received: mpsc::Receiver<CheckRequest>| async {
        loop {
            let request = received.recv().await?;
            if !request.0.is_closed() {
                return Some((Ok(request), received));
            }
        }
    });
    (check, requests)
}
