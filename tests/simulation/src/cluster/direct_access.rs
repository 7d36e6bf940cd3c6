//! Reads and writes of the store that bypass the API, for scenarios.

use etcd_client::proto::{PbDeleteRequest, PbPutRequest, PbRangeRequest};

use super::Cluster;
use crate::store::{Store, contains};

impl Cluster {
    /// Deletes the key that was created at this revision.
    pub(crate) fn delete_by_create_revision(&self, revision: i64) {
        let everything = PbRangeRequest { key: vec![0], range_end: vec![0], ..Default::default() };
        let kvs = self.read_store(|store| store.range(&everything, store.revision()).map(|range| range.kvs));
        if let Some(kv) = kvs.unwrap_or_default().into_iter().find(|kv| kv.create_revision == revision) {
            self.commit(|store, _| store.delete(&PbDeleteRequest { key: kv.key, ..Default::default() }));
        }
    }

    pub(crate) fn compacted_revision(&self) -> i64 {
        self.read_store(Store::compact_revision)
    }

    pub(crate) fn delete(&self, key: &str) {
        self.commit(|store, _| store.delete(&PbDeleteRequest { key: key.into(), ..Default::default() }));
    }

    /// Replaces the value of a key, which keeps its lease. Does nothing if there is no such key.
    pub(crate) fn overwrite(&self, key: &str, value: &str) {
        let Some(lease) = self.read_store(|store| store.key_at(key.as_bytes(), store.revision()).map(|kv| kv.lease))
        else {
            return;
        };
        let put = PbPutRequest { key: key.into(), value: value.into(), lease, ..Default::default() };
        // The put fails only if its lease does not exist.
        self.commit(|store, _| drop(store.put(&put)));
    }

    pub(crate) fn delete_below(&self, prefix: &str) {
        let below = PbDeleteRequest { key: prefix.into(), range_end: prefix_end(prefix), prev_kv: false };
        self.commit(|store, _| store.delete(&below));
    }

    pub(crate) fn delete_all(&self) {
        self.commit(|store, _| store.delete(&PbDeleteRequest { key: vec![0], range_end: vec![0], prev_kv: false }));
    }

    /// Puts or deletes the key `{prefix}{number}`. Returns the revision.
    pub(crate) fn put_or_delete_key(&self, prefix: &str, number: usize, deletes: bool) -> i64 {
        let key = format!("{prefix}{number}").into_bytes();
        let change = |store: &mut Store, _| {
            let value = store.revision().to_string().into_bytes();
            if deletes {
                store.delete(&PbDeleteRequest { key, ..Default::default() });
            } else {
                // The put cannot fail, because it has a key and no lease.
                drop(store.put(&PbPutRequest { key, value, ..Default::default() }));
            }
        };
        self.commit(change).0
    }

    /// How often a key was written. 0 if it does not exist.
    pub(crate) fn version(&self, key: &str) -> i64 {
        self.read_store(|store| store.key_at(key.as_bytes(), store.revision()).map_or(0, |kv| kv.version))
    }

    /// The number of keys below `prefix`.
    pub(crate) fn count(&self, prefix: &str) -> usize {
        let range_end = prefix_end(prefix);
        let below = PbRangeRequest { key: prefix.into(), range_end, count_only: true, ..Default::default() };
        self.read_store(|store| store.range(&below, store.revision()).map_or(0, |range| range.count as usize))
    }

    /// Whether a key below `prefix` has changed after the revision `after` and before `until`.
    pub(crate) fn changed_between(&self, prefix: &str, after: i64, until: i64) -> bool {
        let is_below = |key: &[u8]| contains(prefix.as_bytes(), &prefix_end(prefix), key);
        self.read_store(|store: &Store| {
            store.changes(after, until - 1).any(|event| event.kv.as_ref().is_some_and(|kv| is_below(&kv.key)))
        })
    }
}

/// The end of the range of all keys below a prefix that ends with a slash.
fn prefix_end(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    end.pop();
    end.push(b'/' + 1);
    end
}
