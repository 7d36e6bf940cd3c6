//! The background tasks of a client. All of them are spawned here and stopped together.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{JoinError, JoinHandle};
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::concurrency_limit::ConcurrencyLimit;

/// The runtime. In the simulation, its tasks can be frozen with their process.
#[cfg(simulation)]
pub(crate) use crate::simulation::Handle;
#[cfg(not(simulation))]
pub(crate) use tokio::runtime::Handle;

/// How many writes of background tasks are in flight if a caller waits for them. etcd handles many together faster.
const MAX_AWAITED_WRITES: u32 = 256;

/// The same for writes for which no caller waits. It is low, so that etcd still has room for other requests if eight
/// clients recover at once.
const MAX_RECOVERY_WRITES: u32 = 32;

/// The tasks of one client. Clones share them.
///
/// Closing has two steps. `closing` stops all tasks that wait or repeat. Tasks that release something (an unlock, a
/// revoke) continue until they finish or `terminated` stops them.
#[derive(Clone, Debug)]
pub(crate) struct Tasks(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    runtime: Handle,
    tracker: TaskTracker,
    closing: CancellationToken,
    terminated: CancellationToken,
    /// For requests for which a caller waits, so that background requests do not delay them.
    awaited: ConcurrencyLimit,
    /// For requests that restore or clean up after an outage.
    recoveries: ConcurrencyLimit,
}

impl Tasks {
    /// Tasks run on the runtime in which this is called, even if they are spawned from another thread, for example by a
    /// drop.
    pub(crate) fn new() -> Self {
        Self(Arc::new(Inner {
            runtime: Handle::current(),
            tracker: TaskTracker::new(),
            closing: CancellationToken::new(),
            terminated: CancellationToken::new(),
            awaited: ConcurrencyLimit::new(MAX_AWAITED_WRITES),
            recoveries: ConcurrencyLimit::new(MAX_RECOVERY_WRITES),
        }))
    }

    /// Limits the writes of background tasks in flight. `awaited` says whether a caller waits for this one.
    pub(crate) fn background_concurrency_limit(&self, awaited: bool) -> &ConcurrencyLimit {
        if awaited { &self.0.awaited } else { &self.0.recoveries }
    }

    /// Runs `task` until it ends or the client closes.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_until(self.0.closing.clone(), task);
    }

    /// Runs `task` until it ends or the client closes. The result is None if the client closed first.
    pub(crate) fn spawn_with_result<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<Option<T>> {
        let task = self.0.closing.clone().run_until_cancelled_owned(Box::pin(task));
        self.0.runtime.spawn(self.0.tracker.track_future(task))
    }

    /// Runs `task` until it ends, also while the client closes. For tasks that release something.
    pub(crate) fn spawn_surviving_close(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_until(self.0.terminated.clone(), task);
    }

    fn spawn_until(&self, end: CancellationToken, task: impl Future<Output = ()> + Send + 'static) {
        // Box large futures before passing them to other futures, which would reserve space for them twice.
        self.0.runtime.spawn(self.0.tracker.track_future(end.run_until_cancelled_owned(Box::pin(task))));
    }

    /// Runs `task` until it ends. It must end by itself soon after closing begins, and release what it holds with
    /// [`Tasks::run_cleanup`].
    pub(crate) fn spawn_self_terminating(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.0.runtime.spawn(self.0.tracker.track_future(task));
    }

    /// Runs `release` until it ends, also while the client closes. Returns None if the client ran out of time.
    pub(crate) async fn run_cleanup<T>(&self, release: impl Future<Output = T>) -> Option<T> {
        self.0.terminated.run_until_cancelled(release).await
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.0.closing.is_cancelled()
    }

    /// Waits until closing begins.
    pub(crate) async fn closing(&self) {
        self.0.closing.cancelled().await;
    }

    /// Starts closing in the background. Cleanup tasks may take up to `timeout`. Only the first call has an effect.
    pub(crate) fn shut_down(&self, timeout: Duration) {
        if self.0.closing.is_cancelled() {
            return;
        }
        self.0.closing.cancel();
        self.0.tracker.close();
        let tasks = self.clone();
        // This task is not tracked, because it waits for the tracked ones.
        self.0.runtime.spawn(async move {
            if tokio::time::timeout(timeout, tasks.0.tracker.wait()).await.is_err() {
                tasks.0.terminated.cancel();
            }
        });
    }

    /// Whether everything was released within the timeout of closing.
    pub(crate) fn released_everything(&self) -> bool {
        !self.0.terminated.is_cancelled()
    }

    /// Waits until no task is left. Only returns after [`Tasks::shut_down`].
    pub(crate) async fn ended(&self) {
        self.0.tracker.wait().await;
    }

    /// Returns a guard that stops all tasks at once when it is dropped. For a client that could not be created.
    pub(crate) fn terminate_on_drop(self) -> TerminateOnDrop {
        TerminateOnDrop(Some(self))
    }
}

/// A read that continues when the future that waits for it is dropped. The next call waits for the same read. So a
/// caller that repeatedly times out before the read finishes still gets its result. Dropping this ends the read, unless
/// it already runs on a thread of its own.
#[derive(Debug)]
pub(crate) struct PendingRead<T>(Option<AbortOnDropHandle<T>>);

impl<T> PendingRead<T> {
    pub(crate) fn none() -> Self {
        Self(None)
    }

    pub(crate) fn running(read: JoinHandle<T>) -> Self {
        Self(Some(AbortOnDropHandle::new(read)))
    }

    /// Waits for the running read, or for a new one from `start`.
    ///
    /// # Errors
    /// If the read panicked, or its runtime has ended.
    ///
    /// # Cancel safety
    /// Safe: the read continues.
    pub(crate) async fn result(&mut self, start: impl FnOnce() -> JoinHandle<T>) -> Result<T, JoinError> {
        let result = self.0.get_or_insert_with(|| AbortOnDropHandle::new(start())).await;
        self.0 = None;
        result
    }
}

/// See [`Tasks::terminate_on_drop`].
pub(crate) struct TerminateOnDrop(Option<Tasks>);

impl TerminateOnDrop {
    pub(crate) fn disarm(mut self) {
        self.0 = None;
    }
}

impl Drop for TerminateOnDrop {
    fn drop(&mut self) {
        if let Some(tasks) = self.0.take() {
            tasks.0.closing.cancel();
            tasks.0.terminated.cancel();
            tasks.0.tracker.close();
        }
    }
}
