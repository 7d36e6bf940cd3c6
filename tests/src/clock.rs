//! The clock that all processes of a machine share. Events of different processes are ordered with it.

use std::time::Duration;

#[cfg(target_os = "linux")]
const CLOCK: libc::clockid_t = libc::CLOCK_BOOTTIME;
/// Includes suspend on macOS.
#[cfg(not(target_os = "linux"))]
const CLOCK: libc::clockid_t = libc::CLOCK_MONOTONIC;

/// The time since boot, including suspend. It is comparable between processes, and the library measures the
/// deadlines of its lock sessions with it.
pub fn boottime() -> Duration {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `now` is a valid timespec for the length of the call.
    let failed = unsafe { libc::clock_gettime(CLOCK, &mut now) };
    assert_eq!(failed, 0, "both clocks always exist");
    Duration::new(now.tv_sec as u64, now.tv_nsec as u32)
}
