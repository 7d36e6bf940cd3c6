//! Reports changes of the active configuration to handlers.

use std::sync::Arc;

use tokio::sync::watch;

use super::reporting::ReportGuard;
use super::shared_state::SharedState;
use crate::document::Document;
use crate::manager::layers::active::ActiveConfig;
use crate::watched::Watched;

/// A change of the active configuration.
#[derive(Debug)]
pub struct Change<V> {
    /// The previous configuration that this listener has received.
    pub old: V,
    /// The active configuration.
    pub new: V,
    /// `old` and `new` as documents.
    pub documents: [LazyDocument<V>; 2],
    /// Drop this when the handlers have returned. Until then, the configuration is not reported as applied.
    pub handling: ReportGuard,
}

/// What `Snapshot::document` returns for a configuration. It costs nothing until it is asked for.
#[derive(Clone)]
pub struct LazyDocument<V>(pub(super) Arc<ActiveConfig<V>>);

impl<V> LazyDocument<V> {
    /// The document, with the original text of its scalars.
    pub fn get(&self) -> Arc<Document> {
        self.0.document_with_texts()
    }
}

impl<V> std::fmt::Debug for LazyDocument<V> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("LazyDocument")
    }
}

/// A listener for changes. A slow listener receives several changes as one.
pub struct Changes<V> {
    shared: Arc<SharedState<V>>,
    updates: watch::Receiver<()>,
    last: Arc<ActiveConfig<V>>,
    compares_spellings: bool,
    /// Holds back the reports of the configurations after `last`.
    unhandled: ReportGuard,
}

impl<V: Clone + Send + Sync + 'static> Changes<V> {
    pub(super) fn new(shared: &Arc<SharedState<V>>) -> Self {
        let (updates, last) = (shared.updates(), shared.active());
        let unhandled = shared.hold_reports_after(last.generation);
        Self { shared: Arc::clone(shared), updates, last, compares_spellings: false, unhandled }
    }

    /// Also reports a change of how a value is written, such as from `1.1` to `1.10`. For a program that can read any
    /// value as a string.
    #[must_use]
    pub fn with_spellings(self) -> Self {
        Self { compares_spellings: true, ..self }
    }

    /// Waits for the next change, without a timeout. Returns None after the manager was reset.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn next(&mut self) -> Option<Change<V>> {
        loop {
            self.updates.mark_unchanged();
            if let Some(change) = self.try_next() {
                return Some(change);
            }
            if self.was_reset() || self.updates.changed().await.is_err() {
                return None;
            }
        }
    }

    /// Returns a change that has already happened, without waiting.
    pub fn try_next(&mut self) -> Option<Change<V>> {
        let now = self.shared.active();
        if now.generation.reset_count != self.last.generation.reset_count || now.generation == self.last.generation {
            return None;
        }
        let handling = std::mem::replace(&mut self.unhandled, self.shared.hold_reports_after(now.generation));
        let old = std::mem::replace(&mut self.last, now);
        let has_changed = old.differs_from(&self.last)
            || (self.compares_spellings && Watched(Arc::clone(&old.merged)) != Watched(Arc::clone(&self.last.merged)));
        has_changed.then(|| {
            let documents = [&old, &self.last].map(|active| LazyDocument(Arc::clone(active)));
            Change { old: old.value.clone(), new: self.last.value.clone(), documents, handling }
        })
    }

    pub(crate) fn has_changes(&self) -> bool {
        !self.was_reset() && self.shared.active().generation != self.last.generation
    }

    /// Whether the manager was reset since this listener was created.
    fn was_reset(&self) -> bool {
        self.shared.active().generation.reset_count != self.last.generation.reset_count
    }
}
