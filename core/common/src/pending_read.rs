//! A read that survives the cancellation of its caller.

use tokio::task::{JoinError, JoinHandle};
use tokio_util::task::AbortOnDropHandle;

/// A read that continues when the future that waits for it is dropped. The next call waits for the same read. So a
/// caller that repeatedly times out before the read finishes still gets its result. Dropping this ends the read, unless
/// it already runs on a thread of its own.
#[derive(Debug)]
pub struct PendingRead<T>(Option<AbortOnDropHandle<T>>);

impl<T> PendingRead<T> {
    /// No read is running.
    pub fn none() -> Self {
        Self(None)
    }

    /// A read that has been started.
    pub fn running(read: JoinHandle<T>) -> Self {
        Self(Some(AbortOnDropHandle::new(read)))
    }

    /// Waits for the running read, or for a new one from `start`.
    ///
    /// # Errors
    /// If the read panicked, or its runtime has ended.
    ///
    /// # Cancel safety
    /// Safe: the read continues.
    pub async fn result(&mut self, start: impl FnOnce() -> JoinHandle<T>) -> Result<T, JoinError> {
        let result = self.0.get_or_insert_with(|| AbortOnDropHandle::new(start())).await;
        self.0 = None;
        result
    }
}
