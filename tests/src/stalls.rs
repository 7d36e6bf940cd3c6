//! For tests that need a healthy etcd in real time. On a busy machine etcd can stall, and a client then rightly acts as
//! in an outage. Prefer a test that a stall cannot fail, such as one with [`without_timers`].
//!
//! Stalls are measured on a thread of their own, so a library that blocks the test's thread causes none. A test that
//! overloads etcd itself must not use this.
//!
//! [`without_timers`]: crate::fixtures::without_timers

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use gocore_etcd_release::test_report::VOID_ATTEMPT;

use crate::needs::current_test;
use crate::skip::{is_ci, print_uncaptured};
use crate::{Server, skip_or_fail_in_ci};

const MAX_ATTEMPTS: u32 = 3;
const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// After this time without a response, a client begins to repeat requests.
const OUTAGE: Duration = Duration::from_secs(1);

/// Runs `attempt`, which sets the test up, names its server to [`Stalls::watch`], and asserts. An attempt that fails
/// with a measured stall is void: its failure is printed, and it runs again, at most three times in all. If all are
/// void, the test is skipped. Assert outside of it what must also hold in an outage.
///
/// # Panics
/// If an attempt fails without a stall. With `CI=true`, also if all attempts are void.
pub async fn repeat_if_stalled(mut attempt: impl AsyncFnMut(&Stalls)) {
    let test = current_test();
    for number in 1..=MAX_ATTEMPTS {
        let stalls = Stalls::default();
        let Err(failure) = AssertUnwindSafe(Box::pin(attempt(&stalls))).catch_unwind().await else { return };
        let Some(stall) = stalls.finish() else { resume_unwind(failure) };
        let message = failure.downcast_ref::<String>().map(String::as_str).or(failure.downcast_ref().copied());
        print_uncaptured(&format!("{VOID_ATTEMPT} {number} of {test}, because {stall}: {}", message.unwrap_or("")));
    }
    let why = format!("the machine was too busy, so all {MAX_ATTEMPTS} attempts were void");
    assert!(!is_ci(), "{why}. With CI=true that is an error.");
    skip_or_fail_in_ci(&test, &why);
}

/// Measures the stalls during one attempt.
#[derive(Default)]
pub struct Stalls {
    probes: RefCell<Vec<Probe>>,
    recorded: RefCell<Option<String>>,
}

impl Stalls {
    /// From now on, it is a stall if this server does not respond for a second. The test must not freeze it.
    pub fn watch(&self, server: &Server) {
        self.watch_with_limit(server, OUTAGE);
    }

    /// As [`Stalls::watch`], with another limit.
    pub fn watch_with_limit(&self, server: &Server, limit: Duration) {
        self.probes.borrow_mut().push(Probe::of_server(server.metrics_address(), limit));
    }

    /// From now on, it is a stall if a thread of this process waits for a processor for `limit` in all. Time in which
    /// it sleeps or is blocked does not count. Only Linux reports that.
    pub fn watch_process(&self, pid: u32, limit: Duration) {
        self.probes.borrow_mut().push(Probe::of_process(pid, limit));
    }

    /// Records a stall that the test has measured itself, in a process in which the library does not run.
    pub fn record(&self, description: String) {
        self.recorded.replace(Some(description));
    }

    /// Describes a stall, if there was one.
    fn finish(self) -> Option<String> {
        let longest = self.probes.into_inner().into_iter().filter_map(Probe::finish).max();
        self.recorded
            .into_inner()
            .or(longest.map(|time| format!("etcd or the machine has stalled for at least {time:.1?}")))
    }
}

/// A thread that measures until it finds a stall, or this is dropped.
struct Probe {
    keep_running: mpsc::Sender<()>,
    thread: JoinHandle<Option<Duration>>,
}

impl Probe {
    fn of_server(address: SocketAddr, limit: Duration) -> Self {
        let mut last_response = Instant::now();
        Self::start(limit, move || {
            // Only the time matters. A server that has ended refuses at once, which is no stall.
            drop(request(address, limit));
            std::mem::replace(&mut last_response, Instant::now()).elapsed()
        })
    }

    fn of_process(pid: u32, limit: Duration) -> Self {
        let before = waits_for_processor(pid);
        Self::start(limit, move || {
            let since_start = |(thread, wait): (PathBuf, Duration)| {
                wait.saturating_sub(before.get(&thread).copied().unwrap_or_default())
            };
            waits_for_processor(pid).into_iter().map(since_start).max().unwrap_or_default()
        })
    }

    fn start(limit: Duration, mut measure: impl FnMut() -> Duration + Send + 'static) -> Self {
        let (keep_running, stop) = mpsc::channel();
        let thread = thread::spawn(move || {
            loop {
                let is_last = stop.recv_timeout(PROBE_INTERVAL) != Err(RecvTimeoutError::Timeout);
                let stall = measure();
                if stall >= limit || is_last {
                    return (stall >= limit).then_some(stall);
                }
            }
        });
        Self { keep_running, thread }
    }

    fn finish(self) -> Option<Duration> {
        drop(self.keep_running);
        self.thread.join().expect("the probe does not panic")
    }
}

/// How long each thread of a process has been ready to run without running. Empty once the process has ended.
fn waits_for_processor(pid: u32) -> HashMap<PathBuf, Duration> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten().map(|entry| entry.path());
    let wait = |thread: PathBuf| {
        let nanos = fs::read_to_string(thread.join("schedstat")).ok()?.split(' ').nth(1)?.parse().ok()?;
        Some((thread, Duration::from_nanos(nanos)))
    };
    threads.filter_map(wait).collect()
}

/// Asks for a page that does not exist. `/health` would cost older versions a Raft proposal.
fn request(address: SocketAddr, limit: Duration) -> io::Result<usize> {
    let mut stream = TcpStream::connect_timeout(&address, limit)?;
    stream.set_read_timeout(Some(limit + PROBE_INTERVAL))?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n")?;
    stream.read_to_end(&mut Vec::new())
}
