//! Conversions for the locks and jobs of C and Python.

use std::sync::Arc;

use crate::{Lock, Run};

/// Returns the lock that a run of a job holds, so that it can have a separate handle.
pub fn lock_of_run(run: &Run) -> Arc<Lock> {
    run.shared_lock()
}

/// Converts a timestamp of a job or contender to milliseconds since 1970, the form that C and Python get.
pub fn unix_millis(time: std::time::SystemTime) -> i64 {
    time.duration_since(std::time::UNIX_EPOCH).map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
