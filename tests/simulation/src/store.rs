//! What etcd stores: keys with their revisions, and leases. No I/O; the time is a parameter.

use std::collections::BTreeMap;

use etcd_client::proto::{PbDeleteRequest, PbDeleteResponse, PbEvent, PbKeyValue, PbPutRequest, PbPutResponse};
use etcd_client::proto::{PbRangeRequest, PbRangeResponse};

use self::lease::Leases;
use crate::rpc_error::{self, RpcError};

mod lease;
mod txn;

pub(crate) use self::lease::LeaseClock;

/// The event types of a put and a delete, as etcd numbers them.
pub(crate) const PUT: i32 = 0;
pub(crate) const DELETE: i32 = 1;

/// The store. Its revision begins at 1, as that of an empty etcd.
#[derive(Clone, Debug)]
pub(crate) struct Store {
    revision: i64,
    compacted: i64,
    /// The states of each key, by the revision since which they are valid. None: deleted.
    keys: BTreeMap<Vec<u8>, Vec<(i64, Option<PbKeyValue>)>>,
    /// What each revision changed.
    history: BTreeMap<i64, Vec<PbEvent>>,
    leases: Leases,
}

impl Store {
    pub(crate) fn new() -> Self {
        let (keys, history) = (BTreeMap::new(), BTreeMap::new());
        Self { revision: 1, compacted: 0, keys, history, leases: Leases::default() }
    }

    pub(crate) fn revision(&self) -> i64 {
        self.revision
    }

    pub(crate) fn compact_revision(&self) -> i64 {
        self.compacted
    }

    /// What the revisions after `seen` up to `until` changed.
    pub(crate) fn changes(&self, seen: i64, until: i64) -> impl Iterator<Item = &PbEvent> {
        self.history.range(seen + 1..until.max(seen) + 1).flat_map(|(_, events)| events)
    }

    /// The state of a key at `revision`.
    pub(crate) fn key_at(&self, key: &[u8], revision: i64) -> Option<&PbKeyValue> {
        state_at(self.keys.get(key)?, revision)
    }

    /// Reads keys as they are at `current_revision`, which may be the revision of a transaction in progress.
    pub(crate) fn range(&self, request: &PbRangeRequest, current_revision: i64) -> Result<PbRangeResponse, RpcError> {
        let revision = if request.revision > 0 { request.revision } else { current_revision };
        if revision > current_revision {
            return Err(rpc_error::FUTURE_REVISION);
        }
        if revision < self.compacted {
            return Err(rpc_error::COMPACTED);
        }
        let mut kvs: Vec<_> = self.keys_in_range(&request.key, &request.range_end, revision).collect();
        let count = kvs.len() as i64;
        let at_most = |limit: i64, value: i64| limit == 0 || value <= limit;
        kvs.retain(|kv| {
            at_most(request.max_create_revision, kv.create_revision)
                && at_most(request.max_mod_revision, kv.mod_revision)
                && kv.create_revision >= request.min_create_revision
                && kv.mod_revision >= request.min_mod_revision
        });
        // The numbers are those of etcd's `SortTarget` and `SortOrder`.
        match request.sort_target {
            1 => kvs.sort_by_key(|kv| kv.version),
            2 => kvs.sort_by_key(|kv| kv.create_revision),
            3 => kvs.sort_by_key(|kv| kv.mod_revision),
            4 => kvs.sort_by(|a, b| a.value.cmp(&b.value)),
            _ => {}
        }
        if request.sort_order == 2 {
            kvs.reverse();
        }
        let limit = if request.limit > 0 { request.limit as usize } else { usize::MAX };
        let more = kvs.len() > limit && !request.count_only;
        kvs.truncate(if request.count_only { 0 } else { limit });
        let kvs = kvs.into_iter().cloned().map(|kv| match request.keys_only {
            true => PbKeyValue { value: Vec::new(), ..kv },
            false => kv,
        });
        Ok(PbRangeResponse { header: None, kvs: kvs.collect(), more, count })
    }

    /// The keys of a range as they are at `revision`.
    fn keys_in_range(&self, key: &[u8], end: &[u8], revision: i64) -> impl Iterator<Item = &PbKeyValue> {
        let (key, end) = (key.to_vec(), end.to_vec());
        let keys = self.keys.range(key.clone()..).take_while(move |(at, _)| contains(&key, &end, at));
        keys.filter_map(move |(_, states)| state_at(states, revision))
    }

    /// Changes the store in one revision. `change` gets the number of that revision, and its result is returned. If it
    /// changes no key, the revision does not increase.
    fn commit<T>(&mut self, change: impl FnOnce(&mut Self, i64) -> T) -> T {
        let next = self.revision + 1;
        let result = change(self, next);
        if self.history.contains_key(&next) {
            self.revision = next;
        }
        result
    }

    pub(crate) fn put(&mut self, request: &PbPutRequest) -> Result<PbPutResponse, RpcError> {
        self.check_put(request)?;
        Ok(self.commit(|store, revision| store.put_at(request, revision)))
    }

    pub(crate) fn delete(&mut self, request: &PbDeleteRequest) -> PbDeleteResponse {
        self.commit(|store, revision| store.delete_at(request, revision))
    }

    fn check_put(&self, request: &PbPutRequest) -> Result<(), RpcError> {
        if request.key.is_empty() {
            return Err(rpc_error::EMPTY_KEY);
        }
        if request.lease != 0 && !self.leases.contains(request.lease) {
            return Err(rpc_error::LEASE_NOT_FOUND);
        }
        Ok(())
    }

    fn put_at(&mut self, request: &PbPutRequest, revision: i64) -> PbPutResponse {
        let before = self.key_at(&request.key, revision).cloned();
        let kv = PbKeyValue {
            key: request.key.clone(),
            value: request.value.clone(),
            create_revision: before.as_ref().map_or(revision, |kv| kv.create_revision),
            mod_revision: revision,
            version: before.as_ref().map_or(1, |kv| kv.version + 1),
            lease: request.lease,
        };
        self.record_event(revision, PUT, kv, before.clone());
        PbPutResponse { header: None, prev_kv: before.filter(|_| request.prev_kv) }
    }

    fn delete_at(&mut self, request: &PbDeleteRequest, revision: i64) -> PbDeleteResponse {
        let deleted: Vec<_> = self.keys_in_range(&request.key, &request.range_end, revision).cloned().collect();
        for kv in &deleted {
            let gone = PbKeyValue { key: kv.key.clone(), mod_revision: revision, ..Default::default() };
            self.record_event(revision, DELETE, gone, Some(kv.clone()));
        }
        let number = deleted.len() as i64;
        PbDeleteResponse { header: None, deleted: number, prev_kvs: if request.prev_kv { deleted } else { Vec::new() } }
    }

    fn record_event(&mut self, revision: i64, kind: i32, kv: PbKeyValue, before: Option<PbKeyValue>) {
        self.leases.detach(before.as_ref());
        self.leases.attach(&kv);
        self.keys.entry(kv.key.clone()).or_default().push((revision, (kind == PUT).then(|| kv.clone())));
        self.history.entry(revision).or_default().push(PbEvent { r#type: kind, kv: Some(kv), prev_kv: before });
    }

    /// Raises the revision, and forgets what was before it.
    pub(crate) fn bump_revision(&mut self, by: i64) {
        self.revision += by;
        self.compact(self.revision).expect("the revision is new");
    }

    /// Forgets what was before `revision`.
    pub(crate) fn compact(&mut self, revision: i64) -> Result<(), RpcError> {
        if revision <= self.compacted {
            return Err(rpc_error::COMPACTED);
        }
        if revision > self.revision {
            return Err(rpc_error::FUTURE_REVISION);
        }
        self.compacted = revision;
        self.history = self.history.split_off(&revision);
        self.keys.retain(|_, states| {
            let kept = states.iter().rposition(|(since, _)| *since <= revision).unwrap_or(0);
            states.drain(..kept);
            states.len() > 1 || states.first().is_some_and(|(since, kv)| kv.is_some() || *since > revision)
        });
        Ok(())
    }
}

/// Whether a range contains `key`. An empty `end` means the single key `start`, and `\0` means all keys from `start`
/// on.
pub(crate) fn contains(start: &[u8], end: &[u8], key: &[u8]) -> bool {
    match end {
        [] => key == start,
        [0] => key >= start,
        end => key >= start && key < end,
    }
}

/// The state of a key at `revision`, given all its states. None if it did not exist then.
fn state_at(states: &[(i64, Option<PbKeyValue>)], revision: i64) -> Option<&PbKeyValue> {
    states.iter().rev().find(|(since, _)| *since <= revision)?.1.as_ref()
}
