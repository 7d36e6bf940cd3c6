//! Decides whether the streams of a task keep stalling, as on a path that loses large packets. No I/O.
//!
//! There, each new stream confirms its watches, and falls silent at the first large change. Old versions of etcd and
//! its gRPC proxy do not show that changes are missing (`stream/catch_up.rs`). So after two such streams in a row,
//! watches are current only once their stream has caught up: it answers later than the changes that they have missed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::time::SuspendAwareInstant;

/// etcd confirms a watch before it sends the changes that the watch has missed, or reports that they are compacted.
/// That follows within this time.
pub(crate) const CATCH_UP_TIME: Duration = Duration::from_secs(1);

/// One stall is an ordinary failure: a member may freeze just after a stream was opened.
const MAX_STALLS: u32 = 2;

/// Set while the streams of a task keep stalling. Clones share it, so that any thread can read it.
#[derive(Clone, Debug, Default)]
pub struct StallFlag(Arc<AtomicBool>);

impl StallFlag {
    pub(crate) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Counts the streams of one task that fall silent.
#[derive(Debug, Default)]
pub struct Stalls {
    /// How many have done so since one has last caught up.
    count: u32,
    /// When the current stream has first answered.
    first_answer: Option<SuspendAwareInstant>,
    flag: StallFlag,
}

impl Stalls {
    /// The flag that the watches of these streams read.
    pub fn flag(&self) -> StallFlag {
        self.flag.clone()
    }

    /// Records an answer on the stream's connection, which delivers in order.
    pub fn record_answer(&mut self, now: SuspendAwareInstant) {
        if now > self.first_answer.get_or_insert(now).plus(CATCH_UP_TIME) {
            self.reset();
        }
    }

    /// Records the end of the stream, after its watches were disconnected. One that has never answered does not count,
    /// so a long outage is a single stall.
    pub fn record_end(&mut self, was_silent: bool) {
        if self.first_answer.take().is_some() && was_silent {
            self.count = self.count.saturating_add(1);
            self.flag.0.store(self.count >= MAX_STALLS, Ordering::Relaxed);
        }
    }

    /// Forgets all stalls.
    pub fn reset(&mut self) {
        if std::mem::take(&mut self.count) > 0 {
            self.flag.0.store(false, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests;
