//! The state of an election run, which calls the work (the program's `start` callback) each time this candidate leads.
//!
//! There is at most one call of the work at a time, which other threads can ask to stop.

use std::ffi::c_void;
use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};

use gocore_etcd_core::Leadership;
use gocore_etcd_core::bridge::{CancelToken, ForkGeneration, WorkGuard, begin_work_on_this_thread};
use tokio::sync::oneshot;

use super::GOCORE_ETCD_RUN_AGAIN;
use crate::common::background::PendingCallback;
use crate::common::callback::user_data::UserData;
use crate::common::client_shared::ClientShared;
use crate::common::executor::CallbackExecutor;
use crate::common::executor::subscriber::{Handler, NextStep};
use crate::common::lock_like::gocore_etcd_leadership;

pub(super) type Start = extern "C" fn(user_data: *mut c_void, leadership: *mut gocore_etcd_leadership) -> i32;
pub(super) type Stop = extern "C" fn(user_data: *mut c_void, token: i64);

/// Shared by the work and the threads that stop it.
pub(super) struct RunState {
    stop: Stop,
    /// Weak, because it is dropped together with the work.
    user_data: Weak<UserData>,
    state: Mutex<State>,
    changed: Condvar,
    created_in: ForkGeneration,
}

#[derive(Default)]
struct State {
    /// The number of the current `LeadershipTerm`, which increases with each leadership.
    term: u64,
    /// The fencing token of the leadership.
    token: i64,
    phase: Phase,
    /// Whether `stop` is running.
    stopping: bool,
}

#[derive(Default)]
enum Phase {
    #[default]
    Idle,
    /// The work has not been called yet.
    Ready(Arc<Leadership>, Arc<ClientShared>, oneshot::Sender<i32>),
    Running {
        /// Whether a call of `stop` was scheduled.
        stop_requested: bool,
    },
}

impl RunState {
    /// Creates the state. Also returns the work, which the callback executor calls for each new term.
    pub(super) fn new(start: Start, stop: Stop, user_data: UserData, pending: PendingCallback) -> (Arc<Self>, Work) {
        let user_data = Arc::new(user_data);
        let (state, changed, created_in) = (Mutex::default(), Condvar::new(), ForkGeneration::current());
        let run = Arc::new(Self { stop, user_data: Arc::downgrade(&user_data), state, changed, created_in });
        (run.clone(), Work { run, start, user_data, _pending: pending })
    }

    /// Ends a term. If the work has not been called yet, it never will be. If it is running, `stop` is called on
    /// another thread.
    fn end(self: &Arc<Self>, term: u64) {
        let mut state = self.lock();
        if state.term != term {
            return;
        }
        match &mut state.phase {
            Phase::Idle | Phase::Running { stop_requested: true } => {}
            Phase::Ready(..) => {
                let unused_leadership = mem::take(&mut state.phase);
                drop(state);
                drop(unused_leadership);
            }
            Phase::Running { stop_requested } => {
                *stop_requested = true;
                let run = self.clone();
                CallbackExecutor::Threads.push_urgent(Box::new(move || run.call_stop(term)));
            }
        }
    }

    fn call_stop(&self, term: u64) {
        let mut state = self.lock();
        // Call `stop` only while the work is running. The work then holds a reference to `user_data`, so this thread
        // does not drop the last one.
        if state.term != term || !state.is_running() {
            return;
        }
        let Some(user_data) = self.user_data.upgrade() else { return };
        state.stopping = true;
        let token = state.token;
        drop(state);
        user_data.call(|data| (self.stop)(data, token));
        if !self.created_in.is_current() {
            // `stop` forked, and this is the child: everything here belongs to the parent.
            return mem::forget(user_data);
        }
        // Dropped before the work can end, because the last reference runs `user_free`.
        drop(user_data);
        self.lock().stopping = false;
        self.changed.notify_all();
    }

    /// Marks the work as running. Returns its leadership, the guard for which closing waits, and the sender for its
    /// result. None if no term is ready, or its leadership has already ended.
    fn enter(&self) -> Option<(gocore_etcd_leadership, WorkGuard, oneshot::Sender<i32>)> {
        let mut state = self.lock();
        let Phase::Ready(leadership, ..) = &state.phase else { return None };
        let running = begin_work_on_this_thread(leadership)?;
        match mem::replace(&mut state.phase, Phase::Running { stop_requested: false }) {
            Phase::Ready(leadership, client, returned) => {
                Some((gocore_etcd_leadership::new(leadership, client), running, returned))
            }
            Phase::Idle | Phase::Running { .. } => None,
        }
    }

    /// Called when the work has returned. Waits for a `stop` that is running; no further one begins.
    fn leave(&self) {
        let mut state = self.lock();
        state.phase = Phase::Idle;
        while state.stopping {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Running { .. })
    }
}

/// The time of one leadership, in which the work is called at most once. Dropping it ends the term.
pub(super) struct LeadershipTerm {
    run: Arc<RunState>,
    number: u64,
    returned: oneshot::Receiver<i32>,
}

impl LeadershipTerm {
    /// Begins a term. The work of the previous one must have returned.
    pub(super) fn begin(run: &Arc<RunState>, leadership: Arc<Leadership>, client: Arc<ClientShared>) -> Self {
        let (sender, returned) = oneshot::channel();
        let mut state = run.lock();
        state.term += 1;
        state.token = leadership.token();
        state.phase = Phase::Ready(leadership, client, sender);
        Self { run: run.clone(), number: state.term, returned }
    }

    /// Waits for the work and returns its result.
    pub(super) async fn wait(&mut self) -> i32 {
        // The channel is closed if the work was never called, because the leadership ended first.
        (&mut self.returned).await.unwrap_or(GOCORE_ETCD_RUN_AGAIN)
    }

    /// As [`wait`](Self::wait), after asking the work to stop.
    pub(super) async fn stop_and_wait(&mut self) -> i32 {
        self.run.end(self.number);
        self.wait().await
    }
}

impl Drop for LeadershipTerm {
    fn drop(&mut self) {
        self.run.end(self.number);
    }
}

/// What the callback executor runs. Calls the work when there is a new term.
pub(super) struct Work {
    run: Arc<RunState>,
    start: Start,
    user_data: Arc<UserData>,
    /// Dropped after `user_data`, so that closing the client also waits for `user_free`.
    _pending: PendingCallback,
}

impl Handler for Work {
    fn call(&mut self, _: &CancelToken) -> NextStep {
        let Some((mut leadership, running, returned)) = self.run.enter() else { return NextStep::Idle };
        let result = self.user_data.call(|data| (self.start)(data, &mut leadership));
        if !self.run.created_in.is_current() {
            // The work forked, and this is the child: everything here belongs to the parent.
            mem::forget((leadership, running, returned));
            return NextStep::End;
        }
        // Before waiting for `stop`, which may be closing the client.
        drop(running);
        self.run.leave();
        drop(leadership);
        // Fails if the run was cancelled: then nobody waits for the result.
        returned.send(result).ok();
        NextStep::Idle
    }
}
