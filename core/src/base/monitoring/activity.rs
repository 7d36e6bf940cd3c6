//! When etcd has last answered this client.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::base::time::SuspendAwareInstant;

/// Times in nanoseconds of the clock of [`SuspendAwareInstant`]; 0 for never.
#[derive(Debug, Default)]
pub(crate) struct LastAnswerTimes {
    request: AtomicU64,
    stream: AtomicU64,
}

impl LastAnswerTimes {
    pub(crate) fn request_answered(&self, now: SuspendAwareInstant) {
        self.request.store(now.as_nanos(), Ordering::Relaxed);
    }

    pub(crate) fn stream_answered(&self, now: SuspendAwareInstant) {
        self.stream.store(now.as_nanos(), Ordering::Relaxed);
    }

    /// When a request last got its result from etcd.
    pub(crate) fn last_result_time(&self) -> SuspendAwareInstant {
        SuspendAwareInstant::from_nanos(self.request.load(Ordering::Relaxed))
    }

    /// When etcd last sent anything: a result, a lease renewal or a watch response.
    pub(crate) fn last_message_time(&self) -> SuspendAwareInstant {
        self.last_result_time().max(SuspendAwareInstant::from_nanos(self.stream.load(Ordering::Relaxed)))
    }
}
