//! The wall clock of jobs, in milliseconds since 1970.
//!
//! Timers know nothing of a suspend or of a clock that is set, so somebody must look at the clock each second. One task
//! does that for all jobs of a client.

use std::ops::Range;
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::base::sync::locked;
use crate::base::time::{MAX_UNIX_SECONDS, wall_clock};

pub(crate) const MAX_UNIX_MILLIS: u64 = MAX_UNIX_SECONDS * 1000;
const CHECK_INTERVAL_MS: u64 = 1000;

/// The milliseconds since 1970. None before that year, and after 9999.
pub(crate) fn to_unix_millis(time: SystemTime) -> Option<u64> {
    let millis = time.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_millis();
    u64::try_from(millis).ok().filter(|millis| *millis <= MAX_UNIX_MILLIS)
}

pub(crate) fn now() -> u64 {
    to_unix_millis(wall_clock()).unwrap_or_default()
}

/// Lets jobs sleep until a time of the wall clock.
#[derive(Default)]
pub(crate) struct ClockWatch {
    /// The times at which no sleeper needs to be woken. None without sleepers.
    quiet: Mutex<Option<Range<u64>>>,
    quiet_ended: Notify,
}

impl ClockWatch {
    /// Sleeps while the clock is between the two times.
    pub(crate) async fn sleep_between(&self, from: u64, until: u64) {
        // From then on, a timer is precise and the next check might be late.
        let last_interval = until.saturating_sub(CHECK_INTERVAL_MS);
        loop {
            let time = now();
            if !(from..until).contains(&time) {
                return;
            }
            let left = Duration::from_millis(until - time);
            if time >= last_interval {
                sleep(left).await;
                continue;
            }
            let quiet_ended = self.quiet_ended.notified();
            self.narrow(from..last_interval);
            // The clock says why this has ended.
            let _ = timeout(left, quiet_ended).await;
        }
    }

    fn narrow(&self, times: Range<u64>) {
        let mut quiet = locked(&self.quiet);
        let before = quiet.clone().unwrap_or(0..u64::MAX);
        *quiet = Some(before.start.max(times.start)..before.end.min(times.end));
    }

    /// Checks the clock until this is dropped.
    pub(super) async fn run(&self) {
        loop {
            sleep(Duration::from_millis(CHECK_INTERVAL_MS)).await;
            let time = now();
            if locked(&self.quiet).take_if(|quiet| !quiet.contains(&time)).is_some() {
                self.quiet_ended.notify_waiters();
            }
        }
    }
}

#[cfg(test)]
mod tests;
