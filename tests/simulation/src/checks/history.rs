//! What really happened in etcd, to compare with what a watch reports.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use gocore_etcd_core::{Change, KeyValue, WatchUpdate};
use tokio::time::Instant;

use crate::network::locked;
use crate::store::PUT;
use crate::world::{World, report_violation};

type State = BTreeMap<Vec<u8>, Vec<u8>>;

/// A revision, the key that it changed, and the value unless it was deleted.
type RecordedChange = (i64, Vec<u8>, Option<Vec<u8>>);

/// Every change since the start of the simulation.
#[derive(Clone, Default)]
pub struct History(Arc<Mutex<Vec<(RecordedChange, Instant)>>>);

impl History {
    /// Records the changes in the simulated cluster of `world` from now on.
    pub fn new(world: &World) -> Self {
        let history = Self::default();
        let recorded = Arc::clone(&history.0);
        world.cluster.observe(Box::new(move |event| {
            if let Some(kv) = event.kv.clone() {
                let value = (event.r#type == PUT).then_some(kv.value);
                locked(&recorded).push(((kv.mod_revision, kv.key, value), Instant::now()));
            }
        }));
        history
    }

    /// The keys below `prefix` at `revision`.
    pub fn state(&self, prefix: &str, revision: i64) -> State {
        let mut state = State::new();
        for (_, key, value) in locked(&self.0).iter().map(|(change, _)| change).take_while(|(at, ..)| *at <= revision) {
            if key.starts_with(prefix.as_bytes()) {
                match value {
                    Some(value) => drop(state.insert(key.clone(), value.clone())),
                    None => drop(state.remove(key)),
                }
            }
        }
        state
    }

    /// When the first change below `prefix` after `revision` was made.
    pub fn next_change(&self, prefix: &str, revision: i64) -> Option<Instant> {
        let all = locked(&self.0);
        let later = &all[all.partition_point(|((at, ..), _)| *at <= revision)..];
        later.iter().find(|((_, key, _), _)| key.starts_with(prefix.as_bytes())).map(|(_, time)| *time)
    }

    /// The changes below `prefix` after the revision `after`, up to `until`.
    fn changes(&self, prefix: &str, after: i64, until: i64) -> Vec<RecordedChange> {
        let all = locked(&self.0);
        let changes = all
            .iter()
            .map(|(change, _)| change)
            .filter(|(at, key, _)| (after + 1..=until).contains(at) && key.starts_with(prefix.as_bytes()));
        changes.cloned().collect()
    }
}

/// Checks one watch of the keys below a prefix, which must report every change once and in order.
pub struct WatchCheck {
    name: String,
    prefix: String,
    history: History,
    /// The revision up to which the watch has reported everything.
    seen: i64,
    state: State,
}

impl WatchCheck {
    /// A watch that has reported nothing yet.
    pub fn new(name: &str, prefix: &str, history: &History) -> Self {
        let (name, prefix, state) = (name.to_owned(), prefix.to_owned(), State::new());
        Self { name, prefix, history: history.clone(), seen: 0, state }
    }

    /// The revision up to which it has reported everything; 0 before its first snapshot.
    pub fn reported_revision(&self) -> i64 {
        self.seen
    }

    /// Whether a change that the watch has yet to report was compacted at `compacted`, or may have been: without
    /// changes of its keys, the watch learns of a revision only if it is connected.
    pub fn may_have_lost_changes(&self, compacted: i64) -> bool {
        compacted > self.seen + 1
    }

    /// Checks what the watch reports.
    pub fn update(&mut self, update: WatchUpdate) {
        match update {
            WatchUpdate::Snapshot { revision, kvs } => {
                self.state = kvs.into_iter().map(|KeyValue { key, value, .. }| (key, value)).collect();
                self.seen = revision;
                if self.state != self.history.state(&self.prefix, revision) {
                    report_violation(format!("{} got a snapshot that etcd never had, at {revision}", self.name));
                }
            }
            WatchUpdate::Changes { revision, changes, coalesced } => self.check_changes(revision, changes, coalesced),
            _ => {}
        }
    }

    fn check_changes(&mut self, revision: i64, changes: Vec<Change>, coalesced: bool) {
        if revision <= self.seen {
            return report_violation(format!("{} reported revision {revision} again, after {}", self.name, self.seen));
        }
        let mut reported: Vec<_> = changes
            .into_iter()
            .filter_map(|change| match change {
                Change::Put(kv) | Change::PutWithPrev { kv, .. } => Some((kv.mod_revision, kv.key, Some(kv.value))),
                Change::Delete { key, revision } | Change::DeleteWithPrev { key, revision, .. } => {
                    Some((revision, key, None))
                }
                _ => None,
            })
            .collect();
        reported.sort();
        let mut actual = self.history.changes(&self.prefix, self.seen, revision);
        actual.sort();
        if !coalesced && reported != actual {
            let revisions = |changes: &[RecordedChange]| changes.iter().map(|(at, ..)| *at).collect::<Vec<_>>();
            let (reported, actual) = (revisions(&reported), revisions(&actual));
            return report_violation(format!(
                "{} reported the revisions {reported:?} after {}, instead of {actual:?}",
                self.name, self.seen
            ));
        }
        for (_, key, value) in reported {
            match value {
                Some(value) => drop(self.state.insert(key, value)),
                None => drop(self.state.remove(&key)),
            }
        }
        self.seen = revision;
    }

    /// Checks at the end, when etcd has been healthy for a while, that the watch has reported everything.
    pub fn assert_all_reported(&self) {
        let now = self.history.state(&self.prefix, i64::MAX);
        if self.state != now {
            let differ = |(key, value): &(&Vec<u8>, &Vec<u8>)| self.state.get(*key) != Some(*value);
            let differing =
                now.iter().filter(differ).count() + self.state.keys().filter(|key| !now.contains_key(*key)).count();
            report_violation(format!(
                "{} missed the newest change of {differing} keys; it saw revision {}",
                self.name, self.seen
            ));
        }
    }
}
