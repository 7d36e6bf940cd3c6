//! Reports changes of the active configuration to handlers.

use std::sync::{Arc, Mutex};

use tokio::sync::watch;

use super::reporting::ReportGuard;
use super::shared_state::SharedState;
use crate::document::Document;
use crate::manager::layers::active::ActiveConfig;
use crate::watched::Watched;
use common::sync::locked;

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
    /// For a listener with one handler, if that fails.
    pub retry: Retry,
}

/// Lets a listener receive a change again, after the next one, unless that replaces all its values.
#[derive(Clone)]
pub struct Retry(Arc<dyn Fn() + Send + Sync>);

impl Retry {
    /// Call this before [`Engine::handler_failed`](super::Engine::handler_failed).
    pub fn request(&self) {
        self.0();
    }
}

impl std::fmt::Debug for Retry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Retry")
    }
}

/// What was active before the change for which a handler has failed, if there is one.
pub(in crate::manager) struct BeforeFailure<V>(Mutex<Option<Arc<ActiveConfig<V>>>>);

impl<V> Default for BeforeFailure<V> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<V> BeforeFailure<V> {
    /// Records that the handler has failed for a change from `old`. Of several failures, the earliest `old` stays.
    pub(crate) fn record(&self, old: &Arc<ActiveConfig<V>>) {
        let mut before = locked(&self.0);
        if before.as_ref().is_none_or(|before| old.generation.number < before.generation.number) {
            *before = Some(Arc::clone(old));
        }
    }

    /// The `old` of the retry that follows the change from `old` to `new`. None if that leaves nothing of the failed
    /// change, as a rollback or a correction does.
    pub(crate) fn take_for_retry(&self, old: &ActiveConfig<V>, new: &ActiveConfig<V>) -> Option<Arc<ActiveConfig<V>>> {
        let before = locked(&self.0).take();
        before.filter(|before| new.keeps_change(before, old))
    }
}

/// What `Snapshot::document` returns for a configuration. It costs nothing until it is asked for.
pub struct LazyDocument<V>(pub(in crate::manager) Arc<ActiveConfig<V>>);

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
    before_failure: Arc<BeforeFailure<V>>,
    /// The retry that comes next: its `old`, and what holds back the report of `last`.
    due_retry: Option<(Arc<ActiveConfig<V>>, ReportGuard)>,
}

impl<V: Clone + Send + Sync + 'static> Changes<V> {
    pub(super) fn new(shared: &Arc<SharedState<V>>) -> Self {
        let (updates, last) = (shared.updates(), shared.active());
        let unhandled = shared.hold_reports_after(last.generation);
        Self {
            shared: Arc::clone(shared),
            updates,
            last,
            compares_spellings: false,
            unhandled,
            before_failure: Arc::default(),
            due_retry: None,
        }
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
        if let Some((old, handling)) = self.due_retry.take().filter(|_| !self.was_reset()) {
            return Some(self.change_since(old, handling));
        }
        let now = self.shared.active();
        if now.generation.reset_count != self.last.generation.reset_count || now.generation == self.last.generation {
            return None;
        }
        let handling = std::mem::replace(&mut self.unhandled, self.shared.hold_reports_after(now.generation));
        let old = std::mem::replace(&mut self.last, now);
        let has_changed = old.differs_from(&self.last)
            || (self.compares_spellings && Watched(Arc::clone(&old.merged)) != Watched(Arc::clone(&self.last.merged)));
        if !has_changed {
            // A change and its rollback may have cleared the failure before the handler could get either.
            let is_cleared = self.shared.layers().handler_failure().is_none();
            let before = is_cleared.then(|| self.before_failure.take_for_retry(&old, &self.last))??;
            return Some(self.change_since(before, handling));
        }
        let before = self.before_failure.take_for_retry(&old, &self.last);
        self.due_retry = before.map(|before| (before, self.shared.hold_reports_after(old.generation)));
        Some(self.change_since(old, handling))
    }

    fn change_since(&self, old: Arc<ActiveConfig<V>>, handling: ReportGuard) -> Change<V> {
        let documents = [&old, &self.last].map(|active| LazyDocument(Arc::clone(active)));
        let (before_failure, failed) = (Arc::clone(&self.before_failure), Arc::clone(&old));
        let retry = Retry(Arc::new(move || before_failure.record(&failed)));
        Change { old: old.value.clone(), new: self.last.value.clone(), documents, handling, retry }
    }

    pub(crate) fn has_changes(&self) -> bool {
        !self.was_reset() && self.shared.active().generation != self.last.generation
    }

    /// Whether the manager was reset since this listener was created.
    fn was_reset(&self) -> bool {
        self.shared.active().generation.reset_count != self.last.generation.reset_count
    }
}
