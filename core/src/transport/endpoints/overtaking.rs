//! The formulas that decide whether slow work is overtaken: something that was sent later has been answered so much
//! sooner that etcd is not merely slow. No I/O.

use std::time::Duration;

use crate::transport::timing::{MIN_RENEWAL_TIMEOUT, OVERTAKE_FACTOR, QUICK_ROUND_TRIP, SILENCE_TIMEOUT};

/// How many reads without a token must overtake one with it, and the pause before each.
pub(in crate::transport) const READS_WITHOUT_TOKEN: u32 = 2;
pub(in crate::transport) const PAUSE_BEFORE_READ: Duration = SILENCE_TIMEOUT.checked_div(4).expect("not zero");

/// A new connection that is not quick must answer this many times as fast as the old one has been silent.
const CONNECTION_FACTOR: u32 = OVERTAKE_FACTOR.pow(2);

/// The head start of a renewal grows by a step with this many failed streams, until so many have failed.
const FAILURES_PER_STEP: u32 = 4;
const MAX_COUNTED_FAILURES: u32 = 64;

/// How long work may be silent if the answer to a later probe `took` so long.
pub(in crate::transport) fn allowed_silence(took: Duration) -> Duration {
    took * OVERTAKE_FACTOR
}

/// How much of that is left when the later answer arrives.
pub(crate) fn silence_after_answer(took: Duration) -> Duration {
    allowed_silence(took) - took
}

/// Whether a new connection, whose answer `took` so long, has overtaken one with this `silence`.
pub(in crate::transport) fn has_connection_overtaken(took: Duration, silence: Duration) -> bool {
    took <= QUICK_ROUND_TRIP.max(silence / CONNECTION_FACTOR)
}

/// How long after a renewal the read is sent that may overtake it, after `failures` streams without an answer.
pub(crate) fn head_start_of_renewal(failures: u32, slowness: Duration) -> Duration {
    MIN_RENEWAL_TIMEOUT * (1 + failures.min(MAX_COUNTED_FAILURES) / FAILURES_PER_STEP) + slowness
}

#[cfg(test)]
mod tests;
