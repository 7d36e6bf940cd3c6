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
}

impl KeyMapUpdater {
    /// Takes an update or an error of the watch. [`KeyMapUpdater::apply`] must follow.
    pub(super) fn update(&mut self, update: Result<Update>) {
        self.progress.record(&update);
        match update {
            Ok(Update::Resync(snapshot)) => {
                self.snapshot = Some(snapshot.kvs.into_iter().map(|kv| (kv.key.clone(), Arc::new(kv))).collect());
            }
            Ok(Update::Events { changes, .. }) => self.pending.extend(changes.into_iter().map(|change| match change {
                Change::Put { kv, .. } => (kv.key.clone(), Some(Arc::new(kv))),
                Change::Delete { key, .. } => (key, None),
            })),
            Ok(Update::Connected(_)) | Err(_) => {}
        }
    }

    /// Publishes the snapshot or the pending changes.
    pub(super) fn apply(&mut self, map: &mut KeyMap) {
        let mut has_changed = !self.pending.is_empty();
        if let Some(keys) = self.snapshot.take() {
            has_changed = self.progress.version == 0 || keys != map.keys;
            map.keys = keys;
        }
        for (key, newest) in std::mem::take(&mut self.pending) {
            match newest {
                Some(kv) => map.keys.insert(key, kv),
                None => map.keys.remove(&key),
            };
        }
        self.progress.version += u64::from(has_changed);
        map.progress = self.progress.clone();
    }
}
