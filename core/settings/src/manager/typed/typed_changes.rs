//! The changes of a Rust program's configuration, for a task that awaits them.

use std::fmt;
use std::sync::Arc;

use tokio::sync::watch;

use common::event_stream::{self, EventStream};

/// The changes of a [`Manager`](crate::Manager)'s configuration. It does not keep the manager alive.
#[must_use = "the subscription ends when this is dropped"]
pub struct ManagerChanges<T>(watch::Receiver<Option<Arc<T>>>);

impl<T: Send + Sync + 'static> ManagerChanges<T> {
    pub(crate) fn new(mut updates: watch::Receiver<Option<Arc<T>>>) -> Self {
        updates.mark_changed();
        Self(updates)
    }

    /// The first call returns the active configuration, each further call waits for a change, without a timeout. A slow
    /// caller only gets the newest one. Returns None after the manager was dropped or reset.
    ///
    /// # Cancel safety
    /// Safe: no change is lost.
    pub async fn next(&mut self) -> Option<Arc<T>> {
        self.0.changed().await.ok()?;
        self.0.borrow_and_update().clone()
    }

    /// The results of [`next`](Self::next) as a stream.
    pub fn into_stream(self) -> EventStream<Arc<T>> {
        event_stream::new(self, |mut changes| async { Some((changes.next().await?, changes)) })
    }
}

impl<T> fmt::Debug for ManagerChanges<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ManagerChanges").finish_non_exhaustive()
    }
}
