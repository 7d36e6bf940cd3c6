//! Leases: how long each lives, and the keys that are attached to it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use etcd_client::proto::{
    PbDeleteRequest, PbKeyValue, PbLeaseGrantRequest, PbLeaseGrantResponse, PbLeaseTimeToLiveResponse,
};
use tokio::time::Instant;

use super::Store;
use crate::rpc_error::{self, RpcError};

/// The shortest TTL that etcd grants with its default timeouts, and the longest, in seconds.
const MIN_TTL: i64 = 2;
const MAX_TTL: i64 = 9_000_000_000;

/// The clock of the servers: now, and how long a second of theirs takes in real time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaseClock {
    pub(crate) now: Instant,
    pub(crate) second: Duration,
}

impl LeaseClock {
    fn after(self, seconds: i64) -> Instant {
        self.now + self.second.mul_f64(seconds as f64)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leases(BTreeMap<i64, Lease>);

#[derive(Clone, Debug)]
struct Lease {
    ttl: i64,
    expiry: Instant,
    keys: BTreeSet<Vec<u8>>,
}

impl Leases {
    pub(super) fn contains(&self, id: i64) -> bool {
        self.0.contains_key(&id)
    }

    pub(super) fn attach(&mut self, kv: &PbKeyValue) {
        if let Some(lease) = self.0.get_mut(&kv.lease) {
            lease.keys.insert(kv.key.clone());
        }
    }

    pub(super) fn detach(&mut self, before: Option<&PbKeyValue>) {
        if let Some(kv) = before
            && let Some(lease) = self.0.get_mut(&kv.lease)
        {
            lease.keys.remove(&kv.key);
        }
    }
}

impl Store {
    pub(crate) fn grant(
        &mut self,
        request: &PbLeaseGrantRequest,
        clock: LeaseClock,
    ) -> Result<PbLeaseGrantResponse, RpcError> {
        if request.ttl > MAX_TTL {
            return Err(rpc_error::TTL_TOO_LARGE);
        }
        if request.id != 0 && self.leases.contains(request.id) {
            return Err(rpc_error::LEASE_EXISTS);
        }
        let unused_id = (1..).find(|id| !self.leases.contains(*id)).unwrap_or(1);
        let (id, ttl) = (if request.id == 0 { unused_id } else { request.id }, request.ttl.max(MIN_TTL));
        self.leases.0.insert(id, Lease { ttl, expiry: clock.after(ttl), keys: BTreeSet::new() });
        Ok(PbLeaseGrantResponse { header: None, id, ttl, error: String::new() })
    }

    /// Revokes a lease, and deletes its keys in one revision.
    pub(crate) fn revoke(&mut self, id: i64) -> Result<(), RpcError> {
        let lease = self.leases.0.remove(&id).ok_or(rpc_error::LEASE_NOT_FOUND)?;
        self.commit(|store, revision| {
            for key in lease.keys {
                store.delete_at(&PbDeleteRequest { key, ..Default::default() }, revision);
            }
        });
        Ok(())
    }

    /// Renews a lease. Returns its TTL; 0 if it does not exist.
    pub(crate) fn renew(&mut self, id: i64, clock: LeaseClock) -> i64 {
        let lease = self.leases.0.get_mut(&id).filter(|lease| lease.expiry > clock.now);
        lease.map_or(0, |lease| {
            lease.expiry = clock.after(lease.ttl);
            lease.ttl
        })
    }

    /// Extends all leases to their full TTL plus one second, as a new leader does, which does not know when they were
    /// renewed.
    pub(crate) fn extend_leases(&mut self, clock: LeaseClock) {
        for lease in self.leases.0.values_mut() {
            lease.expiry = clock.after(lease.ttl + 1);
        }
    }

    /// The lease that expires first, and when.
    pub(crate) fn next_expiry(&self) -> Option<(Instant, i64)> {
        self.leases.0.iter().map(|(id, lease)| (lease.expiry, *id)).min()
    }

    pub(crate) fn time_to_live(&self, id: i64, keys: bool, clock: LeaseClock) -> PbLeaseTimeToLiveResponse {
        let Some(lease) = self.leases.0.get(&id) else {
            return PbLeaseTimeToLiveResponse { id, ttl: -1, ..Default::default() };
        };
        let ttl = lease.expiry.saturating_duration_since(clock.now).as_secs() as i64;
        let keys = if keys { lease.keys.iter().cloned().collect() } else { Vec::new() };
        PbLeaseTimeToLiveResponse { header: None, id, ttl, granted_ttl: lease.ttl, keys }
    }

    pub(crate) fn lease_ids(&self) -> impl Iterator<Item = i64> {
        self.leases.0.keys().copied()
    }
}
