//! State that all endpoints of a client share.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use super::health::HealthState;
use super::our_cluster::OurCluster;
use super::token::{TokenVersion, Tokens};
use crate::monitoring::Monitor;
use crate::time::unix_seconds;

pub(super) struct SharedState {
    pub(super) tokens: Arc<Tokens>,
    /// The cluster that this client uses. It admits only connections that reach that cluster.
    pub(super) cluster: OurCluster,
    /// The key that health probes read.
    pub(super) probe_key: Vec<u8>,
    /// The number of healthy endpoints.
    healthy: AtomicUsize,
    /// When the first endpoint became healthy, or the last one ceased to be; in seconds since 1970.
    connected_since: AtomicU64,
    pub(super) monitor: Monitor,
    /// Incremented after each probe.
    pub(super) finished_probes: watch::Sender<u64>,
    /// The auth token of the last `Client::raw()` request that was refused because of its token.
    pub(super) refused_raw_token: watch::Sender<Option<TokenVersion>>,
}

impl SharedState {
    pub(super) fn new(tokens: Arc<Tokens>, probe_key: Vec<u8>, dial_timeout: Duration) -> Arc<Self> {
        Arc::new(Self {
            tokens,
            cluster: OurCluster::new(dial_timeout),
            probe_key,
            healthy: AtomicUsize::new(0),
            connected_since: AtomicU64::new(unix_seconds()),
            monitor: Monitor::default(),
            finished_probes: watch::Sender::new(0),
            refused_raw_token: watch::Sender::new(None),
        })
    }

    /// Updates the number of healthy endpoints after a change of state.
    pub(super) fn update_healthy_count(&self, before: HealthState, after: HealthState) {
        let other_healthy_endpoints = match (before == HealthState::Healthy, after == HealthState::Healthy) {
            (false, true) => self.healthy.fetch_add(1, Ordering::Relaxed),
            (true, false) => self.healthy.fetch_sub(1, Ordering::Relaxed).saturating_sub(1),
            _ => return,
        };
        if other_healthy_endpoints == 0 {
            self.connected_since.store(unix_seconds(), Ordering::Relaxed);
        }
    }

    /// Whether an endpoint is healthy, and when that last changed.
    pub(super) fn connected_and_changed_at(&self) -> (bool, u64) {
        (self.healthy.load(Ordering::Relaxed) > 0, self.connected_since.load(Ordering::Relaxed))
    }

    /// Whether there is a healthy endpoint besides one that is in `state`.
    pub(super) fn has_other_healthy(&self, state: HealthState) -> bool {
        self.healthy.load(Ordering::Relaxed) > usize::from(state == HealthState::Healthy)
    }
}
