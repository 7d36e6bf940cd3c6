//! What the handle of a leader's or a job's work knows of the request to stop.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use gocore_etcd_core::bridge::CancelToken;

/// The state of one term, shared by all handles that its work has.
#[derive(Default)]
pub(crate) struct StopState {
    /// Raised when the term ends, which is when `stop` is due.
    pub(crate) requested: Flag,
    /// Raised when work without a `stop` function has kept a wait for its subscription waiting for too long. Its
    /// handles then report a loss, although the key stays.
    pub(crate) overdue: Flag,
    /// Raised when a handle or `stop` has told the work, which may therefore be incomplete.
    reported: AtomicBool,
}

impl StopState {
    pub(crate) fn note_reported(&self) {
        self.reported.store(true, Ordering::Release);
    }

    pub(crate) fn was_reported(&self) -> bool {
        self.reported.load(Ordering::Acquire)
    }
}

/// Waits until a flag of `stop` is raised. Never completes for a handle that belongs to no work.
pub(crate) async fn until_raised(stop: Option<Arc<StopState>>, flag: fn(&StopState) -> &Flag) {
    match stop {
        Some(stop) => flag(&stop).waiters.cancelled().await,
        None => std::future::pending().await,
    }
}

/// Is raised once. Unlike with a cancel token alone, reading it takes no lock, and so needs no signal mask.
#[derive(Default)]
pub(crate) struct Flag {
    is_raised: AtomicBool,
    waiters: CancelToken,
}

impl Flag {
    pub(super) fn raise(&self) {
        self.is_raised.store(true, Ordering::Release);
        self.waiters.cancel();
    }

    pub(crate) fn is_raised(&self) -> bool {
        self.is_raised.load(Ordering::Acquire)
    }
}
