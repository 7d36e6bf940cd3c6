//! Decides when to ask etcd whether the resumed watches of a stream have caught up. No I/O.
//!
//! etcd confirms a watch before it sends the changes that the watch has missed. The watch has them all when an event or
//! the answer to a progress request reaches the revision of that confirmation. etcd drops such a request until it has
//! sent those changes, so it is repeated.
//!
//! A newer watch on the stream can keep etcd from answering for any length of time (`heartbeat.rs`). Then the watches
//! count as caught up when nothing has arrived for them for a moment.

use std::time::Duration;

use crate::base::time::SuspendAwareInstant;
use crate::transport::timing::doubled;

/// The pause between two requests. It doubles.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_millis(400);

/// etcd sends missed changes every 100 ms.
const QUIET_TIME: Duration = Duration::from_millis(300);

#[derive(Debug)]
pub(super) struct CatchUp {
    /// When the last response for a watch that catches up has arrived.
    last_response: SuspendAwareInstant,
    /// When to call [`CatchUp::tick`].
    due: SuspendAwareInstant,
    /// The ticks since that response.
    ticks: u32,
}

impl CatchUp {
    /// Begins with a response that leaves a watch catching up. Each further one begins again.
    pub(super) fn new(now: SuspendAwareInstant) -> Self {
        Self { last_response: now, due: now, ticks: 0 }
    }

    pub(super) fn due(&self) -> SuspendAwareInstant {
        self.due
    }

    /// Plans the next request.
    pub(super) fn tick(&mut self, now: SuspendAwareInstant) {
        self.due = now.plus(doubled(MIN_PAUSE, self.ticks, MAX_PAUSE));
        self.ticks = self.ticks.saturating_add(1);
    }

    /// Whether further missed changes would have begun to arrive by now.
    pub(super) fn is_quiet(&self, slowness: Duration, now: SuspendAwareInstant) -> bool {
        now >= self.last_response.plus(QUIET_TIME + slowness)
    }
}
