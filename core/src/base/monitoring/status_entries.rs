//! The list of what a client holds or watches.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::Monitor;
use super::missing::Missing;
use super::status::HoldingStatus;
use crate::base::sync::locked;
use crate::base::time::unix_seconds;

/// What a client can hold or watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum StatusEntryKind {
    Lock,
    Leadership,
    /// A registered instance of a service.
    Instance,
    Lease,
    Watch,
}

impl StatusEntryKind {
    /// The name in metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Lock => "lock",
            Self::Leadership => "leadership",
            Self::Instance => "instance",
            Self::Lease => "lease",
            Self::Watch => "watch",
        }
    }
}

/// Something that is listed in the status of the client. Its state is read on demand.
pub(crate) trait StatusSource: Send + Sync {
    /// The key in etcd; for a lease, its id.
    fn key(&self) -> String;

    fn state(&self) -> &'static str;

    /// How old the last known state may be. None for what is held and not watched.
    fn age(&self) -> Option<Duration> {
        None
    }

    /// Its kind, if the program wants it to be in etcd and it is not.
    fn missing(&self) -> Option<Missing> {
        None
    }

    /// Whether the program has a newer entry for the same key, which the status lists instead.
    fn is_replaced(&self) -> bool {
        false
    }
}

#[derive(Debug, Default)]
pub(super) struct StatusEntries(Mutex<Entries>);

/// In the order in which they began.
#[derive(Debug, Default)]
struct Entries {
    last_number: u64,
    entries: BTreeMap<u64, Entry>,
}

#[derive(Clone)]
struct Entry {
    kind: StatusEntryKind,
    /// When the entry was added, in seconds since 1970.
    since: u64,
    holding: Arc<dyn StatusSource>,
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry").field("kind", &self.kind).field("since", &self.since).finish_non_exhaustive()
    }
}

impl StatusEntries {
    /// Returns copies, because reading their state takes other locks.
    fn of_kind(&self, kind: StatusEntryKind) -> Vec<Entry> {
        locked(&self.0).entries.values().filter(|entry| entry.kind == kind).cloned().collect()
    }

    pub(super) fn missing(&self) -> Vec<Missing> {
        self.of_kind(StatusEntryKind::Instance).iter().filter_map(|entry| entry.holding.missing()).collect()
    }

    pub(super) fn statuses_of_kind(&self, kind: StatusEntryKind) -> Vec<HoldingStatus> {
        let describe = |Entry { since, holding, .. }: Entry| HoldingStatus {
            key: holding.key(),
            state: holding.state(),
            since,
            age_seconds: holding.age().map(|age| age.as_secs_f64()),
        };
        self.of_kind(kind).into_iter().filter(|entry| !entry.holding.is_replaced()).map(describe).collect()
    }
}

/// Keeps an entry in the list. Dropping it removes the entry.
#[derive(Debug)]
pub(crate) struct StatusGuard {
    monitor: Monitor,
    number: u64,
}

impl StatusGuard {
    pub(super) fn new(monitor: Monitor, kind: StatusEntryKind, holding: Arc<dyn StatusSource>) -> Self {
        let entry = Entry { kind, since: unix_seconds(), holding };
        let number = {
            let mut status_entries = locked(&monitor.0.status_entries.0);
            status_entries.last_number += 1;
            let number = status_entries.last_number;
            status_entries.entries.insert(number, entry);
            number
        };
        Self { monitor, number }
    }
}

impl Drop for StatusGuard {
    fn drop(&mut self) {
        let removed = locked(&self.monitor.0.status_entries.0).entries.remove(&self.number);
        // Dropped after the list was unlocked.
        drop(removed);
    }
}
