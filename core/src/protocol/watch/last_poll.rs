//! When the task of a watch stream has last run. A task that does not run cannot report that, so its readers compare
//! clocks. The time of the last message would not do: behind etcd's gRPC proxy, a healthy stream is silent for 10 s.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::base::time::SuspendAwareInstant;

/// The timers of a stream with watches wake its task every second. This is the time within which it notices silence.
const MAX_PAUSE: Duration = Duration::from_secs(6);

/// Until when the task has run without a long pause. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct LastPoll(Arc<AtomicU64>);

impl LastPoll {
    /// etcd has answered, or the stream gets its first watch.
    pub(super) fn end_pause(&self, now: SuspendAwareInstant) {
        self.0.fetch_max(now.as_nanos(), Ordering::Relaxed);
    }

    /// The task runs. That alone does not end a pause: changes may be waiting, or the connection may be dead.
    pub(super) fn record(&self, now: SuspendAwareInstant) {
        if self.paused_since(now).is_none() {
            self.end_pause(now);
        }
    }

    /// The start of a pause that has not ended.
    pub(super) fn paused_since(&self, now: SuspendAwareInstant) -> Option<SuspendAwareInstant> {
        let last = SuspendAwareInstant::from_nanos(self.0.load(Ordering::Relaxed));
        (now.duration_since(last) > MAX_PAUSE).then_some(last)
    }
}
