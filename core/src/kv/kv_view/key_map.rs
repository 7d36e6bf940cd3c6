//! The content of a view of keys, and how the updates of a watch change it. No I/O.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::error::Result;
use crate::client::view::{Content, Progress};
use crate::protocol::kv_client::KeyValue;
use crate::protocol::watch::{Change, Update};

type Keys = BTreeMap<Vec<u8>, Arc<KeyValue>>;

/// What the readers see. It is changed in place, so that a change does not cost a copy of all keys.
#[derive(Debug, Default)]
pub(super) struct KeyMap {
    pub(super) keys: Keys,
    progress: Progress,
}

impl Content for KeyMap {
    fn progress(&self) -> &Progress {
        &self.progress
    }

    fn len(&self) -> usize {
        self.keys.len()
    }
}

/// Prepares changes, so that readers are blocked only briefly.
#[derive(Debug, Default)]
pub(super) struct KeyMapUpdater {
    progress: Progress,
    snapshot: Option<Keys>,
    /// The newest state of each key that has changed and is not shown yet; None if it was deleted.
    pending: BTreeMap<Vec<u8>, Option<Arc<KeyValue>>>,
    /// Whether the changes so far add up to a state that really existed in etcd, see [`Progress::record`].
    is_consistent: bool,
}

impl KeyMapUpdater {
    /// Takes an update or an error of the watch. [`KeyMapUpdater::apply`] must follow.
    pub(super) fn update(&mut self, update: Result<Update>) {
        self.is_consistent = self.progress.record(&update);
        match update {
            Ok(Update::Resync(snapshot)) => {
                self.pending.clear();
                self.snapshot = Some(snapshot.kvs.into_iter().map(|kv| (kv.key.clone(), Arc::new(kv))).collect());
            }
            Ok(Update::Events { changes, .. }) => self.pending.extend(changes.into_iter().map(|change| match change {
                Change::Put { kv, .. } => (kv.key.clone(), Some(Arc::new(kv))),
                Change::Delete { key, .. } => (key, None),
            })),
            Ok(Update::Connected(_)) | Err(_) => {}
        }
    }

    /// Publishes the pending changes if they form a consistent state.
    pub(super) fn apply(&mut self, map: &mut KeyMap) {
        if self.is_consistent {
            let is_same = self.progress.version > 0 && self.snapshot.as_ref() == Some(&map.keys);
            self.progress.version += u64::from(!is_same);
            if let Some(keys) = self.snapshot.take() {
                map.keys = keys;
            }
            for (key, newest) in std::mem::take(&mut self.pending) {
                match newest {
                    Some(kv) => map.keys.insert(key, kv),
                    None => map.keys.remove(&key),
                };
            }
        }
        map.progress = self.progress.clone();
    }
}
