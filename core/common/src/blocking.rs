//! Runs work that blocks its thread: file I/O and lookups of host names.
//!
//! tokio's `spawn_blocking` panics if no thread can start, as in a container at its limit of processes. A runtime's
//! shutdown also waits for it, however long a name server or a network file system hangs. So `clippy.toml` forbids it,
//! and everything that uses it.

#![expect(clippy::disallowed_types, reason = "a caller waits only while 512 threads are busy")]

use std::cell::Cell;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use once_cell::race::OnceRef;
use tokio::sync::{Semaphore, oneshot};

use crate::error::{Error, ErrorKind};
use crate::sync::locked;
use crate::time::{Backoff, Deadline};

/// Further work waits, so that a file system that hangs cannot take all threads of the machine. As in tokio.
pub const MAX_THREADS: usize = 512;

/// How long [`run`] tries to start a thread. It is short, because a handshake or a login can continue with what it has
/// read before.
const START_TIMEOUT: Duration = Duration::from_millis(200);
const MIN_START_PAUSE: Duration = Duration::from_millis(2);
const MAX_START_PAUSE: Duration = Duration::from_millis(50);

/// Why blocking work has no result.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The work has not begun, and may be tried again.
    #[error("no thread can be started: {0}")]
    NoThread(io::Error),
    /// The work has panicked.
    #[error("caught a panic, please report it")]
    Panicked,
}

impl Failure {
    /// As an error of the operation `op`.
    pub fn into_error(self, op: &'static str) -> Error {
        match self {
            Self::NoThread(_) => Error::new(ErrorKind::ResourceExhausted, op).with_retryable(true),
            Self::Panicked => Error::new(ErrorKind::Internal, op),
        }
        .with_source(self)
    }
}

/// Runs `work` on a new thread, for which neither the runtime's shutdown nor the exit of the process waits.
///
/// # Errors
/// If no thread could be started for 0.2 s, or `work` has panicked.
///
/// # Cancel safety
/// Work that has begun continues, and its result is dropped.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
    // Never fails: nothing closes the semaphore.
    let permit = (threads().permits)().acquire().await;
    let (reply, result) = oneshot::channel();
    let job = move || {
        drop(reply.send(work()));
        drop(permit);
    };
    let job: Job = Box::new(job);
    let job = if let Some(wrap) = WRAP_JOB.get() { wrap(job) } else { job };
    start_with_retries(job).await.map_err(Failure::NoThread)?;
    result.await.map_err(|_| Failure::Panicked)
}

async fn start_with_retries(job: Job) -> io::Result<()> {
    let (deadline, mut backoff) = (Deadline::after(START_TIMEOUT), Backoff::new(MIN_START_PAUSE, MAX_START_PAUSE));
    // A thread that fails to start drops its closure, which therefore must not own the job.
    let job = Arc::new(Mutex::new(Some(job)));
    loop {
        let shared = job.clone();
        let started = start_thread("gocore-etcd-io", move || {
            let job = locked(&shared).take();
            if let Some(job) = job {
                job();
            }
        });
        if started.is_ok() || deadline.has_passed() {
            return started;
        }
        backoff.pause().await;
    }
}

/// The addresses of `host:port`. An IP address needs no thread.
///
/// # Errors
/// Those of the system's resolver, and those of [`run`].
///
/// # Cancel safety
/// Safe.
pub async fn look_up(authority: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(socket) = authority.parse() {
        return Ok(vec![socket]);
    }
    let authority = authority.to_owned();
    run(move || authority.to_socket_addrs().map(Iterator::collect)).await.map_err(io::Error::other)?
}

/// Starts a thread that lives longer than one piece of work.
pub fn start_thread(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    (threads().start)(name, Box::new(work))
}

/// Work for a thread.
pub type Job = Box<dyn FnOnce() + Send>;

type Wrapper = fn(Job) -> Job;

thread_local! {
    /// For tests with a paused clock, which must not advance while a job runs: wraps each job that this thread starts.
    pub static WRAP_JOB: Cell<Option<Wrapper>> = const { Cell::new(None) };
}

/// How threads are started and counted. Programs in C and Python need more than the default: they handle signals, fork,
/// and expect no thread after their last client.
pub struct Threads {
    /// Starts a thread with this name.
    pub start: fn(&str, Job) -> io::Result<()>,
    /// The [`MAX_THREADS`] permits of this process.
    pub permits: fn() -> &'static Semaphore,
}

static INSTALLED: OnceRef<'static, Threads> = OnceRef::new();

impl Threads {
    /// Replaces the default. Only the first call has an effect.
    pub fn install(&'static self) {
        INSTALLED.get_or_init(|| self);
    }
}

fn threads() -> &'static Threads {
    static PERMITS: Semaphore = Semaphore::const_new(MAX_THREADS);
    static DEFAULT: Threads = Threads {
        start: |name, job| thread::Builder::new().name(name.to_owned()).spawn(job).map(drop),
        permits: || &PERMITS,
    };
    INSTALLED.get().unwrap_or(&DEFAULT)
}

#[cfg(test)]
mod tests;
