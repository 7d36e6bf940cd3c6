//! The library's threads for C and Python. Each one is joined or detached, however the program ends.
//!
//! Closing the last client joins them, because valgrind reports a thread that is still exiting at the end of the
//! program. A thread that ends while no client is being closed detaches itself, because ThreadSanitizer reports one that
//! has exited and was never joined.

pub(super) mod thread_sanitizer;

use std::sync::Mutex;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{io, mem, thread};

use super::fork::per_process::PerProcess;
use super::signal_mask::{BlockedSignals, allow_signals, mark_library_thread};
use crate::base::sync::locked;

/// The stack size of the library's threads. It equals that of a typical main thread, because callbacks run on them.
const STACK_SIZE: usize = 8 << 20;

static THREADS: PerProcess<Mutex<Threads>> = PerProcess::new();

/// Dropping a handle detaches its thread.
#[derive(Default)]
struct Threads {
    running: Vec<JoinHandle<()>>,
    /// Those whose work has ended while there was a joiner.
    ended: Vec<JoinHandle<()>>,
    /// The number of [`ThreadJoiner`] values that exist.
    joiners: usize,
}

/// Starts a thread that blocks the application's signals.
///
/// # Errors
/// The system's error if it cannot create a thread.
pub fn spawn_thread_without_signals(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    // A new thread inherits the mask.
    let _blocked = BlockedSignals::on_any_thread();
    // Locked first, so that a thread that ends at once finds its handle.
    let mut threads = locked(THREADS.get());
    let thread = thread::Builder::new().name(name.to_owned()).stack_size(STACK_SIZE).spawn(|| {
        let _end = EndOfWork;
        mark_library_thread();
        work();
    })?;
    threads.running.push(thread);
    // A long close must not keep the stacks of all threads that end meanwhile.
    threads.ended.retain(|thread| !thread.is_finished());
    Ok(())
}

/// When it is dropped, also by a panic, the current thread is left to a joiner or detached.
struct EndOfWork;

impl Drop for EndOfWork {
    fn drop(&mut self) {
        let id = thread::current().id();
        let mut threads = locked(THREADS.get());
        // If a callback has forked, the child does not know this thread.
        let Some(at) = threads.running.iter().position(|thread| thread.thread().id() == id) else { return };
        let thread = threads.running.swap_remove(at);
        if threads.joiners > 0 {
            threads.ended.push(thread);
        }
    }
}

/// While one exists, threads that end can be joined. Dropping the last one detaches those that were not.
#[derive(Debug)]
pub struct ThreadJoiner(());

impl ThreadJoiner {
    /// Create it before asking the threads to exit.
    #[expect(clippy::new_without_default, reason = "it changes how threads end")]
    pub fn new() -> Self {
        locked(THREADS.get()).joiners += 1;
        Self(())
    }

    /// Blocks until all threads have exited and the system has released them, or until `keep_waiting` returns false or
    /// `timeout` has elapsed. The caller must have asked them to exit.
    pub fn join_all(self, timeout: Duration, keep_waiting: impl Fn() -> bool) {
        const CHECK_INTERVAL: Duration = Duration::from_micros(200);
        let began = Instant::now();
        while keep_waiting() && began.elapsed() < timeout {
            let mut threads = locked(THREADS.get());
            let ended = mem::take(&mut threads.ended);
            let all_ended = threads.running.is_empty();
            drop(threads);
            // A panic of a thread was reported when it happened.
            ended.into_iter().for_each(|thread| drop(thread.join()));
            if all_ended {
                return;
            }
            allow_signals(|| thread::sleep(CHECK_INTERVAL));
        }
    }
}

impl Drop for ThreadJoiner {
    fn drop(&mut self) {
        let mut threads = locked(THREADS.get());
        // A child that a callback has forked meanwhile begins without joiners.
        threads.joiners = threads.joiners.saturating_sub(1);
        if threads.joiners == 0 {
            threads.ended.clear();
        }
    }
}
