//! Clocks and deadlines. Other files read only the monotonic clock, to measure short waits and round trips.
//!
//! There are two clocks. A [`Deadline`] limits the duration of a call and uses tokio's monotonic clock. A
//! [`SuspendAwareInstant`] measures how long the server still keeps a lease. It uses CLOCK_BOOTTIME, because a lease
//! also expires while this machine is suspended, and CLOCK_MONOTONIC stops then.

use std::future::Future;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

/// A timer that fires later than this shows that this process gets too little CPU time. A timeout then says nothing
/// about the peer.
pub const MAX_TIMER_DELAY: Duration = Duration::from_millis(250);

/// The point in time by which a call must have ended. It is absolute, so that connecting, retries and waiting all
/// count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadline(Option<Instant>);

tokio::task_local! {
    static CALLER_DEADLINE: Deadline;
}

/// The deadline passed before the response came.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("deadline exceeded")]
pub struct Elapsed;

impl Deadline {
    /// No deadline, for calls that wait for other clients.
    pub const NEVER: Deadline = Deadline(None);

    /// The deadline that the caller has set for the current task with [`scope`](Self::scope), if any.
    pub fn from_task_scope() -> Self {
        CALLER_DEADLINE.try_with(|deadline| *deadline).unwrap_or(Self::NEVER)
    }

    /// Runs `work`, which can read this deadline and so return an error that says what it was waiting for. It does not
    /// end `work`.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CALLER_DEADLINE.scope(self, work)
    }

    /// The deadline after `duration`. A duration that is too large for the clock means no deadline.
    pub fn after(duration: Duration) -> Self {
        Self(Instant::now().checked_add(duration))
    }

    /// The earlier of the two.
    pub fn min(self, other: Deadline) -> Deadline {
        match (self.0, other.0) {
            (Some(a), Some(b)) => Deadline(Some(a.min(b))),
            (a, b) => Deadline(a.or(b)),
        }
    }

    /// The remaining time. None means no deadline; zero means that the deadline has passed.
    pub fn remaining(self) -> Option<Duration> {
        self.0.map(|at| at.saturating_duration_since(Instant::now()))
    }

    /// False if there is no deadline.
    pub fn has_passed(self) -> bool {
        self.remaining().is_some_and(|left| left.is_zero())
    }

    /// Runs `future` until it ends or the deadline passes.
    ///
    /// # Cancel safety
    /// As safe as `future` itself, which is dropped at the deadline.
    pub async fn run_within<F: Future>(self, future: F) -> Result<F::Output, Elapsed> {
        match self.0 {
            Some(at) => tokio::time::timeout_at(at, future).await.map_err(|_| Elapsed),
            None => Ok(future.await),
        }
    }

    /// Waits until the deadline. Never returns if there is none.
    pub async fn wait_until_passed(self) {
        match self.0 {
            Some(at) => tokio::time::sleep_until(at).await,
            None => std::future::pending().await,
        }
    }
}

/// A point on CLOCK_BOOTTIME in nanoseconds: monotonic, and running while the machine is suspended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SuspendAwareInstant(u64);

impl SuspendAwareInstant {
    /// Before every reading of the clock.
    pub const ZERO: SuspendAwareInstant = SuspendAwareInstant(0);
    /// After every reading of the clock.
    pub const NEVER: SuspendAwareInstant = SuspendAwareInstant(u64::MAX);

    /// Reads the clock.
    pub fn now() -> Self {
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: `now` is a valid timespec that the call fills; it is ours alone.
        let status = unsafe { libc::clock_gettime(CLOCK, &mut now) };
        // This fails only for an unknown clock. A lease must then count as expired, never as held.
        if status != 0 {
            return SuspendAwareInstant(u64::MAX);
        }
        SuspendAwareInstant((now.tv_sec as u64).saturating_mul(1_000_000_000).saturating_add(now.tv_nsec as u64))
    }

    /// The reverse of [`as_nanos`](Self::as_nanos).
    pub fn from_nanos(nanos: u64) -> Self {
        SuspendAwareInstant(nanos)
    }

    /// The reading as a number, to be kept in an atomic.
    pub fn as_nanos(self) -> u64 {
        self.0
    }

    /// `duration` later, saturating at the end of the clock.
    pub fn plus(self, duration: Duration) -> Self {
        SuspendAwareInstant(self.0.saturating_add(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)))
    }

    /// `duration` earlier, saturating at zero.
    pub fn minus(self, duration: Duration) -> Self {
        SuspendAwareInstant(self.0.saturating_sub(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)))
    }

    /// The time since then.
    pub fn elapsed(self) -> Duration {
        SuspendAwareInstant::now().duration_since(self)
    }

    /// The time from `earlier` to this point; zero if `earlier` is later.
    pub fn duration_since(self, earlier: SuspendAwareInstant) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

#[cfg(any(target_os = "linux", target_os = "android"))]
const CLOCK: libc::clockid_t = libc::CLOCK_BOOTTIME;
// On macOS, CLOCK_MONOTONIC includes the time while the machine sleeps. The BSDs have no better clock.
#[cfg(not(any(target_os = "linux", target_os = "android")))]
const CLOCK: libc::clockid_t = libc::CLOCK_MONOTONIC;

/// Sleeps until `at` on CLOCK_BOOTTIME.
///
/// Timers stop while the machine is suspended, so this checks the clock at least once a second. After a suspension, it
/// returns at most one second late. Code that must be exact compares [`SuspendAwareInstant::now`] itself.
pub async fn sleep_until(at: SuspendAwareInstant) {
    loop {
        let left = at.duration_since(SuspendAwareInstant::now());
        if left.is_zero() {
            return;
        }
        tokio::time::sleep(left.min(Duration::from_secs(1))).await;
    }
}

/// Varies `duration` by ±10 %, so that clients that started together do not send requests at the same time.
pub fn jittered(duration: Duration) -> Duration {
    duration.mul_f64(0.9 + 0.2 * fastrand::f64())
}

/// Pauses between failed attempts. They are jittered, and each is twice as long as the one before, up to a maximum.
#[derive(Clone, Debug)]
pub struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    /// The first pause is about `min`.
    pub fn new(min: Duration, max: Duration) -> Self {
        Self { min, max, next: min }
    }

    /// # Cancel safety
    /// Safe: the next pause is longer even if this one was cut short.
    pub async fn pause(&mut self) {
        tokio::time::sleep(self.next_pause()).await;
    }

    /// The next pause, for callers that sleep themselves.
    pub fn next_pause(&mut self) -> Duration {
        let pause = self.next;
        self.next = (pause * 2).min(self.max);
        jittered(pause)
    }

    /// Starts again with the shortest pause, after an attempt succeeded.
    pub fn reset(&mut self) {
        self.next = self.min;
    }
}

/// The wall-clock time. It can be set back, so it is used for the age of files and the due times of jobs, never for
/// leases.
pub fn wall_clock() -> SystemTime {
    SystemTime::now()
}

/// The time since then by the same clock; zero if that is in the future.
pub fn wall_clock_since(then: SystemTime) -> Duration {
    wall_clock().duration_since(then).unwrap_or_default()
}

/// The last second of the year 9999. The date types of other programming languages end there.
pub const MAX_UNIX_SECONDS: u64 = 253_402_300_799;

/// Seconds since 1970, only for display in a record. No decision depends on it.
pub fn unix_seconds() -> u64 {
    wall_clock_since(SystemTime::UNIX_EPOCH).as_secs()
}

#[cfg(test)]
mod tests;
