//! How long a write waits for the earlier ones.

use std::pin::pin;
use std::time::{Duration, Instant};

use gocore_etcd_core::bridge::{Timeout, request_timeout};

use super::WriteOrder;

/// The timeout of a call that may wait for earlier writes.
pub(super) struct Limit {
    pub(super) order: WriteOrder,
    pub(super) timeout: Timeout,
    pub(super) called: Instant,
}

impl Limit {
    /// None if there is no limit. The default timeout starts again with each write that succeeds, or else the newest
    /// writes of a long queue would fail although etcd answers. Without a client its length is unknown, so it ends when
    /// another write has used up its own meanwhile.
    pub(super) fn left(&self) -> Option<Duration> {
        match self.timeout {
            Timeout::After(timeout) => Some(timeout.saturating_sub(self.called.elapsed())),
            Timeout::Never => None,
            Timeout::Default => {
                let state = self.order.lock();
                let since = state.last_success.map_or(self.called, |at| at.max(self.called));
                match &self.order.client {
                    Some(client) => Some(request_timeout(client).saturating_sub(since.elapsed())),
                    None => state.last_in_vain.filter(|sent| *sent >= since).map(|_| Duration::ZERO),
                }
            }
        }
    }

    /// None if the time runs out first.
    pub(super) async fn run<F: Future>(&self, work: F) -> Option<F::Output> {
        let mut work = pin!(work);
        loop {
            match self.left() {
                None => return Some(work.await),
                Some(Duration::ZERO) => return None,
                Some(left) => {
                    if let Ok(output) = tokio::time::timeout(left, &mut work).await {
                        return Some(output);
                    }
                }
            }
        }
    }
}
