//! The last known document of one configuration source, and which of two results is newer. No I/O.

use std::sync::{Arc, Weak};
use std::time::Duration;

use crate::document::{Document, DocumentExt};
use crate::report::Stamp;
use crate::source::{ConfigChange, PendingLoad, SourceWatch};
use crate::tree::raw_value::RawMap;
use common::staleness::Staleness;
use common::time::SuspendAwareInstant;

/// How long a watch may take to load the document before the known document counts as outdated.
const MAX_NORMAL_LOAD_TIME: Duration = Duration::from_secs(1);

/// The last known document of a source.
#[derive(Default)]
pub(crate) struct SourceState {
    document: Option<Arc<RawMap>>,
    revision: i64,
    /// Identifies the document in reports. None if we have saved it, until the watch reports that save.
    stamp: Option<Stamp>,
    /// While the source has no document any more, but its last one is kept: what identifies that deletion.
    deletion: Option<Stamp>,
    /// Whether the watch has returned a document. Each further one is a change.
    has_watch_started: bool,
    /// The revision that the watch has reported last.
    watched_revision: i64,
    /// Incremented with each new document.
    version: u64,
    /// A liveness marker: the watch on the source holds the strong reference until it ends.
    watch: Weak<()>,
    /// Tells for how long the watch may have missed changes.
    staleness: Option<Staleness>,
    pending_load: Option<PendingLoad>,
    /// When the document was last loaded or saved.
    last_set_at: Option<SuspendAwareInstant>,
    /// When the source has last answered a load or a save. A change from the watch may be old when it arrives.
    answered_at: Option<SuspendAwareInstant>,
    /// The age of the document at `last_set_at`. None unless it comes from a cache.
    cached_age: Option<Duration>,
    /// Whether the cached document stands in for one that is not valid YAML, so that its age keeps growing.
    is_stand_in: bool,
    /// The document of a file that was last compared with the program's fields.
    checked: Weak<RawMap>,
    /// What was logged about that document.
    warnings: Vec<String>,
}

impl SourceState {
    pub(crate) fn document(&self) -> Option<&Arc<RawMap>> {
        self.document.as_ref()
    }

    /// The document that a write changes. None if the last one is only kept.
    pub(crate) fn stored(&self) -> Option<&Arc<RawMap>> {
        self.document.as_ref().filter(|_| self.deletion.is_none())
    }

    /// The revision of the document; 0 if the source has no revisions.
    pub(crate) fn revision(&self) -> i64 {
        self.revision
    }

    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        self.stamp.as_ref()
    }

    pub(crate) fn deletion(&self) -> Option<&Stamp> {
        self.deletion.as_ref()
    }

    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Whether a document, or its absence, is known.
    pub(crate) fn has_answered(&self) -> bool {
        self.version > 0
    }

    /// Whether the last known document contains anything.
    pub(crate) fn has_values(&self) -> bool {
        self.document.as_ref().is_some_and(|document| !document.entries.is_empty())
    }

    /// Whether this very document was compared with the program's fields.
    pub(crate) fn has_checked(&self, document: &Arc<RawMap>) -> bool {
        std::ptr::eq(self.checked.as_ptr(), Arc::as_ptr(document))
    }

    /// Records the warnings about a document. Returns those that are new.
    pub(crate) fn on_checked(&mut self, document: &Arc<RawMap>, warnings: Vec<String>) -> Vec<String> {
        self.checked = Arc::downgrade(document);
        let before = std::mem::replace(&mut self.warnings, warnings);
        self.warnings.iter().filter(|warning| !before.contains(warning)).cloned().collect()
    }

    pub(crate) fn set_watch(&mut self, alive: &Arc<()>, watch: &dyn SourceWatch) {
        self.watch = Arc::downgrade(alive);
        self.has_watch_started = false;
        let state = watch.state();
        self.staleness = state.staleness;
        self.pending_load = state.pending_load;
    }

    /// For how long the watch has been waiting for a load, if that is longer than normal.
    pub(crate) fn load_overdue_for(&self) -> Option<Duration> {
        self.pending_load.as_ref().filter(|_| self.is_watched())?.elapsed().filter(|time| *time >= MAX_NORMAL_LOAD_TIME)
    }

    /// For how long the watch has not been current; None if it is, or if there is no watch.
    pub(crate) fn watch_stale_for(&self) -> Option<Duration> {
        self.staleness.as_ref().filter(|_| self.is_watched())?.age_excluding_cache()
    }

    /// How old the known document may be. None if it was never read.
    pub(crate) fn age(&self) -> Option<Duration> {
        let since_read = self.last_set_at?.elapsed();
        if self.is_cached() {
            return Some(since_read + self.cached_age.unwrap_or_default());
        }
        if !self.is_watched() {
            return Some(since_read);
        }
        let watch_age =
            self.staleness.as_ref().map(Staleness::age).or_else(|| self.load_overdue_for()).unwrap_or_default();
        Some(self.answered_at.map_or(watch_age, |at| watch_age.min(at.elapsed())))
    }

    /// Whether the document was taken from a cache.
    pub(crate) fn is_from_cache(&self) -> bool {
        self.cached_age.is_some()
    }

    /// Whether the document comes from a cache, and its source has not answered since.
    pub(crate) fn is_cached(&self) -> bool {
        let has_answered = self.is_watched() && self.staleness.as_ref().is_some_and(Staleness::has_snapshot);
        self.cached_age.is_some() && (!has_answered || self.is_stand_in)
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.watch.strong_count() > 0
    }

    /// Applies the result of a load that started at `version`. Returns false if a newer document arrived in the
    /// meantime and the revisions do not say which is newer. Then the source must be loaded again.
    pub(crate) fn on_load(&mut self, version: u64, document: Option<Document>) -> bool {
        let revision = document.as_ref().map_or(0, Document::revision);
        if self.version != version && (revision == 0 || revision < self.revision) {
            return revision != 0;
        }
        self.set(document.as_ref(), revision);
        self.answered_at = self.last_set_at;
        true
    }

    pub(crate) fn use_if_never_loaded(&mut self, cached: &Document) {
        if !self.has_answered() {
            self.set(Some(cached), cached.revision());
            self.is_stand_in = true;
        }
    }

    /// Applies the result of a save that started at `version`. Returns false, and changes nothing, if a document with a
    /// later revision arrived in the meantime: the watch would not report it again.
    pub(crate) fn on_save(&mut self, version: u64, document: &Document) -> bool {
        let is_superseded = self.version != version && (1..self.revision).contains(&document.revision());
        if !is_superseded {
            self.set(Some(document), document.revision());
            self.answered_at = self.last_set_at;
        }
        !is_superseded
    }

    /// Applies a change that the watch has reported.
    pub(crate) fn on_change(&mut self, change: ConfigChange, keep_if_deleted: bool) {
        // The change is older than what was saved or loaded since; newer ones will follow. Revisions also decrease
        // after a restore of the store, but then they are lower than the last one that the watch reported.
        let is_superseded =
            change.revision < self.revision && change.revision >= self.watched_revision && self.cached_age.is_none();
        self.watched_revision = change.revision;
        self.is_stand_in = false;
        match change.document {
            _ if is_superseded => {}
            None if keep_if_deleted && self.has_values() => {
                self.revision = change.revision;
                self.deletion = Some(Stamp::of_nothing(change.revision));
            }
            ref document => self.set(document.as_ref(), change.revision),
        }
        // A change may restore the document that was seen last. Its report must show that the change has arrived.
        let is_change = std::mem::replace(&mut self.has_watch_started, true);
        let is_kept = change.document.is_none() && self.document.is_some();
        if let Some(stamp) = self.stamp.as_mut().filter(|_| is_change && !is_kept) {
            stamp.revision = stamp.revision.max(change.revision);
        }
    }

    fn set(&mut self, document: Option<&Document>, revision: i64) {
        let earlier = self.stamp.take();
        self.stamp = match document.map(|document| (document, document.stamp())) {
            None => Some(Stamp::of_nothing(revision).or_unchanged(earlier)),
            Some((_, Some(stamp))) => Some(stamp.clone().or_unchanged(earlier)),
            // Our own save has changed nothing, or the watch has reported it already.
            Some((saved, None)) => earlier.filter(|_| {
                revision == self.revision
                    || self.document.as_ref().is_some_and(|known| known.has_same_value_and_text(&saved.raw()))
            }),
        };
        self.last_set_at = Some(SuspendAwareInstant::now());
        self.cached_age = document.and_then(Document::age);
        self.document = document.map(Document::raw);
        self.revision = revision;
        self.deletion = None;
        self.version += 1;
    }
}

#[cfg(test)]
mod tests;
