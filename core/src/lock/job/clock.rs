//! The wall clock, in milliseconds since 1970.

use std::time::Duration;

use tokio::time::sleep;

use super::record::to_unix_millis;
use crate::base::time::wall_clock;

pub(super) fn now() -> u64 {
    to_unix_millis(wall_clock()).unwrap_or_default()
}

/// Sleeps while the clock is between the two times. It looks each second, because timers know nothing of a suspend or
/// of a clock that is set. It does so at whole seconds, so that all jobs of a process share one wake-up.
pub(super) async fn sleep_between(from: u64, until: u64) {
    loop {
        let time = now();
        if !(from..until).contains(&time) {
            return;
        }
        sleep(Duration::from_millis((until - time).min(1000 - time % 1000))).await;
    }
}
