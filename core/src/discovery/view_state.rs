//! The state of a service view, and how the updates of a watch change it. No I/O.

use std::sync::Arc;

use super::instance_tracker::InstanceTracker;
use super::last_instances::LastInstances;
use super::listed_instance::ListedInstance;
use crate::error::{Error, Result};
use crate::time::BootTime;
use crate::watch::Update;

/// The state that the readers of a view see. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct ViewState {
    /// Sorted by id.
    pub(super) instances: Arc<[Arc<ListedInstance>]>,
    pub(super) revision: i64,
    /// Incremented whenever the list of instances changes; 0 before the first read.
    pub(super) version: u64,
    /// While etcd has no instance, until when the last ones are shown; None if the list is that of etcd.
    pub(super) kept_until: Option<BootTime>,
    /// Why etcd denies access to the service, with a number, so that each refusal is returned once. None after a
    /// successful read.
    pub(super) refusal: Option<(u64, Error)>,
}

/// Applies updates to the state.
#[derive(Debug)]
pub(super) struct ViewUpdater {
    tracker: InstanceTracker,
    last: LastInstances,
    state: ViewState,
    /// Whether the instances have changed since they were last copied to the state.
    changed: bool,
    refusals: u64,
}

impl ViewUpdater {
    pub(super) fn new(tracker: InstanceTracker, last: LastInstances) -> Self {
        let state = ViewState { instances: Arc::default(), revision: 0, version: 0, kept_until: None, refusal: None };
        Self { tracker, last, state, changed: false, refusals: 0 }
    }

    pub(super) fn state(&self) -> ViewState {
        self.state.clone()
    }

    /// Applies an update or an error of the watch.
    pub(super) fn update(&mut self, update: Result<Update>, now: BootTime) {
        let (revision, settled) = match &update {
            Err(error) => {
                self.refusals += 1;
                self.state.refusal = Some((self.refusals, error.clone()));
                return;
            }
            Ok(Update::Connected(_)) => return,
            Ok(Update::Events { revision, settled, .. }) => (*revision, *settled),
            Ok(Update::Resync(snapshot)) => {
                self.state.refusal = None;
                (snapshot.revision, true)
            }
        };
        if let Ok(update) = update {
            self.changed |= !self.tracker.update(update).is_empty();
        }
        // Between coalesced changes, the instances may be a combination that never existed.
        if settled {
            self.state.revision = revision;
            if std::mem::take(&mut self.changed) || self.state.version == 0 {
                self.show(now);
            }
        }
    }

    /// Copies the instances to the state. If there are none any more, the last ones may stay for a while.
    pub(super) fn show(&mut self, now: BootTime) {
        let shown = self.last.show(&self.state.instances, self.tracker.instances(), now);
        self.state.kept_until = self.last.until();
        if self.state.version == 0 || !shown.iter().map(Arc::as_ptr).eq(self.state.instances.iter().map(Arc::as_ptr)) {
            self.state.instances = shown.into();
            self.state.version += 1;
        }
    }
}

#[cfg(test)]
mod tests;
