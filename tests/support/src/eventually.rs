//! Waits for a condition, so that tests need no fixed sleeps.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

/// The timeout for things that normally happen at once, while the machine is busy with other tests.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(15);

/// The pause between two checks.
const INTERVAL: Duration = Duration::from_millis(10);

/// Calls `probe` every 10 ms until it returns a value.
///
/// A probe that does not return counts as "not yet".
///
/// # Panics
/// After `within`, with `what` in the message.
pub async fn eventually<T>(within: Duration, what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let end = Instant::now() + within;
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        if let Ok(Some(found)) = timeout(left, probe()).await {
            return found;
        }
        sleep(INTERVAL).await;
    }
    panic!("not within {within:?}: {what}");
}
