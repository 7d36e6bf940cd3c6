//! The answer to one operation, and how it reaches its waiter. Either a thread waits for it here, without the GIL, or
//! it is sent to a waiter in Python, which may register before or after the answer arrives.

use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::ForkGuarded;
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::shared::call::catch_errors;
use crate::shared::error::ErrorEvent;

/// Converts a result to a Python object. This happens on the thread that takes the answer, not on the dispatcher (the
/// Python thread that passes answers on to waiting threads).
pub(crate) type ToPython = Box<dyn FnOnce(Python<'_>) -> PyResult<Py<PyAny>> + Send>;

/// The answer to a call. It can be taken once. If it is not taken, dropping it releases the result, except in a forked
/// child, where the result belongs to the parent.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct Answer(ForkGuarded<Mutex<Option<Result<ToPython>>>>);

impl Answer {
    pub(crate) fn new(result: Result<ToPython>) -> Self {
        Self(ForkGuarded::new(Mutex::new(Some(result))))
    }
}

#[pymethods]
impl Answer {
    /// The result, or an `ErrorEvent`.
    fn take(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        let op = "answer.take";
        let answer =
            catch_errors(py, op, || Ok(self.0.get(op)?.lock().unwrap_or_else(PoisonError::into_inner).take()))?;
        match answer {
            Some(Ok(convert)) => convert(py),
            Some(Err(error)) => ErrorEvent(error).into_py_any(py),
            None => Ok(py.None()),
        }
    }
}

/// Waiters in Python, of the dispatcher or of an event loop. They are identified by numbers, because the threads that
/// deliver answers never attach to the interpreter and cannot handle Python objects.
pub(crate) trait Waiters: Send + Sync {
    /// Passes an answer on to the waiter with this number. Releases it if no answers are taken any more.
    fn deliver(&self, waiter: u64, answer: Answer);
}

/// The state of one answer. It is taken, delivered or released exactly once. It is never dropped while the mutex is
/// held, because dropping it may release a lock or a lease in etcd.
#[derive(Default)]
pub(crate) struct PendingAnswer {
    state: Mutex<State>,
    arrived: Condvar,
}

enum State {
    /// It has not arrived. `has_blocked_thread` is whether a thread is waiting for it.
    Awaited { has_blocked_thread: bool },
    /// It has not arrived. It goes to the waiter with this number.
    WaiterRegistered(Arc<dyn Waiters>, u64),
    /// It has arrived and can be taken.
    Arrived(Answer),
    /// It was taken, delivered or abandoned.
    Finished,
}

impl Default for State {
    fn default() -> Self {
        Self::Awaited { has_blocked_thread: false }
    }
}

impl PendingAnswer {
    /// Stores an answer that has arrived, or delivers it if a waiter is registered.
    pub(crate) fn put(&self, answer: Answer) {
        let mut state = self.state();
        match mem::replace(&mut *state, State::Finished) {
            State::Awaited { has_blocked_thread } => {
                *state = State::Arrived(answer);
                drop(state);
                if has_blocked_thread {
                    self.arrived.notify_one();
                }
            }
            State::WaiterRegistered(waiters, waiter) => {
                drop(state);
                waiters.deliver(waiter, answer);
            }
            // It was abandoned.
            State::Arrived(_) | State::Finished => {
                drop(state);
                drop(answer);
            }
        }
    }

    /// Waits for the answer and takes it. None if it does not arrive within `timeout`.
    pub(crate) fn wait(&self, timeout: Duration) -> Option<Answer> {
        let awaited = |state: &mut State| match state {
            State::Awaited { has_blocked_thread } => {
                *has_blocked_thread = true;
                true
            }
            _ => false,
        };
        let (mut state, _) = match self.arrived.wait_timeout_while(self.state(), timeout, awaited) {
            Ok(waited) => waited,
            Err(poisoned) => poisoned.into_inner(),
        };
        match mem::replace(&mut *state, State::Finished) {
            State::Arrived(answer) => Some(answer),
            before => {
                *state = before;
                None
            }
        }
    }

    /// Sends the answer to this waiter, now or when it arrives.
    pub(crate) fn deliver_to(&self, waiters: Arc<dyn Waiters>, waiter: u64) {
        let mut state = self.state();
        match mem::replace(&mut *state, State::Finished) {
            State::Awaited { .. } => *state = State::WaiterRegistered(waiters, waiter),
            State::Arrived(answer) => {
                drop(state);
                waiters.deliver(waiter, answer);
            }
            before => *state = before,
        }
    }

    /// Releases the answer, now or when it arrives, because it will not be taken.
    pub(crate) fn abandon(&self) {
        let before = mem::replace(&mut *self.state(), State::Finished);
        drop(before);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
