//! The health state of one endpoint: a state machine without I/O that takes the time as a parameter.
//!
//! A slow or failed request only triggers a probe; only the probe marks the endpoint down. So a large, slow request
//! never marks a healthy member down, and a member that answers some requests but has lost its leader is not considered
//! healthy. If nothing answers the probe, the endpoint is [`HealthState::Down`] and is probed at increasing intervals
//! until it answers. There is one exception: a failed connection attempt marks the endpoint down at once.

use std::time::Duration;

use crate::time::SuspendAwareInstant;

/// Ordered by preference: the lowest value is preferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HealthState {
    Healthy = 0,
    /// A request failed or was slow and the probe has not finished, or the member has no quorum.
    Suspect = 1,
    /// Nothing answers at this endpoint.
    Down = 2,
}

impl HealthState {
    /// The name in the status of a client.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Suspect => "suspect",
            Self::Down => "down",
        }
    }

    /// The inverse of `as u8`.
    pub(super) fn from_number(number: u8) -> Self {
        match number {
            0 => Self::Healthy,
            1 => Self::Suspect,
            _ => Self::Down,
        }
    }
}

/// What a request observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HealthSignal {
    /// A response arrived. This only matters if the endpoint is down.
    Answered,
    /// Triggers a probe, but the endpoint stays in use. For example, a request was cancelled before its response.
    ProbeRequested,
    /// There was no response for a long time, or the member has no leader, or the connection broke.
    Failed,
    /// The connection could not be established.
    Unreachable,
}

/// The result of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Alive,
    /// The member answers but has no quorum.
    NoQuorum,
    /// The member does not belong to our cluster.
    OtherCluster,
    Unreachable,
    /// The connection, or the attempt to connect, gets no response.
    Silent,
}

/// What the endpoint must do after a signal or a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    None,
    /// The endpoint was down and is used again.
    Recovered,
    /// The endpoint is no longer used. Its open connections are kept: they will fail by themselves if they are dead.
    MarkedDown,
    /// The endpoint is no longer used, and its connections must be closed. They could stay silent long after the member
    /// has recovered.
    Disconnect,
    /// The endpoint is still down and silent. The connections made since it went down must be closed too.
    DisconnectAgain,
}

/// How long a member may be without a quorum before it is marked down. A leader election is over by then, but etcd
/// itself has not yet ended the streams of a partitioned member, which it does after three election timeouts.
const NO_QUORUM_TIMEOUT: Duration = Duration::from_secs(3);

/// The pause after a failed probe. It doubles after each further failure, up to `MAX_PAUSE`.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// Cancelled requests cause at most one probe in this interval.
const REQUESTED_PROBE_INTERVAL: Duration = Duration::from_millis(200);

/// The timeout of the first probe is short. It doubles after each failed probe, to allow for a slow network.
const MIN_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_TIMEOUT: Duration = Duration::from_secs(4);

/// The health of one endpoint.
#[derive(Clone, Debug)]
pub(super) struct Health {
    state: HealthState,
    /// When to probe; None if no probe is needed.
    due: Option<SuspendAwareInstant>,
    failures: u32,
    no_quorum_since: Option<SuspendAwareInstant>,
    last_requested_probe: SuspendAwareInstant,
}

impl Health {
    /// Nothing is known yet, so a probe is due at once.
    pub(super) fn new() -> Self {
        Self {
            state: HealthState::Suspect,
            due: Some(SuspendAwareInstant::ZERO),
            failures: 0,
            no_quorum_since: None,
            last_requested_probe: SuspendAwareInstant::ZERO,
        }
    }

    pub(super) fn state(&self) -> HealthState {
        self.state
    }

    /// When the next probe is due; None while the endpoint looks healthy.
    pub(super) fn next_probe_at(&self) -> Option<SuspendAwareInstant> {
        self.due
    }

    /// The timeout of the next probe.
    pub(super) fn timeout(&self) -> Duration {
        doubled(MIN_TIMEOUT, self.failures, MAX_TIMEOUT)
    }

    pub(super) fn report(&mut self, signal: HealthSignal, now: SuspendAwareInstant) -> Change {
        match (signal, self.state) {
            (HealthSignal::Answered, HealthState::Down) => self.due = Some(now),
            (HealthSignal::Answered, _) => {}
            (HealthSignal::ProbeRequested, HealthState::Healthy) if self.due.is_none() => {
                if self.last_requested_probe.plus(REQUESTED_PROBE_INTERVAL) <= now {
                    self.last_requested_probe = now;
                    self.due = Some(now);
                }
            }
            (HealthSignal::ProbeRequested, _) => {}
            (HealthSignal::Failed, HealthState::Healthy) => {
                self.state = HealthState::Suspect;
                self.due = Some(now);
            }
            (HealthSignal::Failed, _) => {}
            (HealthSignal::Unreachable, HealthState::Down) => {}
            (HealthSignal::Unreachable, _) => {
                self.state = HealthState::Down;
                self.due = Some(now.plus(MIN_PAUSE));
                return Change::MarkedDown;
            }
        }
        Change::None
    }

    /// Ignores the result of the last probe. The next one is due now and gets a longer timeout.
    pub(super) fn extend_timeout(&mut self) {
        self.failures = self.failures.saturating_add(1);
    }

    /// Applies the result of a probe. `jitter` in 0..1 varies the pauses by ±25 %, so that many clients do not
    /// probe at the same time. `has_alternative` says whether another endpoint is healthy.
    pub(super) fn apply_verdict(
        &mut self,
        verdict: Verdict,
        now: SuspendAwareInstant,
        jitter: f64,
        has_alternative: bool,
    ) -> Change {
        let before = self.state;
        if verdict == Verdict::Alive {
            *self = Self { state: HealthState::Healthy, due: None, failures: 0, no_quorum_since: None, ..*self };
            return if before == HealthState::Down { Change::Recovered } else { Change::None };
        }
        let pause = doubled(MIN_PAUSE, self.failures, MAX_PAUSE).mul_f64(0.75 + 0.5 * jitter);
        self.due = Some(now.plus(pause));
        self.failures = self.failures.saturating_add(1);
        if verdict == Verdict::NoQuorum {
            let since = *self.no_quorum_since.get_or_insert(now);
            let timed_out = since.plus(NO_QUORUM_TIMEOUT) <= now;
            self.state = if timed_out { HealthState::Down } else { before.max(HealthState::Suspect) };
        } else {
            self.no_quorum_since = None;
            self.state = HealthState::Down;
        }
        match (verdict, before) {
            (Verdict::Silent, HealthState::Down) => Change::DisconnectAgain,
            (_, HealthState::Down) => Change::None,
            _ if self.state != HealthState::Down => Change::None,
            // If the whole cluster stalls for a moment, its streams can continue afterwards, provided that we have not
            // closed them.
            (Verdict::Silent | Verdict::NoQuorum, _) if has_alternative => Change::Disconnect,
            _ => Change::MarkedDown,
        }
    }
}

/// Returns `first` doubled `times` times, but at most `limit`.
fn doubled(first: Duration, times: u32, limit: Duration) -> Duration {
    first.saturating_mul(1 << times.min(16)).min(limit)
}

#[cfg(test)]
mod tests;
