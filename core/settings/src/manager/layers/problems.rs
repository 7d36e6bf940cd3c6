//! Why the active configuration may not be the newest.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use common::error::{Error, ErrorKind};
use common::time::SuspendAwareInstant;

#[derive(Default)]
pub(super) struct Problems {
    /// Each with its last error and the time when it began. The newest is last.
    unsolved: Vec<(Problem, Error, SuspendAwareInstant)>,
    /// Whether what is stored could not be applied. The metrics read it without the manager's locks.
    is_failing: Arc<AtomicBool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    /// The source with this index cannot be read.
    Source(usize),
    /// The program refused the last new configuration.
    ConfigRefused,
    /// A change handler has failed for the active configuration.
    Handler,
    /// The watch has ended, although the program has not stopped it.
    WatchEnded,
}

impl Problems {
    pub(super) fn add(&mut self, problem: Problem, error: Error) {
        let since = self
            .unsolved
            .iter()
            .find(|(other, ..)| *other == problem)
            .map_or_else(SuspendAwareInstant::now, |(.., since)| *since);
        self.unsolved.retain(|(other, ..)| *other != problem);
        self.unsolved.push((problem, error, since));
        self.update_flag();
    }

    pub(super) fn remove(&mut self, problem: Problem) {
        self.unsolved.retain(|(other, ..)| *other != problem);
        self.update_flag();
    }

    pub(super) fn clear(&mut self) {
        self.unsolved.clear();
        self.update_flag();
    }

    pub(super) fn failure_flag(&self) -> &Arc<AtomicBool> {
        &self.is_failing
    }

    fn update_flag(&self) {
        let is_failing = self.unsolved.iter().any(|(problem, error, _)| match problem {
            Problem::ConfigRefused | Problem::Handler => true,
            // An outage has other metrics, and closing is the program's own decision.
            Problem::Source(_) | Problem::WatchEnded => !error.is_retryable() && error.kind() != ErrorKind::Closed,
        });
        self.is_failing.store(is_failing, Ordering::Relaxed);
    }

    pub(super) fn get(&self, problem: Problem) -> Option<Error> {
        self.unsolved.iter().find(|(other, ..)| *other == problem).map(|(_, error, _)| error.clone())
    }

    pub(super) fn last(&self) -> Option<Error> {
        self.unsolved.last().map(|(_, error, _)| error.clone())
    }

    /// The age of each problem that keeps a newer configuration from being applied.
    pub(super) fn ages(&self) -> impl Iterator<Item = Duration> {
        self.unsolved.iter().filter(|(problem, ..)| *problem != Problem::Handler).map(|(.., since)| since.elapsed())
    }
}

#[cfg(test)]
mod tests;
