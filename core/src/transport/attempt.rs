//! One attempt at sending a request: the state that [`retry`](super::retry) shares with the service that sends it
//! (in `router.rs`).

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::endpoint::{Endpoint, EndpointId};
use super::health::HealthSignal;
use super::http2::message_body::OutgoingBody;
use super::http2::unsent_message::UnsentMessage;
use super::token::TokenVersion;
use crate::sync::locked;
use crate::time::SuspendAwareInstant;

#[derive(Default)]
pub(super) struct Attempt {
    /// The message to send.
    pub(super) unsent: UnsentMessage,
    /// Endpoints that other attempts at the same request use.
    avoid: Vec<EndpointId>,
    /// Whether to prefer the endpoint that serves the watches.
    at_stream_endpoint: bool,
    target: Mutex<Option<AttemptTarget>>,
    /// When `report_no_response` was first called, in nanoseconds of the clock of [`SuspendAwareInstant`]. 0 if it was
    /// never called.
    no_response_at: AtomicU64,
    /// The number of parts of the response received so far, and the number at the last check.
    progress: AtomicU32,
    seen_progress: AtomicU32,
}

/// The endpoint that an attempt went to, and the version of the auth token that it carried.
#[derive(Clone)]
pub(super) struct AttemptTarget {
    pub(super) endpoint: Arc<Endpoint>,
    pub(super) token: TokenVersion,
    /// Whether it went without a token although there is a user.
    pub(super) lacks_token: bool,
    /// [`Endpoint::connection_replacements`] before the attempt took its connection.
    pub(super) replacements: u32,
}

impl Attempt {
    pub(super) fn new(message: OutgoingBody, avoid: Vec<EndpointId>, at_stream_endpoint: bool) -> Arc<Self> {
        Arc::new(Self { unsent: UnsentMessage::new(message), avoid, at_stream_endpoint, ..Self::default() })
    }

    pub(super) fn avoid(&self) -> &[EndpointId] {
        &self.avoid
    }

    pub(super) fn prefers_stream_endpoint(&self) -> bool {
        self.at_stream_endpoint
    }

    pub(super) fn set_target(&self, target: AttemptTarget) {
        *locked(&self.target) = Some(target);
    }

    /// None until the service has picked an endpoint.
    pub(super) fn target(&self) -> Option<AttemptTarget> {
        locked(&self.target).clone()
    }

    /// Records that a part of the response arrived.
    pub(super) fn mark_progress(&self) {
        self.progress.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether a part of the response arrived since the last call of this function. A large response takes time, and
    /// the server is not unresponsive while parts of it arrive.
    pub(super) fn take_progress(&self) -> bool {
        let progress = self.progress.load(Ordering::Relaxed);
        self.seen_progress.swap(progress, Ordering::Relaxed) != progress
    }

    /// Call this when no response came for a while. Requests a health probe of the endpoint. Only the first call also
    /// makes other requests avoid the endpoint: if the probe finds it healthy, only this request is slow. Returns the
    /// endpoint on the first call, then None.
    pub(super) fn report_no_response(&self) -> Option<Arc<Endpoint>> {
        let target = self.target()?;
        let now = SuspendAwareInstant::now().as_nanos().max(1);
        let is_repeated = self.no_response_at.compare_exchange(0, now, Ordering::Relaxed, Ordering::Relaxed).is_err();
        target.endpoint.report(if is_repeated { HealthSignal::ProbeRequested } else { HealthSignal::Failed });
        (!is_repeated).then_some(target.endpoint)
    }

    /// Whether `report_no_response` was called, and the endpoint has not answered a probe since.
    pub(super) fn is_unresponsive(&self) -> bool {
        let no_response_at = self.no_response_at.load(Ordering::Relaxed);
        let is_alive =
            |target: AttemptTarget| target.endpoint.was_alive_after(SuspendAwareInstant::from_nanos(no_response_at));
        no_response_at > 0 && !self.target().is_some_and(is_alive)
    }

    /// Whether the connection that the attempt waits on was replaced. Another attempt may then reach another member,
    /// even at the same endpoint.
    pub(super) fn is_connection_replaced(&self) -> bool {
        self.target().is_some_and(|target| target.endpoint.connection_replacements() != target.replacements)
    }

    /// Withdraws the message. Returns true if it was not sent yet; it then never will be.
    pub(super) fn withdraw(&self) -> bool {
        self.unsent.take().is_some()
    }
}

#[cfg(test)]
mod tests;
