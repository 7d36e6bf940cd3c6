//! The queue at which the idle threads of `pool.py` wait.
//!
//! Python's own queues and locks do not suit a thread that waits for the life of the process. Since 3.13, they link the
//! stack of each waiting thread into one table, which a fork without Python's hooks, as in uWSGI, does not clear. The
//! child reuses that stack for a new thread, and then crashes or hangs at an unrelated lock.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use pyo3::exceptions::PyTimeoutError;
use pyo3::prelude::*;

use crate::shared::dispatcher_queue::Queue;
use crate::shared::interpreter_gate::{InterpreterGate, without_gil};

/// Passes each job to one thread, the oldest first. A forked child must create a new queue.
///
/// It wakes the thread that began to wait last, so that threads that are not needed reach their timeout.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct JobQueue {
    state: Mutex<State>,
    gate: Arc<InterpreterGate>,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Py<PyAny>>,
    /// One for each waiting thread, the newest last. As many of the newest as there are jobs have been woken.
    waiters: Vec<Arc<Condvar>>,
}

impl JobQueue {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait(&self, timeout: Duration) -> Option<Py<PyAny>> {
        let waiter = Arc::new(Condvar::new());
        let mut state = self.state();
        state.waiters.push(waiter.clone());
        let waited = waiter.wait_timeout_while(state, timeout, |state| state.jobs.is_empty());
        let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        state.waiters.retain(|other| !Arc::ptr_eq(other, &waiter));
        state.jobs.pop_front()
    }
}

#[pymethods]
impl JobQueue {
    /// A wait that ends after `answers.abandon_waiters` never returns.
    #[new]
    fn new(answers: &Queue) -> Self {
        Self { state: Mutex::default(), gate: answers.gate.clone() }
    }

    fn put(&self, job: Py<PyAny>) {
        let mut state = self.state();
        let waiter = state.waiters.iter().nth_back(state.jobs.len()).cloned();
        state.jobs.push_back(job);
        drop(state);
        if let Some(waiter) = waiter {
            waiter.notify_one();
        }
    }

    /// Waits for a job. With `nanos`, it raises `TimeoutError` after that time.
    fn take(&self, py: Python<'_>, nanos: Option<u64>) -> PyResult<Py<PyAny>> {
        let timeout = nanos.map_or(Duration::MAX, Duration::from_nanos);
        // A thread that finds a job keeps the GIL.
        let ready = self.state().jobs.pop_front();
        let job = ready.or_else(|| without_gil(py, &self.gate, || self.wait(timeout), mem::forget));
        job.ok_or_else(|| PyTimeoutError::new_err(()))
    }
}
