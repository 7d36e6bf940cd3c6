//! Decides which thread runs the runtime: the driver thread, or an application thread that waits for a result. To run
//! the runtime means to call its `block_on`, which polls all its tasks, timers and I/O.
//!
//! A request is fastest if the waiting thread itself reads the response from the connection. Then no other thread must
//! be woken to send the request or to pass on the response. So if only one thread is waiting, it runs the runtime,
//! including all other tasks. When it stops, it wakes no other thread, because usually the same thread soon makes the
//! next call. The driver thread checks every [`CHECK_INTERVAL`] whether a thread runs the runtime. It takes over if
//! there is none, or when it is woken. It ends the turn of an application thread after [`MAX_CHECKS_PER_TURN`] checks,
//! because that thread blocks its signals meanwhile.
//!
//! If several threads wait at once, the driver thread keeps running the runtime. Otherwise each response would have to
//! wait until the runtime changes threads.
//!
//! # What it saves
//! With two thread switches for each request, a `get` from C took 0.22 ms instead of 0.20 ms, and one from C++ took
//! 94 µs of the client's CPU instead of 71 µs. These are medians of three runs of version 0.15.0, with a local etcd, on
//! the machine that `docs/reference/performance.md` describes. To repeat that, set `MIN_SOLO_WAITS` to `u32::MAX` in a
//! copy, and pass its library with `--library FILE` to `cargo xtask bench --go --rows c_get` and to
//! `cargo xtask bench --cpp-peer PREFIX --rows get`.
//!
//! # Consequences
//! - After a call, no thread runs the runtime until the driver thread notices that, at most 4 ms later. So events and
//!   timers may be late by that time. New work from C or Python wakes the driver thread at once; freeing and cancelling
//!   do not.
//! - The library's tasks run on the application's thread. So the thread needs enough stack (`stack.rs`),
//!   `pthread_cancel` takes effect only after the call (`bridge/panic_guard.rs`), writing to a closed connection must
//!   not raise SIGPIPE (`transport/http2/socket.rs`), and the application must not leave the call with `longjmp`.
//! - None of the application's code runs inside the runtime, not even a signal handler, which could stop all renewals.
//!   So the thread blocks its signals meanwhile, which takes two system calls, and returns the runtime to the driver
//!   thread after about 10 ms. Other C functions block signals while they may hold a lock that the runtime needs
//!   (`ffi/src/common/entry_point.rs`).
//! - In Python on Linux, only the main thread blocks its signals for a call (`bridge/signal_mask.rs`). Another thread
//!   that unblocked them could take a signal that is on its way to the main thread, which would sleep on. Python's own
//!   handlers never run on other threads, but one that C code has installed can run inside the runtime there, if the
//!   main thread blocks its signal.
//! - If the thread has a low priority, all tasks are slow while it runs them. If a lease is then not renewed in time,
//!   its loss is still noticed in time.

use std::future::poll_fn;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::runtime::{Handle, Runtime};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::Work;
use super::stack;
use crate::base::sync::locked;
use crate::base::time::Deadline;

/// How often the driver thread checks whether an application thread runs the runtime. After an application thread has
/// stopped, the runtime may be stalled for at most two of these intervals.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// Limits a turn, the time for which an application thread runs the runtime, to about 10 ms. Most requests are answered
/// by then, and need no thread switch.
const MAX_CHECKS_PER_TURN: u32 = 5;

/// An application thread takes over only after this many waits in a row during which no other thread was waiting. When
/// several threads make calls, it occasionally happens that only one is waiting.
const MIN_SOLO_WAITS: u32 = 8;

#[derive(Debug)]
pub(super) struct RuntimeDriver {
    runtime: Runtime,
    state: Mutex<State>,
    /// The number of application threads that wait without running the runtime. It grows only while `state` is locked.
    /// A thread that stops waiting takes no lock, so it need not block its signals again.
    other_waiters: Arc<AtomicUsize>,
    /// Wakes the driver thread while it is not running the runtime.
    changed: Condvar,
    /// Asks the driver thread to stop running the runtime, because an application thread wants to.
    handover_requested: Notify,
    /// Asks an application thread to stop running the runtime.
    turn_over: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// Whether the driver thread was asked to stop running the runtime, or has stopped and checks periodically.
    driver_thread_is_parked: bool,
    /// Whether an application thread runs the runtime, or is about to.
    app_thread_is_driver: bool,
    /// The number of times that an application thread took over.
    app_thread_turns: u64,
    /// The number of waits in a row that found no other waiting thread.
    solo_waits: u32,
    /// Whether the driver thread must take over again.
    wake_requested: bool,
}

/// Represents an application thread that waits, until this is dropped.
pub(super) struct Waiter<'a> {
    driver: &'a RuntimeDriver,
    is_driver: bool,
}

/// Counts an application thread that waits without running the runtime, until this is dropped.
pub(super) struct Sleeper(Arc<AtomicUsize>);

impl Drop for Sleeper {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl RuntimeDriver {
    pub(super) fn new(runtime: Runtime) -> Self {
        let (handover_requested, turn_over) = (Notify::new(), Notify::new());
        let (state, other_waiters) = Default::default();
        Self { runtime, state, other_waiters, changed: Condvar::new(), handover_requested, turn_over }
    }

    fn has_other_waiters(&self) -> bool {
        self.other_waiters.load(Ordering::Relaxed) > 0
    }

    pub(super) fn handle(&self) -> &Handle {
        self.runtime.handle()
    }

    /// The main function of the driver thread: runs the runtime whenever no application thread does, until `stop`.
    pub(super) fn run_driver_thread(&self, stop: &CancellationToken) {
        let handover = async || {
            self.handover_requested.notified().await;
            // Tasks that are ready run first, so that the new driver's request is sent before the runtime changes
            // threads.
            tokio::task::yield_now().await;
        };
        while self.runtime.block_on(stop.run_until_cancelled(handover())).is_some() {
            self.wait_until_needed();
        }
    }

    /// Shuts down the runtime.
    pub(super) fn end(self) {
        self.runtime.shutdown_background();
    }

    /// Returns when no application thread runs the runtime any more, or when the driver thread is needed.
    fn wait_until_needed(&self) {
        let mut state = self.state();
        let (mut seen_turns, mut checks) = (None, 0);
        loop {
            let is_same_turn = seen_turns == Some(state.app_thread_turns);
            if !state.app_thread_is_driver && (is_same_turn || state.wake_requested || self.has_other_waiters()) {
                break;
            }
            seen_turns = Some(state.app_thread_turns);
            checks = if is_same_turn { checks + 1 } else { 0 };
            if checks == MAX_CHECKS_PER_TURN {
                // If the turn is just ending by itself, this ends the next one early, which only costs a thread switch.
                self.turn_over.notify_one();
            }
            state = self.changed.wait_timeout(state, CHECK_INTERVAL).unwrap_or_else(PoisonError::into_inner).0;
        }
        state.driver_thread_is_parked = false;
        state.wake_requested = false;
    }

    /// Registers a thread that is about to wait, and decides whether it runs the runtime.
    pub(super) fn begin_wait(&self) -> Waiter<'_> {
        let mut state = self.state();
        let is_only_waiter = !state.app_thread_is_driver && !self.has_other_waiters();
        state.solo_waits = if is_only_waiter { state.solo_waits.saturating_add(1) } else { 0 };
        let driver_thread_is_parked = state.driver_thread_is_parked;
        if is_only_waiter
            && (driver_thread_is_parked || state.solo_waits >= MIN_SOLO_WAITS)
            && stack::has_enough_free()
            && !is_thread_exiting()
        {
            state.app_thread_is_driver = true;
            state.app_thread_turns = state.app_thread_turns.wrapping_add(1);
            if !driver_thread_is_parked {
                state.driver_thread_is_parked = true;
                self.handover_requested.notify_one();
            }
            return Waiter { driver: self, is_driver: true };
        }
        self.other_waiters.fetch_add(1, Ordering::Relaxed);
        if driver_thread_is_parked && !state.app_thread_is_driver {
            self.changed.notify_one();
        }
        Waiter { driver: self, is_driver: false }
    }

    /// Wakes the driver thread if no thread runs the runtime, because there is new work.
    pub(super) fn wake_driver_thread(&self) {
        let mut state = self.state();
        if !state.app_thread_is_driver && state.driver_thread_is_parked {
            state.wake_requested = true;
            self.changed.notify_one();
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        locked(&self.state)
    }
}

/// Whether this thread is exiting and has already destroyed tokio's thread-local data. A destructor may still call us.
pub(super) fn is_thread_exiting() -> bool {
    Handle::try_current().is_err_and(|error| error.is_thread_local_destroyed())
}

impl Waiter<'_> {
    /// If it is this thread's turn, runs the runtime until `work` has ended, the deadline has passed or the turn is
    /// over. Returns the unfinished work. This thread then counts as one that waits without running the runtime.
    pub(super) fn run(&mut self, mut work: Work, deadline: Deadline) -> Option<Work> {
        if !self.is_driver {
            return Some(work);
        }
        let mut polls = 0;
        let has_ended = self.driver.runtime.block_on(async {
            let polling = poll_fn(|cx| {
                polls += 1;
                work.as_mut().poll(cx)
            });
            let has_ended = tokio::select! {
                biased;
                ended = deadline.run_within(polling) => ended.is_ok(),
                () = self.driver.turn_over.notified() => false,
            };
            if polls == 1 {
                // Otherwise a loop of calls that complete at once would never let other tasks run.
                tokio::task::yield_now().await;
            }
            has_ended
        });
        if has_ended {
            return None;
        }
        self.is_driver = false;
        let mut state = self.driver.state();
        state.app_thread_is_driver = false;
        self.driver.other_waiters.fetch_add(1, Ordering::Relaxed);
        Some(work)
    }

    /// Ends this thread's turn, if it has one. Otherwise it still counts as waiting, without a reference to the runtime.
    pub(super) fn into_sleeper(self) -> Option<Sleeper> {
        if self.is_driver {
            return None;
        }
        let sleeper = Sleeper(self.driver.other_waiters.clone());
        std::mem::forget(self);
        Some(sleeper)
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        if !self.is_driver {
            self.driver.other_waiters.fetch_sub(1, Ordering::Relaxed);
            return;
        }
        let mut state = self.driver.state();
        state.app_thread_is_driver = false;
        if self.driver.has_other_waiters() {
            drop(state);
            self.driver.changed.notify_one();
        }
    }
}
