//! Decides what a watch on a configuration reports, and when. Does no I/O.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::leaves::{Leaf, StoredState, expand_within_limits, malformed, without_prefix};
use crate::base::error::{Error, Result};
use crate::base::time::Deadline;
use crate::protocol::watch::{Change, Update};
use settings::document::DocumentExt;
use settings::source::ConfigChange;
use settings::watched::Watched;

/// How long the configuration must stay empty before a deletion is reported. The Go package go-core/etcd saves by
/// deleting all keys in one request and writing the new ones in the next.
pub(super) const DELETION_DELAY: Duration = Duration::from_secs(1);

/// The state of one watch on a configuration.
#[derive(Debug)]
pub(super) struct Tracker {
    op: &'static str,
    prefix: Arc<str>,
    stored: StoredState,
    /// Whether `stored` is the state at its revision. It is not while coalesced events are incomplete.
    consistent: bool,
    /// Whether `stored` has changed since the last report.
    changed: bool,
    /// When a deletion is reported, unless something is stored again by then.
    deletion_due: Option<Deadline>,
    /// The last reported document. `Some(None)` means that a deletion was reported.
    reported: Option<Option<Watched>>,
    /// Whether the watch has failed since the last report.
    watch_failed: bool,
    /// The malformed values that were reported, with their mod revisions.
    reported_errors: BTreeMap<Vec<u8>, i64>,
}

impl Tracker {
    pub(super) fn new(op: &'static str, prefix: Arc<str>) -> Self {
        Self {
            op,
            prefix,
            stored: StoredState::default(),
            consistent: false,
            changed: false,
            deletion_due: None,
            reported: None,
            watch_failed: false,
            reported_errors: BTreeMap::new(),
        }
    }

    /// Starts with the last known values, because etcd does not answer.
    pub(super) fn start_from_cache(&mut self, stored: StoredState) {
        self.stored = stored;
        self.consistent = true;
        self.changed = true;
    }

    /// Applies an update. Returns the stored values, if they are consistent.
    pub(super) fn update(&mut self, update: Update) -> Option<&StoredState> {
        match update {
            Update::Connected(_) => return None,
            Update::Resync(snapshot) => {
                let stored = StoredState::read(&self.prefix, snapshot.revision, &snapshot.kvs);
                // After a compaction the values may be the same as before. After a restore the revision is lower, which
                // callers need to know for conditional saves.
                let restored = stored.revision < self.stored.revision;
                let must_report = self.reported.is_none() || self.watch_failed;
                self.changed |= must_report || restored || stored.leaves != self.stored.leaves;
                self.stored = stored;
                self.consistent = true;
            }
            Update::Events { revision, changes, is_consistent, .. } => {
                let leaves = Arc::make_mut(&mut self.stored.leaves);
                for change in changes {
                    let Some(key) = without_prefix(&self.prefix, change.key()).map(<[u8]>::to_vec) else { continue };
                    match change {
                        Change::Put { kv, .. } => {
                            let leaf = Leaf::new(&key, &kv.value, kv.mod_revision);
                            leaves.insert(key, leaf);
                        }
                        Change::Delete { .. } => drop(leaves.remove(&key)),
                    }
                }
                if is_consistent {
                    expand_within_limits(leaves);
                }
                self.stored.revision = revision;
                self.changed = true;
                self.consistent = is_consistent;
            }
        }
        let is_deletion_reported = self.reported == Some(None) && !self.watch_failed;
        let is_deleted = self.consistent && self.stored.leaves.is_empty() && !is_deletion_reported;
        let due = self.deletion_due.unwrap_or_else(|| Deadline::after(DELETION_DELAY));
        self.deletion_due = is_deleted.then_some(due);
        self.consistent.then_some(&self.stored)
    }

    /// The change to report now, if any. Deletions are reported by [`Tracker::confirm_deletion`].
    ///
    /// # Errors
    /// Malformed, once for each value that is not valid YAML.
    pub(super) fn next(&mut self) -> Result<Option<ConfigChange>> {
        if !self.changed || !self.consistent || self.stored.leaves.is_empty() {
            return Ok(None);
        }
        if let Some(error) = self.unreported_error() {
            return Err(error);
        }
        self.changed = false;
        // Fails only for a malformed value that was already reported. Then the last document remains valid.
        let Ok(Some(document)) = self.stored.document(self.op, &self.prefix) else { return Ok(None) };
        let change = self.report(Some(Watched(document.raw())));
        Ok(Some(ConfigChange { document: Some(document), ..change }))
    }

    /// When the caller must read whether something is stored, and call [`Tracker::confirm_deletion`] or
    /// [`Tracker::postpone_deletion`].
    pub(super) fn deletion_check_deadline(&self) -> Deadline {
        self.deletion_due.unwrap_or(Deadline::NEVER)
    }

    /// Called when a read has confirmed that nothing is stored. Returns the change to report.
    pub(super) fn confirm_deletion(&mut self) -> ConfigChange {
        self.changed = false;
        self.deletion_due = None;
        self.report(None)
    }

    /// Called when the read failed, or found values whose watch event has not arrived yet.
    pub(super) fn postpone_deletion(&mut self) {
        self.deletion_due = Some(Deadline::after(DELETION_DELAY));
    }

    /// The watch could not read the configuration. When it can again, the next report shows that, even if nothing has
    /// changed. For a malformed value, that is its error.
    pub(super) fn on_watch_error(&mut self) {
        self.watch_failed = true;
        self.reported_errors.clear();
    }

    fn report(&mut self, document: Option<Watched>) -> ConfigChange {
        let before = self.reported.replace(document.clone()).flatten().unwrap_or_default();
        let changed = document.unwrap_or_default().changed_since(&before);
        self.watch_failed = false;
        ConfigChange { document: None, revision: self.stored.revision, changed }
    }

    fn unreported_error(&mut self) -> Option<Error> {
        let leaves = &self.stored.leaves;
        self.reported_errors.retain(|key, revision| {
            leaves.get(key).is_some_and(|leaf| leaf.mod_revision == *revision && leaf.value.is_err())
        });
        let unreported = |(key, leaf): (&Vec<u8>, &Leaf)| {
            let error = leaf.value.as_ref().err()?;
            let is_new = !key.is_empty() && !self.reported_errors.contains_key(key);
            is_new.then(|| (key.clone(), leaf.mod_revision, malformed(self.op, &self.prefix, key, error)))
        };
        let (key, mod_revision, error) = leaves.iter().find_map(unreported)?;
        self.reported_errors.insert(key, mod_revision);
        Some(error)
    }
}

#[cfg(test)]
mod tests;
