//! When the task of a watch stream has last run. A task that does not run cannot report that, so its readers compare
//! clocks. The time of the last message would not do: behind etcd's gRPC proxy, a healthy stream is silent for 10 s.
//!
//! Only the answer to a request from after a pause ends it. Any other message may have waited in the socket while the
//! link has died.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::time::SuspendAwareInstant;

/// The timers of a stream with watches wake its task every second. This is the time within which it notices silence.
const MAX_PAUSE: Duration = Duration::from_secs(6);

/// Until when the task has run without a long pause. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct LastPoll(Arc<Times>);

/// In nanoseconds.
#[derive(Debug, Default)]
struct Times {
    /// The last poll, or the last one before a pause that has not ended.
    unpaused_until: AtomicU64,
    polled_at: AtomicU64,
    /// The first poll after the last pause.
    resumed_at: AtomicU64,
}

impl LastPoll {
    /// The stream gets its first watch, or has an answer from after the pause.
    pub fn end_pause(&self, now: SuspendAwareInstant) {
        self.0.unpaused_until.fetch_max(now.as_nanos(), Ordering::Relaxed);
    }

    /// etcd has answered a request that was sent at `asked_at` or later.
    pub fn record_answer(&self, asked_at: SuspendAwareInstant, now: SuspendAwareInstant) {
        // The process may have been stopped within this poll.
        self.record(now);
        if !self.has_resumed_after(asked_at) {
            self.end_pause(now);
        }
    }

    /// Whether the task is in a pause that only a request from after `asked_at` can end.
    pub fn needs_request_after(&self, asked_at: SuspendAwareInstant) -> bool {
        self.has_resumed_after(asked_at) && self.paused_since(SuspendAwareInstant::now()).is_some()
    }

    fn has_resumed_after(&self, time: SuspendAwareInstant) -> bool {
        self.0.resumed_at.load(Ordering::Relaxed) > time.as_nanos()
    }

    /// The task runs. That alone does not end a pause: changes may be waiting, or the connection may be dead.
    pub fn record(&self, now: SuspendAwareInstant) {
        let previous = SuspendAwareInstant::from_nanos(self.0.polled_at.swap(now.as_nanos(), Ordering::Relaxed));
        if now.duration_since(previous) > MAX_PAUSE {
            self.0.resumed_at.store(now.as_nanos(), Ordering::Relaxed);
        }
        if self.paused_since(now).is_none() {
            self.end_pause(now);
        }
    }

    /// The start of a pause that has not ended.
    pub(crate) fn paused_since(&self, now: SuspendAwareInstant) -> Option<SuspendAwareInstant> {
        let last = SuspendAwareInstant::from_nanos(self.0.unpaused_until.load(Ordering::Relaxed));
        (now.duration_since(last) > MAX_PAUSE).then_some(last)
    }
}
