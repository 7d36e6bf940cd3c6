//! Keeps threads that waited without the GIL from returning to a finalized interpreter.
//!
//! The interpreter exits without waiting for its daemon threads. Python blocks a daemon thread that requests the GIL
//! during finalization, but a thread that requests it after finalization crashes the process.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use pyo3::Python;

/// Releases the GIL, calls `wait`, and acquires the GIL again. If the program has exited meanwhile, this call never
/// returns: it passes the result to `on_exit` and blocks the thread forever.
///
/// `wait` must not use Python objects, because the interpreter may be gone.
pub(crate) fn without_gil<T: Send>(
    py: Python<'_>,
    gate: &Arc<InterpreterGate>,
    wait: impl FnOnce() -> T + Send,
    on_exit: impl FnOnce(T) + Send,
) -> T {
    let gate_clone = gate.clone();
    let waited = py.detach(move || {
        let waited = wait();
        if gate_clone.enter() {
            return waited;
        }
        on_exit(waited);
        loop {
            thread::park();
        }
    });
    gate.leave();
    waited
}

/// Counts the threads that are acquiring the GIL again, from before they request it until they have it.
#[derive(Default)]
pub(crate) struct InterpreterGate {
    closed: AtomicBool,
    threads: AtomicUsize,
}

impl InterpreterGate {
    /// Call this before requesting the GIL. False if the gate is closed: then this thread must never touch the
    /// interpreter again.
    pub(crate) fn enter(&self) -> bool {
        // Count first: either `close` sees this thread, or this thread sees that the gate is closed.
        self.threads.fetch_add(1, Ordering::SeqCst);
        let open = !self.closed.load(Ordering::SeqCst);
        if !open {
            self.leave();
        }
        open
    }

    /// Call this once the thread has the GIL.
    pub(crate) fn leave(&self) {
        self.threads.fetch_sub(1, Ordering::SeqCst);
    }

    /// Closes the gate and waits until the counted threads have the GIL, for at most 100 ms, because user code may hold
    /// the GIL for longer. The caller must not hold the GIL.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::SeqCst);
        for _ in 0..100 {
            if self.threads.load(Ordering::SeqCst) == 0 {
                return;
            }
            thread::sleep(Duration::from_millis(1));
        }
    }
}
