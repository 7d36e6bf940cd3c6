//! Picks the endpoint for each request.
//!
//! Unary requests rotate among the best endpoints. The watches and keep-alives of one client share one endpoint for
//! as long as it is among the best ([`StreamAffinity`]). That endpoint is chosen at random, so that the streams of
//! many clients spread over the members.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use arc_swap::ArcSwap;

use super::endpoint::{Endpoint, EndpointId};
use super::health::HealthState;
use super::stream_affinity::StreamAffinity;
use super::traffic_class::TrafficClass;

pub(super) struct Picker {
    endpoints: ArcSwap<Vec<Arc<Endpoint>>>,
    /// The round-robin counter for unary requests. It starts at a random value.
    turn: AtomicUsize,
    pub(super) affinity: StreamAffinity,
}

impl Picker {
    pub(super) fn new(endpoints: Vec<Arc<Endpoint>>) -> Self {
        Self {
            endpoints: ArcSwap::from_pointee(endpoints),
            turn: AtomicUsize::new(fastrand::usize(..1 << 16)),
            affinity: StreamAffinity::default(),
        }
    }

    pub(super) fn all(&self) -> Arc<Vec<Arc<Endpoint>>> {
        self.endpoints.load_full()
    }

    pub(super) fn add(&self, added: &[Arc<Endpoint>]) {
        self.endpoints.rcu(|endpoints| [endpoints.as_slice(), added].concat());
    }

    pub(super) fn remove(&self, id: EndpointId) {
        self.endpoints.rcu(|endpoints| endpoints.iter().filter(|other| other.id() != id).cloned().collect::<Vec<_>>());
    }

    /// The best endpoint that is not in `avoid`, or the best of all if `avoid` contains every endpoint. None only if
    /// there are no endpoints.
    pub(super) fn pick(&self, class: TrafficClass, avoid: &[EndpointId]) -> Option<Arc<Endpoint>> {
        if class == TrafficClass::Unary {
            return self.best_from(self.turn.fetch_add(1, Ordering::Relaxed), avoid);
        }
        let endpoint = self.pick_stream_endpoint(avoid)?;
        self.affinity.stream_opened(endpoint.id(), class == TrafficClass::KeepAlive);
        Some(endpoint)
    }

    /// As [`pick`](Self::pick), but prefers the endpoint that serves the watches.
    pub(super) fn pick_stream_endpoint(&self, avoid: &[EndpointId]) -> Option<Arc<Endpoint>> {
        let preferred = self.affinity.endpoint();
        let at_stream_endpoint = self.endpoints.load().iter().position(|endpoint| Some(endpoint.id()) == preferred);
        self.best_from(at_stream_endpoint.unwrap_or_else(|| fastrand::usize(..1 << 16)), avoid)
    }

    /// The first endpoint from index `start` on with the best health state, preferring those that are not in `avoid`.
    fn best_from(&self, start: usize, avoid: &[EndpointId]) -> Option<Arc<Endpoint>> {
        let endpoints = self.endpoints.load();
        let rank = |index: usize| match endpoints.get(index) {
            Some(endpoint) => (avoid.contains(&endpoint.id()), endpoint.state()),
            None => (true, HealthState::Down),
        };
        endpoints.get(best(endpoints.len(), start, rank)?).cloned()
    }
}

/// The first index with the lowest rank, searching from `start`.
fn best<R: Ord>(count: usize, start: usize, rank: impl Fn(usize) -> R) -> Option<usize> {
    let first = start.checked_rem(count)?;
    (0..count).map(|step| (first + step) % count).min_by_key(|&index| rank(index))
}

#[cfg(test)]
pub(super) mod tests;
