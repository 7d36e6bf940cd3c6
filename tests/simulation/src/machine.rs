//! The clock and the random numbers of the operating system, replaced on the threads that simulate.
//!
//! libc's `clock_gettime` and `getrandom` are defined here, so that every part of the program gets them: the library,
//! h2, which expires reset streams by the real clock, and the hash maps of the standard library, whose order depends on
//! random numbers. Other threads get those of the system.

use std::cell::Cell;
use std::slice;

use libc::{c_int, c_long, c_uint, c_void, clockid_t, size_t, ssize_t, timespec};
use tokio::runtime::Handle;
use tokio::time::Instant;

/// The initial values of the clocks, in seconds: a long uptime, and a date in 2027 for the real-time clock.
const UPTIME: u64 = 1_000_000;
const DATE: u64 = 1_800_000_000;

thread_local! {
    static SIMULATES: Cell<bool> = const { Cell::new(false) };
    /// The time on the clock of the runtime when the simulation began.
    static START: Cell<Option<Instant>> = const { Cell::new(None) };
    /// The simulated time that was read last, in nanoseconds.
    static LAST_NANOS: Cell<u64> = const { Cell::new(0) };
    /// Prevents recursion: tokio calls `clock_gettime` while we read its clock.
    static IS_READING_CLOCK: Cell<bool> = const { Cell::new(false) };
    /// By how much the real-time clock was set, in nanoseconds.
    static WALL_CLOCK_OFFSET: Cell<i64> = const { Cell::new(0) };
    static RANDOM_STATE: Cell<u64> = const { Cell::new(0) };
    /// The state of the random numbers when the clock was started.
    static INITIAL_RANDOM_STATE: Cell<u64> = const { Cell::new(0) };
}

/// From now on, this thread has the simulated clock, and random numbers that follow from `seed`. The thread must be
/// new, because the standard library asks for random numbers once per thread.
pub(crate) fn replace_clock_and_random(seed: u64) {
    SIMULATES.set(true);
    RANDOM_STATE.set(seed);
}

/// Resets the system's random numbers to their state at the start, so that they repeat, as in a clone of a virtual
/// machine.
pub(crate) fn repeat_random() {
    RANDOM_STATE.set(INITIAL_RANDOM_STATE.get());
}

/// Whether this thread simulates.
pub(crate) fn is_simulation_thread() -> bool {
    SIMULATES.get()
}

/// Makes the simulated system clock follow the clock of the current tokio runtime.
pub(crate) fn start_clock() {
    START.set(Some(Instant::now()));
    INITIAL_RANDOM_STATE.set(RANDOM_STATE.get());
}

/// Sets the real-time clock of all clients forward, or with a negative number back.
pub(crate) fn step_wall_clock(millis: i64) {
    WALL_CLOCK_OFFSET.set(WALL_CLOCK_OFFSET.get() + millis * 1_000_000);
}

/// The nanoseconds since the simulation began.
pub(crate) fn elapsed_nanos() -> u64 {
    if let Some(start_time) = START.get()
        && !IS_READING_CLOCK.replace(true)
    {
        if Handle::try_current().is_ok() {
            LAST_NANOS.set((Instant::now() - start_time).as_nanos() as u64);
        }
        IS_READING_CLOCK.set(false);
    }
    LAST_NANOS.get()
}

/// SAFETY: as for libc's function, `time` must be valid for a write.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    if !SIMULATES.get() {
        // SAFETY: the arguments are those of the caller, for the same function.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, clock as c_long, time) as c_int };
    }
    let (base, offset) = if clock == libc::CLOCK_REALTIME { (DATE, WALL_CLOCK_OFFSET.get()) } else { (UPTIME, 0) };
    let nanos = (base * 1_000_000_000 + elapsed_nanos()).saturating_add_signed(offset);
    let simulated_time =
        timespec { tv_sec: (nanos / 1_000_000_000) as libc::time_t, tv_nsec: (nanos % 1_000_000_000) as c_long };
    // SAFETY: guaranteed by the caller.
    unsafe { time.write(simulated_time) };
    0
}

/// SAFETY: as for libc's function, `buffer` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: size_t, flags: c_uint) -> ssize_t {
    if !SIMULATES.get() {
        // SAFETY: the arguments are those of the caller, for the same function.
        return unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as ssize_t };
    }
    // SAFETY: guaranteed by the caller. Bytes have no invalid values.
    let bytes = unsafe { slice::from_raw_parts_mut(buffer.cast::<u8>(), length) };
    let mut rng = fastrand::Rng::with_seed(RANDOM_STATE.get());
    rng.fill(bytes);
    RANDOM_STATE.set(rng.u64(..));
    length as ssize_t
}
