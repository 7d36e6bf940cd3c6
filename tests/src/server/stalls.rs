//! For tests that need a healthy etcd while the timers of their clients run. On a busy machine etcd can stall, and a
//! client then rightly acts as in an outage.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use futures_util::FutureExt;
use tokio::time::{Instant, sleep};

use super::Server;
use crate::{http, not_checked};

const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// After this time without a response, a client begins to repeat requests.
const OUTAGE: Duration = Duration::from_secs(1);

impl Server {
    /// Runs `future`, and also returns whether this server or the test has stalled for `limit` meanwhile.
    pub async fn measure_stalls<T>(&self, limit: Duration, future: impl Future<Output = T>) -> (T, bool) {
        let mut future = Box::pin(future);
        let stalled = async {
            loop {
                let started = Instant::now();
                sleep(PROBE_INTERVAL).await;
                // Only the time of the "not found" matters. `/health` would cost older versions a Raft proposal.
                drop(http::get(self.ports.metrics.number(), "/", limit).await);
                if started.elapsed() >= limit {
                    break;
                }
            }
        };
        tokio::select! {
            biased;
            () = stalled => (future.await, true),
            output = &mut future => (output, false),
        }
    }

    /// Runs `test` with all its assertions. If it fails after a measured stall of a second, `what` is reported as not
    /// checked.
    ///
    /// # Panics
    /// If it fails without such a stall.
    pub async fn check_unless_stalled(&self, what: &str, test: impl AsyncFnOnce()) {
        match self.measure_stalls(OUTAGE, AssertUnwindSafe(Box::pin(test())).catch_unwind()).await {
            (Ok(()), _) => {}
            (Err(_), true) => not_checked(what, "etcd has stalled, which is an outage for its clients"),
            (Err(failure), false) => resume_unwind(failure),
        }
    }
}
