//! Picks the endpoint for each request.
//!
//! Unary requests rotate among the best endpoints. The watches and keep-alives of one client share one endpoint for
//! as long as it is among the best ([`StreamAffinity`]). That endpoint is chosen at random, so that the streams of
//! many clients spread over the members.
//!
//! Idle connections close, except one. So that no request waits for a handshake, unary requests prefer the endpoints
//! that have answered lately. A busy client connects to the others in the background. A client without streams keeps
//! a random one open: the quickest would put a whole fleet on one member.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use arc_swap::ArcSwap;

use super::stream_affinity::StreamAffinity;
use crate::base::sync::locked;
use crate::base::time::SuspendAwareInstant;
use crate::transport::endpoints::endpoint::{CheckReason, Endpoint};
use crate::transport::endpoints::health::{EndpointId, HealthState, Rank};
use crate::transport::endpoints::shared_state::SharedState;
use crate::transport::endpoints::traffic_class::TrafficClass;
use crate::transport::timing::{IDLE_CONNECTION_TIMEOUT, QUICK_ROUND_TRIP};

/// A client that sends this many unary requests within this time is busy, and uses all members.
const BUSY_REQUESTS: usize = 17;
const BUSY_PERIOD: Duration = Duration::from_secs(1);

pub(in crate::transport) struct Picker {
    shared: Arc<SharedState>,
    endpoints: ArcSwap<Vec<Arc<Endpoint>>>,
    /// The round-robin counter for unary requests. It starts at a random value.
    turn: AtomicUsize,
    /// When the counter was last a multiple of [`BUSY_REQUESTS`], in nanoseconds.
    counted_at: AtomicU64,
    /// The endpoint whose connection was last kept open.
    kept_open: Mutex<Option<EndpointId>>,
    pub(in crate::transport) affinity: StreamAffinity,
}

impl Picker {
    pub(in crate::transport) fn new(shared: Arc<SharedState>) -> Self {
        Self {
            shared,
            endpoints: ArcSwap::default(),
            turn: AtomicUsize::new(fastrand::usize(..1 << 16)),
            counted_at: AtomicU64::new(0),
            kept_open: Mutex::new(None),
            affinity: StreamAffinity::default(),
        }
    }

    pub(in crate::transport) fn all(&self) -> Arc<Vec<Arc<Endpoint>>> {
        self.endpoints.load_full()
    }

    pub(in crate::transport) fn add(&self, added: &[Arc<Endpoint>]) {
        self.endpoints.rcu(|endpoints| [endpoints.as_slice(), added].concat());
    }

    pub(in crate::transport) fn remove(&self, id: EndpointId) {
        self.endpoints.rcu(|endpoints| endpoints.iter().filter(|other| other.id() != id).cloned().collect::<Vec<_>>());
    }

    /// The best endpoint that is not in `avoid`, or the best of all if `avoid` contains every endpoint. None only if
    /// there are no endpoints.
    pub(in crate::transport) fn pick(&self, class: TrafficClass, avoid: &[EndpointId]) -> Option<Arc<Endpoint>> {
        if class == TrafficClass::Unary {
            let turn = self.turn.fetch_add(1, Ordering::Relaxed);
            if turn.is_multiple_of(BUSY_REQUESTS) {
                self.connect_to_all_if_busy();
            }
            return self.best_from(Some(turn), avoid, false, true);
        }
        let endpoint = self.pick_stream_endpoint(avoid)?;
        self.affinity.stream_opened(endpoint.id(), class == TrafficClass::KeepAlive);
        Some(endpoint)
    }

    fn connect_to_all_if_busy(&self) {
        let now = SuspendAwareInstant::now();
        let since = SuspendAwareInstant::from_nanos(self.counted_at.swap(now.as_nanos(), Ordering::Relaxed));
        for endpoint in self.endpoints.load().iter().filter(|_| now < since.plus(BUSY_PERIOD)) {
            if is_idle(endpoint, now) && endpoint.state() == HealthState::Healthy {
                endpoint.request_check(CheckReason::Other);
            }
        }
    }

    /// As [`pick`](Self::pick), but prefers the endpoint that serves the watches.
    pub(in crate::transport) fn pick_stream_endpoint(&self, avoid: &[EndpointId]) -> Option<Arc<Endpoint>> {
        // The first stream prefers a member that is in use, because the others forget a simple token.
        let index = self.index_of(self.affinity.endpoint());
        self.best_from(index, avoid, true, index.is_none())
    }

    /// The endpoint whose connection an idle client keeps open: that of the streams, or else a random one. The choice
    /// stays while that is among the best, because another would cost the next call a handshake or a login.
    pub(in crate::transport) fn pick_for_probe(&self) -> Option<Arc<Endpoint>> {
        let mut kept_open = locked(&self.kept_open);
        let index = self.index_of(self.affinity.endpoint()).or_else(|| self.index_of(*kept_open));
        self.best_from(index, &[], false, false).inspect(|endpoint| *kept_open = Some(endpoint.id()))
    }

    fn index_of(&self, id: Option<EndpointId>) -> Option<usize> {
        self.endpoints.load().iter().position(|endpoint| Some(endpoint.id()) == id)
    }

    /// How well an endpoint suits a new stream.
    pub(in crate::transport) fn stream_rank(&self, id: EndpointId) -> Rank {
        self.shared.health().rank(id, true, self.shared.tokens.current().version, SuspendAwareInstant::now())
    }

    /// The first endpoint from index `start` on, or else from a random one, with the best rank. Prefers those that are
    /// not in `avoid`.
    fn best_from(
        &self,
        start: Option<usize>,
        avoid: &[EndpointId],
        is_stream: bool,
        prefers_open: bool,
    ) -> Option<Arc<Endpoint>> {
        let endpoints = self.endpoints.load();
        if let [only] = endpoints.as_slice() {
            return Some(Arc::clone(only));
        }
        let (token, now) = (self.shared.tokens.current().version, SuspendAwareInstant::now());
        let (stream_endpoint, health) = (self.affinity.endpoint(), self.shared.health());
        let rank = |index: usize| {
            let endpoint = endpoints.get(index)?;
            let (id, is_idle) = (endpoint.id(), prefers_open && is_idle(endpoint, now));
            let rank = health.rank(id, is_stream, token, now);
            let has_new_leader = !is_stream && health.has_new_leader(rank, endpoint.term(), now);
            Some((avoid.contains(&id), !has_new_leader, rank, is_idle, is_idle && stream_endpoint != Some(id)))
        };
        let start = start.unwrap_or_else(|| fastrand::usize(..1 << 16));
        endpoints.get(best(endpoints.len(), start, rank)?).cloned()
    }
}

/// Whether the connection for unary requests has closed for lack of answers, or is about to.
fn is_idle(endpoint: &Endpoint, now: SuspendAwareInstant) -> bool {
    let (at, slowness) = (endpoint.unary().last_received_at(), endpoint.target().slowness().get());
    at == SuspendAwareInstant::ZERO || at.plus(IDLE_CONNECTION_TIMEOUT + slowness) < now.plus(QUICK_ROUND_TRIP)
}

/// The first index with the lowest rank, searching from `start`.
fn best<R: Ord>(count: usize, start: usize, rank: impl Fn(usize) -> R) -> Option<usize> {
    let first = start.checked_rem(count)?;
    (0..count).map(|step| (first + step) % count).min_by_key(|&index| rank(index))
}

#[cfg(test)]
pub(in crate::transport) mod tests;
