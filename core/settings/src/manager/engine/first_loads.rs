//! Loads the sources that a watch waits for, if they have never answered and their own watches will not do that.
//!
//! Such a source cannot be watched, or its watch has found nothing. Only a load tells whether the latter is a mistake
//! in a path, and saves the defaults.

use std::future::pending;
use std::time::Duration;

use futures_util::future::join_all;

use super::loading::Purpose;
use super::shared_state::SharedState;
use common::error::Result;
use common::time::{Backoff, Deadline};

/// How long to wait before an unreachable source is read again.
pub(super) const MIN_PAUSE: Duration = Duration::from_millis(100);
pub(super) const MAX_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct FirstLoads {
    /// The indexes of the sources.
    sources: Vec<usize>,
    /// None until a load has failed.
    retry_at: Option<Deadline>,
    pause: Backoff,
    /// The message of the error that was returned last.
    reported: Option<String>,
}

impl FirstLoads {
    pub(super) fn new() -> Self {
        Self { sources: Vec::new(), retry_at: None, pause: Backoff::new(MIN_PAUSE, MAX_PAUSE), reported: None }
    }

    pub(super) fn add(&mut self, source: usize) {
        if !self.sources.contains(&source) {
            self.sources.push(source);
        }
    }

    /// Loads the sources when that is due. Never returns if there is nothing to load. Cancel safe.
    ///
    /// # Errors
    /// That of a load, unless it was returned last time.
    pub(super) async fn next<V: Clone + Send + Sync + 'static>(&mut self, shared: &SharedState<V>) -> Result<()> {
        self.sources.retain(|source| !shared.layers().sources()[*source].has_answered());
        if self.sources.is_empty() {
            return pending().await;
        }
        if let Some(retry_at) = self.retry_at {
            retry_at.wait_until_passed().await;
        }
        let loads = join_all(self.sources.iter().map(|source| shared.load(*source, Purpose::Read))).await;
        self.retry_at = Some(Deadline::after(self.pause.next_pause()));
        let error = loads.into_iter().find_map(Result::err);
        let before = std::mem::replace(&mut self.reported, error.as_ref().map(ToString::to_string));
        error.filter(|_| before != self.reported).map_or(Ok(()), Err)
    }
}
