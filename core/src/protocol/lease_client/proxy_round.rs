//! The renewals that share one stream to etcd's gRPC proxy. No I/O.
//!
//! The proxy answers twice a second, and answers a lease's second renewal on a stream only with its own next one. So a
//! stream takes all renewals that are due until its first response, and none afterwards.

use std::time::Duration;

use super::renewals::Renewals;
use crate::base::time::SuspendAwareInstant;

/// The proxy answers all renewals of a round together. Those that are unanswered this long after the last response
/// belong to the next round.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(100);

/// More than the leases of a stream, and fewer than the places in its queue.
const MAX_IN_FLIGHT: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct ProxyRound {
    last_response: Option<SuspendAwareInstant>,
}

impl ProxyRound {
    pub(super) fn record_response(&mut self, now: SuspendAwareInstant) {
        self.last_response = Some(now);
    }

    pub(super) fn max_in_flight(&self) -> usize {
        if self.last_response.is_none() { MAX_IN_FLIGHT } else { 0 }
    }

    /// When the round is over if no further response arrives. None before the first.
    pub(super) fn end(&self) -> Option<SuspendAwareInstant> {
        self.last_response.map(|at| at.plus(RESPONSE_TIMEOUT))
    }

    /// Returns whether the round is over. Its unanswered renewals are then due again.
    pub(super) fn try_finish(&self, renewals: &mut Renewals, now: SuspendAwareInstant) -> bool {
        let Some(end) = self.end() else { return false };
        if renewals.has_in_flight() && end <= now {
            renewals.stream_ended(/* is_server_error */ false);
        }
        !renewals.has_in_flight()
    }
}

#[cfg(test)]
mod tests;
