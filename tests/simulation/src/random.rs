//! The random numbers of the simulation, separate from those of the library.

use std::cell::RefCell;
use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;

thread_local! {
    static RNG: RefCell<Rng> = const { RefCell::new(Rng::with_seed(0)) };
}

pub(crate) fn reseed(seed: u64) {
    RNG.set(Rng::with_seed(seed));
}

/// Whether something with this probability happens.
pub fn happens(probability: f64) -> bool {
    RNG.with_borrow_mut(|rng| rng.f64() < probability)
}

/// A number from `range`.
pub fn number(range: Range<usize>) -> usize {
    RNG.with_borrow_mut(|rng| rng.usize(range))
}

/// A duration from `range`, in milliseconds, with a log-uniform distribution.
pub fn millis(range: Range<u64>) -> Duration {
    let (from, to) = (range.start.max(1) as f64, range.end.max(2) as f64);
    let drawn = RNG.with_borrow_mut(|rng| from * (to / from).powf(rng.f64()));
    Duration::from_micros((drawn * 1e3) as u64)
}
