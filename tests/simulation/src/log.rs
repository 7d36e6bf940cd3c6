//! The log of a simulated world: a checksum of all messages, and readable events.
//!
//! Two runs with one seed must have the same log. The events are kept only when a schedule (the run of one seed) is
//! printed, because most schedules pass.

use std::cell::{Cell, RefCell};
use std::fmt::Arguments;

use crate::machine;

/// A client probes a member after a request has had no response for a second. Some of that time passes in transit.
const SLOW_REQUEST_NANOS: u64 = 950_000_000;

thread_local! {
    static CHECKSUM: Cell<u64> = const { Cell::new(0xcbf2_9ce4_8422_2325) };
    static MESSAGES: Cell<u64> = const { Cell::new(0) };
    static REQUESTS: Cell<u64> = const { Cell::new(0) };
    static SLOW_REQUESTS: Cell<u64> = const { Cell::new(0) };
    static PROBES: Cell<u64> = const { Cell::new(0) };
    static FAILURES: Cell<u64> = const { Cell::new(0) };
    static LINES: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
    static KEEPS_MESSAGES: Cell<bool> = const { Cell::new(false) };
}

/// How much is recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Only the checksum.
    #[default]
    Checksum,
    /// The events that are needed to understand a schedule.
    Events,
    /// Also each message between the library and etcd.
    Messages,
}

/// The log of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    /// Depends on every message and when it was sent.
    pub checksum: u64,
    /// How many messages there were, in both directions.
    pub messages: u64,
    /// The events, one per line.
    pub lines: Vec<String>,
}

pub(crate) fn start(detail: Detail) {
    LINES.set((detail != Detail::Checksum).then(Vec::new));
    KEEPS_MESSAGES.set(detail == Detail::Messages);
}

pub(crate) fn take() -> Log {
    Log { checksum: CHECKSUM.get(), messages: MESSAGES.get(), lines: LINES.take().unwrap_or_default() }
}

/// The number of messages to and from etcd so far.
pub(crate) fn message_count() -> u64 {
    MESSAGES.get()
}

/// The number of requests so far, without lease renewals.
pub(crate) fn requests() -> u64 {
    REQUESTS.get()
}

/// The requests from its start on.
pub(crate) struct RequestCount {
    requests: u64,
    slow_requests: u64,
    probes: u64,
}

impl RequestCount {
    pub(crate) fn start() -> Self {
        Self { requests: REQUESTS.get(), slow_requests: SLOW_REQUESTS.get(), probes: PROBES.get() }
    }

    /// As [`requests`], and without one probe for each slow request.
    pub(crate) fn without_allowed_probes(&self) -> u64 {
        let (probes, slow_requests) = (PROBES.get() - self.probes, SLOW_REQUESTS.get() - self.slow_requests);
        event(format_args!("{probes} probes for {slow_requests} slow requests"));
        REQUESTS.get() - self.requests - probes.min(slow_requests)
    }
}

/// Counts a request as slow if it is dropped late.
pub(crate) struct RequestTimer(u64);

impl RequestTimer {
    pub(crate) fn start() -> Self {
        Self(machine::elapsed_nanos())
    }
}

impl Drop for RequestTimer {
    fn drop(&mut self) {
        if machine::elapsed_nanos().saturating_sub(self.0) >= SLOW_REQUEST_NANOS {
            SLOW_REQUESTS.set(SLOW_REQUESTS.get() + 1);
        }
    }
}

pub(crate) fn count_probe() {
    PROBES.set(PROBES.get() + 1);
}

/// How many requests etcd would have counted as failed, or logged, so far.
pub(crate) fn failures() -> u64 {
    FAILURES.get()
}

pub(crate) fn count_failure() {
    FAILURES.set(FAILURES.get() + 1);
}

/// Records a message. `label` is `< METHOD` for a request to etcd, and `> METHOD` for a response.
pub(crate) fn message(member: usize, label: &str, bytes: &[u8]) {
    if label.starts_with('<') && !label.ends_with("LeaseKeepAlive") {
        REQUESTS.set(REQUESTS.get() + 1);
    }
    let time = machine::elapsed_nanos();
    let fnv = |checksum: u64, byte: &u8| (checksum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let checksum = time.to_le_bytes().iter().chain(label.as_bytes()).chain(bytes).fold(CHECKSUM.get(), fnv);
    CHECKSUM.set(checksum);
    MESSAGES.set(MESSAGES.get() + 1);
    if KEEPS_MESSAGES.get() {
        event(format_args!("m{member} {label} {}", bytes.escape_ascii()));
    }
}

/// Records an event. Use [`trace!`](crate::trace).
pub fn event(arguments: Arguments<'_>) {
    LINES.with_borrow_mut(|lines| {
        if let Some(lines) = lines {
            lines.push(format!("{:10.4} s  {arguments}", machine::elapsed_nanos() as f64 / 1e9));
        }
    });
}

/// Records an event of the simulated world.
#[macro_export]
macro_rules! trace {
    ($($arguments:tt)*) => { $crate::log::event(format_args!($($arguments)*)) };
}
