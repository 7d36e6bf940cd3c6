//! Tells the errors of an outage from the others, for `run_as_leader`.
//!
//! The kind does not: a wait for another program also ends with DeadlineExceeded. And the work of a leader may convert
//! an error to a type of its own, so its task also remembers how its last call has ended.

use std::cell::Cell;
use std::sync::Arc;

use super::Error;

tokio::task_local! {
    static LAST_OUTAGE: Cell<Option<Error>>;
    static PENDING_REQUESTS: PendingRequests;
}

/// Records how a call of the current task has ended, for [`with_last_outage`].
pub fn note_outcome(error: Option<&Error>) {
    // Fails outside the work of a leader, where nobody asks.
    let _ = LAST_OUTAGE.try_with(|last| last.set(error.filter(|error| error.0.is_outage).cloned()));
}

/// Runs `work`. Also returns the error of its last call, if that has failed because of an outage.
pub fn with_last_outage<T>(work: impl Future<Output = T>) -> impl Future<Output = (T, Option<Error>)> {
    // Boxed before it becomes part of other futures, which would copy it.
    let work = Box::pin(work);
    LAST_OUTAGE.scope(Cell::new(None), async { (work.await, LAST_OUTAGE.with(Cell::take)) })
}

/// Counts the requests whose answer an operation awaits. Its timeout drops them, so they cannot mark their own errors.
#[derive(Clone, Debug, Default)]
pub struct PendingRequests(Arc<()>);

impl PendingRequests {
    /// Counts a request of the current operation, if there is one, until the result is dropped.
    pub fn add_one() -> Option<Self> {
        PENDING_REQUESTS.try_with(Self::clone).ok()
    }

    /// Runs an operation, and counts its requests.
    pub fn count_in<F: Future>(operation: F) -> impl Future<Output = F::Output> {
        PENDING_REQUESTS.scope(Self::default(), operation)
    }

    /// Whether the current operation awaits an answer.
    pub fn exist() -> bool {
        PENDING_REQUESTS.try_with(|requests| Arc::strong_count(&requests.0) > 1).unwrap_or(false)
    }
}
