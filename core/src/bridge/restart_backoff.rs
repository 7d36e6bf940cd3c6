//! Pauses between runs of a task that is restarted whenever it ends, so that runs that exit immediately do not cause a
//! busy loop.

use std::time::Duration;

use crate::base::time::{Backoff, Deadline};

/// Pauses after short runs, each twice as long as the one before. A long run is followed by no pause and resets the
/// backoff.
#[derive(Debug)]
pub struct RestartBackoff {
    backoff: Backoff,
    max_pause: Duration,
    /// The time after which the current run of the task counts as long.
    long_after: Deadline,
}

impl RestartBackoff {
    /// Pauses from `min_pause` to `max_pause`, ±10 %. A run of at least `max_pause` is a long one.
    pub fn new(min_pause: Duration, max_pause: Duration) -> Self {
        Self { backoff: Backoff::new(min_pause, max_pause), max_pause, long_after: Deadline::NEVER }
    }

    /// Call this when a run begins.
    pub fn begin_run(&mut self) {
        self.long_after = Deadline::after(self.max_pause);
    }

    /// Call this when a run has ended. Pauses if it was short. Needs a tokio runtime.
    ///
    /// # Cancel safety
    /// Safe: the next pause is longer even if this one was cut short.
    pub async fn pause_after_short_run(&mut self) {
        match self.long_after.has_passed() {
            true => self.backoff.reset(),
            false => self.backoff.pause().await,
        }
    }
}

#[cfg(test)]
mod tests;
