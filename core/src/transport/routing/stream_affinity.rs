//! Keeps the watches and keep-alives of a client at the same endpoint.
//!
//! Keep-alives determine the endpoint, because their responses prove that it serves requests. Watch streams follow. An
//! answered renewal therefore also shows that the member behind the watches is alive. This also applies after a
//! keep-alive stream got stuck and was opened at another endpoint.

use std::time::Duration;

use tokio::sync::watch;

use crate::transport::endpoints::health::EndpointId;
use crate::transport::timing::doubled;

/// How long a watch stream waits before it moves to the preferred endpoint, varied by ±50 %. The pause doubles after
/// each move that did not bring the stream to the preferred endpoint.
const MOVE_DELAY: Duration = Duration::from_secs(1);
const MAX_MOVE_DELAY: Duration = Duration::from_secs(64);

#[derive(Default)]
pub(in crate::transport) struct StreamAffinity(watch::Sender<State>);

#[derive(Clone, Copy, Default)]
struct State {
    endpoint: Option<EndpointId>,
    /// The number of open keep-alive streams.
    keep_alives: usize,
    /// Whether a renewal was answered at this endpoint.
    is_confirmed: bool,
}

impl StreamAffinity {
    pub(in crate::transport) fn endpoint(&self) -> Option<EndpointId> {
        self.0.borrow().endpoint
    }

    /// The preferred endpoint, if renewals are answered there.
    pub(in crate::transport) fn renewing_endpoint(&self) -> Option<EndpointId> {
        let state = self.0.borrow();
        state.endpoint.filter(|_| state.is_confirmed)
    }

    pub(in crate::transport) fn has_keep_alives(&self) -> bool {
        self.0.borrow().keep_alives > 0
    }

    /// Records that a stream was opened at `endpoint`. A watch stream changes the preferred endpoint only while no
    /// keep-alive stream is open.
    pub(in crate::transport) fn stream_opened(&self, endpoint: EndpointId, is_keep_alive: bool) {
        self.0.send_if_modified(|state| {
            let moves = state.endpoint != Some(endpoint) && (is_keep_alive || state.keep_alives == 0);
            if moves {
                *state = State { endpoint: Some(endpoint), is_confirmed: false, ..*state };
            }
            moves
        });
    }

    /// Records that a renewal was answered at `endpoint`. The first response determines the preferred endpoint.
    pub(in crate::transport) fn renewal_answered(&self, endpoint: EndpointId) {
        self.0.send_if_modified(|state| {
            let confirms = !state.is_confirmed;
            if confirms {
                *state = State { endpoint: Some(endpoint), is_confirmed: true, ..*state };
            }
            confirms
        });
    }

    pub(in crate::transport) fn keep_alive_opened(&self) {
        self.0.send_modify(|state| state.keep_alives += 1);
    }

    /// Records that a keep-alive stream ended at `endpoint`, or before it reached an endpoint. Other keep-alive streams
    /// may still be open at other endpoints.
    pub(in crate::transport) fn keep_alive_closed(&self, endpoint: Option<EndpointId>) {
        self.0.send_modify(|state| {
            state.keep_alives = state.keep_alives.saturating_sub(1);
            state.is_confirmed &= state.keep_alives > 0 && state.endpoint != endpoint;
        });
    }

    /// Returns when a stream at `endpoint` should move to the preferred one: renewals are answered there, and it stayed
    /// preferred for a pause. The pause grows with `failed_moves`, the number of moves that did not help.
    pub(in crate::transport) async fn wait_until_should_move(&self, endpoint: EndpointId, failed_moves: u32) {
        let pause = doubled(MOVE_DELAY, failed_moves, MAX_MOVE_DELAY);
        self.wait_until_other_endpoint_preferred(endpoint, pause.mul_f64(0.5 + fastrand::f64())).await;
    }

    /// Returns when another endpoint than `endpoint` is preferred and answers renewals, both before and after `pause`.
    async fn wait_until_other_endpoint_preferred(&self, endpoint: EndpointId, pause: Duration) {
        let mut states = self.0.subscribe();
        let is_elsewhere = |state: &State| state.is_confirmed && state.endpoint != Some(endpoint);
        // Never fails: `self` owns the sender.
        while states.wait_for(is_elsewhere).await.is_ok() {
            tokio::time::sleep(pause).await;
            if is_elsewhere(&states.borrow()) {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests;
