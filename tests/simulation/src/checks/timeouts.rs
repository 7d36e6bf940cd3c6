//! Every call returns within its timeout, whatever happens to etcd.

use std::future::Future;
use std::time::Duration;

use tokio::time::Instant;

use crate::world::report_violation;

/// How much later than its timeout a call may return: timers have a resolution of 1 ms.
const TOLERANCE: Duration = Duration::from_millis(20);

/// Waits for a call that must return within `timeout`.
pub async fn assert_returns_within<T>(timeout: Duration, what: &str, call: impl Future<Output = T>) -> T {
    let start_time = Instant::now();
    let result = call.await;
    let took = start_time.elapsed();
    if took > timeout + TOLERANCE && !crate::faults::was_suspended(start_time) {
        report_violation(format!("{what} took {took:.1?}, which is longer than {timeout:?}"));
    }
    result
}
