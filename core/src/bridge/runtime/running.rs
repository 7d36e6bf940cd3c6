//! One tokio runtime with its driver thread. It runs until the last reference to it is dropped.

#![expect(clippy::disallowed_types, reason = "it only stores the permits of `blocking`")]

use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use tokio::runtime::{Builder, Handle};
use tokio::sync::Semaphore;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::Work;
use super::driver::RuntimeDriver;
use super::ending::{Ending, Waiter};
use crate::base::blocking;
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::tasks::handle;
use crate::base::time::Deadline;
use crate::bridge::fork::per_process::PerProcess;
use crate::bridge::signal_mask::{BlockedSignals, allow_signals};
use crate::bridge::threads::spawn_thread_without_signals;

/// The order of the fields matters. Dropping `driver` first leaves the driver thread with the last reference, so that
/// this thread shuts the runtime down. A thread cannot do that while it is running the runtime.
#[derive(Debug)]
pub(in crate::bridge) struct Running {
    pub(super) driver: Arc<RuntimeDriver>,
    /// The work of waiting threads that has not started. If there is any, a task that starts it is scheduled.
    not_started: NotStarted,
    /// The handle that its clients keep, also after its end.
    pub(super) for_clients: handle::Handle,
    pub(in crate::bridge) ending: Arc<Ending>,
    _stop: DropGuard,
}

/// Keeps a runtime running for an open client, or for a [`Runtime`](super::Runtime) that is not weak.
#[derive(Debug)]
pub(super) struct Keeper(pub(super) Arc<Running>);

impl Keeper {
    pub(super) fn new(running: Arc<Running>) -> Self {
        running.ending.add_keeper();
        Self(running)
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.0.ending.remove_keeper();
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    /// For clients. It has file descriptors.
    WithIo,
    /// For all else while there is no client.
    TimersOnly,
}

#[derive(Default)]
struct NotStarted(Mutex<Vec<Work>>);

impl fmt::Debug for NotStarted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NotStarted").finish_non_exhaustive()
    }
}

/// The current runtime of each [`Kind`] in this process.
static CURRENT: PerProcess<[Mutex<Weak<Running>>; 2]> = PerProcess::new();

/// Threads for blocking work block signals too, and a forked child counts its own.
static BLOCKING_THREADS: blocking::Threads = {
    static PERMITS: PerProcess<OnceLock<Semaphore>> = PerProcess::new();
    blocking::Threads {
        start: spawn_thread_without_signals,
        permits: || PERMITS.get().get_or_init(|| Semaphore::new(blocking::MAX_THREADS)),
    }
};

impl Running {
    /// The runtime of this kind, unless there is none or it is about to end.
    pub(super) fn current(kind: Kind) -> Option<Arc<Self>> {
        Self::upgrade(&locked(&CURRENT.get()[kind as usize]))
    }

    pub(super) fn upgrade(weak: &Weak<Self>) -> Option<Arc<Self>> {
        weak.upgrade().filter(|running| !running.ending.has_begun())
    }

    /// # Errors
    /// ResourceExhausted if the system provides no thread or no file descriptor.
    pub(super) fn current_or_start(op: &'static str, kind: Kind) -> Result<Arc<Self>> {
        let mut current = locked(&CURRENT.get()[kind as usize]);
        if let Some(running) = Self::upgrade(&current) {
            return Ok(running);
        }
        let new = Self::start(op, kind)?;
        *current = Arc::downgrade(&new);
        Ok(new)
    }

    pub(super) fn start(op: &'static str, kind: Kind) -> Result<Arc<Self>> {
        let failed = |error: std::io::Error| Error::new(ErrorKind::ResourceExhausted, op).with_source(error);
        BLOCKING_THREADS.install();
        let runtime = match kind {
            Kind::WithIo => Builder::new_current_thread().enable_all().build(),
            Kind::TimersOnly => Builder::new_current_thread().enable_time().build(),
        };
        let runtime = runtime.map_err(failed)?;
        let for_clients = handle::Handle::new(runtime.handle().clone());
        let (driver, stop) = (Arc::new(RuntimeDriver::new(runtime)), CancellationToken::new());
        let ending = Arc::<Ending>::default();
        let running = Arc::new(Self {
            driver: driver.clone(),
            not_started: NotStarted::default(),
            for_clients: for_clients.clone(),
            ending: ending.clone(),
            _stop: stop.clone().drop_guard(),
        });
        spawn_thread_without_signals("gocore-etcd", move || {
            driver.run_driver_thread(&stop);
            if let Some(driver) = Arc::into_inner(driver) {
                driver.end();
            }
            for_clients.release();
            ending.notify_waiters();
        })
        .map_err(failed)?;
        Ok(running)
    }

    /// Returns a handle for spawning tasks. It does not keep the runtime running.
    pub(in crate::bridge) fn handle(&self) -> &Handle {
        self.driver.handle()
    }

    /// Runs `work` in the background and keeps the runtime running until it ends. Signals must be blocked.
    pub(super) fn spawn(self: &Arc<Self>, work: Work) {
        let running = self.clone();
        self.handle().spawn(async move {
            work.await;
            drop(running);
        });
        self.driver.wake_driver_thread();
    }

    /// See [`Runtime::after_end`](super::Runtime::after_end). Signals must be blocked.
    pub(super) fn after_end(self: Arc<Self>, limit: Duration, then: Waiter) {
        let (running, ending) = (self.clone(), self.ending.clone());
        self.handle().spawn(async move {
            // The task that keeps the runtime for a client was woken together with its close.
            tokio::task::yield_now().await;
            if !ending.try_begin() {
                return then();
            }
            ending.add_waiter(then);
            drop(running);
            tokio::time::sleep(limit).await;
            ending.notify_waiters();
        });
        self.driver.wake_driver_thread();
    }

    /// See [`Runtime::wait_for`](super::Runtime::wait_for). The work may wait for the end of the runtime, so this
    /// thread has no reference to it while it sleeps.
    pub(super) fn wait_for<T>(
        self: Arc<Self>,
        work: Work,
        deadline: Deadline,
        blocked: BlockedSignals,
        wait: impl FnOnce(Duration) -> T,
    ) -> T {
        let mut waiter = self.driver.begin_wait();
        let unfinished = waiter.run(work, deadline);
        let _sleeper = waiter.into_sleeper();
        let has_ended = unfinished.map(|work| self.spawn_with_others(work)).is_none();
        drop(self);
        if has_ended {
            return wait(Duration::ZERO);
        }
        drop(blocked);
        allow_signals(|| wait(deadline.remaining().unwrap_or(Duration::MAX)))
    }

    /// Tokio wakes the runtime with a system call for each task that another thread spawns. Threads that come while the
    /// runtime is busy share one such task.
    fn spawn_with_others(self: &Arc<Self>, work: Work) {
        let mut not_started = locked(&self.not_started.0);
        not_started.push(work);
        if not_started.len() == 1 {
            drop(not_started);
            let running = self.clone();
            self.spawn(Box::pin(async move {
                let all = std::mem::take(&mut *locked(&running.not_started.0));
                all.into_iter().for_each(|work| running.spawn(work));
            }));
        }
    }
}
