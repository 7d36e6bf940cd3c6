//! Decides from the remaining TTLs of leases whether their programs still run. No I/O.
//!
//! The report of a program that has crashed stays for up to 15 s. One that runs renews its lease within 5 s.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// What etcd has said about a lease.
#[derive(Clone, Copy, Debug)]
pub struct LeaseState {
    /// When the request was sent.
    pub asked: Instant,
    /// When its response arrived.
    pub answered: Instant,
    /// The remaining time, rounded down to seconds.
    pub ttl: u32,
    /// A new leader of etcd extends all leases, so only states of one term can be compared.
    pub raft_term: u64,
}

impl LeaseState {
    fn earliest_expiry(&self) -> Instant {
        self.asked + Duration::from_secs(self.ttl.into())
    }

    /// With a second for the rounding, and one for the clocks of both sides.
    fn latest_expiry(&self) -> Instant {
        self.answered + Duration::from_secs(u64::from(self.ttl) + 2)
    }
}

/// The leases that were renewed since this was created.
#[derive(Debug, Default)]
pub struct Renewals {
    /// For each other lease, the state that bounds its expiry best.
    open: BTreeMap<i64, LeaseState>,
    renewed: BTreeSet<i64>,
}

impl Renewals {
    /// Whether the lease was seen to be renewed. True for 0: a key without a lease says nothing against its program.
    pub fn is_renewed(&self, lease: i64) -> bool {
        lease == 0 || self.renewed.contains(&lease)
    }

    /// Takes note of an answer. A lease counts as renewed once its expiry has certainly moved.
    pub fn record(&mut self, lease: i64, state: LeaseState) {
        let known = self.open.entry(lease).or_insert(state);
        if known.raft_term != state.raft_term || state.latest_expiry() < known.latest_expiry() {
            *known = state;
        } else if state.earliest_expiry() > known.latest_expiry() {
            self.open.remove(&lease);
            self.renewed.insert(lease);
        }
    }
}
