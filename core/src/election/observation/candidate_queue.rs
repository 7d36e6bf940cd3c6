//! The candidates of an election as an observer's watch reports them, which determine the leader. No I/O.

use std::collections::{BTreeMap, HashMap};

use crate::base::keyspace::direct_child_name;
use crate::protocol::kv_client::KeyValue;
use crate::protocol::watch::{Change, Update};

/// The candidates of an election.
#[derive(Debug)]
pub(super) struct CandidateQueue {
    /// The queue's prefix, with its trailing slash.
    prefix: String,
    /// Sorted by create revision, which is the order in which they lead; by name if one transaction created several.
    candidates: BTreeMap<(i64, Vec<u8>), KeyValue>,
    /// The create revision of each candidate's key.
    created: HashMap<Vec<u8>, i64>,
    /// What the observer has returned last: None before the first result, `Some(None)` for no leader.
    last_reported_leader: Option<Option<KeyValue>>,
}

impl CandidateQueue {
    pub(super) fn new(prefix: String) -> Self {
        Self { prefix, candidates: BTreeMap::new(), created: HashMap::new(), last_reported_leader: None }
    }

    /// Applies an update of the watch. Returns a changed leader, a changed value of the leader's key, or `Some(None)`
    /// when there is no leader any more.
    pub(super) fn update(&mut self, update: Update) -> Option<Option<KeyValue>> {
        let is_consistent = match update {
            Update::Connected(_) => false,
            Update::Resync(snapshot) => {
                self.candidates.clear();
                self.created.clear();
                snapshot.kvs.into_iter().for_each(|kv| self.put(kv));
                true
            }
            Update::Events { changes, is_consistent, .. } => {
                for change in changes {
                    match change {
                        Change::Put { kv, .. } => self.put(kv),
                        Change::Delete { key, .. } => self.delete(&key),
                    }
                }
                is_consistent
            }
        };
        // For a slow reader, the watch coalesces the changes of each key.
        // Between coalesced changes, a candidate that never led may appear as the leader.
        is_consistent.then(|| self.changed_leader()).flatten()
    }

    fn put(&mut self, kv: KeyValue) {
        if direct_child_name(self.prefix.as_bytes(), &kv.key).is_none() {
            return;
        }
        // Coalesced changes may hide that the key was deleted and created again, which puts it at the end of the queue.
        self.delete(&kv.key);
        self.created.insert(kv.key.clone(), kv.create_revision);
        self.candidates.insert((kv.create_revision, kv.key.clone()), kv);
    }

    fn delete(&mut self, key: &[u8]) {
        if let Some((key, created)) = self.created.remove_entry(key) {
            self.candidates.remove(&(created, key));
        }
    }

    fn changed_leader(&mut self) -> Option<Option<KeyValue>> {
        let leader = self.candidates.values().next();
        if self.last_reported_leader.as_ref().is_some_and(|returned| returned.as_ref() == leader) {
            return None;
        }
        self.last_reported_leader = Some(leader.cloned());
        self.last_reported_leader.clone()
    }
}

#[cfg(test)]
mod tests;
