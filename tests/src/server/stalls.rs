//! For tests that need a healthy etcd while the timers of their clients run. On a busy machine etcd can stall, and a
//! client then rightly acts as in an outage.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::thread;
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

    /// Runs `test` with all its assertions. If it fails after a measured stall of a second, it is reported as not
    /// checked, with its failure. Assert outside of it what must also hold in an outage.
    ///
    /// # Panics
    /// If it fails without such a stall.
    pub async fn check_unless_stalled(&self, test: impl AsyncFnOnce()) {
        match self.measure_stalls(OUTAGE, AssertUnwindSafe(Box::pin(test())).catch_unwind()).await {
            (Ok(()), _) => {}
            (Err(failure), true) => {
                let message = failure.downcast_ref::<String>().map(String::as_str).or(failure.downcast_ref().copied());
                let first_line = message.and_then(|message| message.lines().next()).unwrap_or_default();
                not_checked(
                    thread::current().name().unwrap_or("a test"),
                    &format!("etcd has stalled before `{first_line}`"),
                );
            }
            (Err(failure), false) => resume_unwind(failure),
        }
    }
}
