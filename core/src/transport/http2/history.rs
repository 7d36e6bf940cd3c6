//! What the connections to one address show about its server: whether it was lost, and whether another one may have
//! taken its place. No I/O, and the time is a parameter.

use std::time::Duration;

use crate::base::time::SuspendAwareInstant;

/// For how long after a reconnection a lookup may still return the old address of a name from a cache.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(60);

/// How an established connection has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    ByClient,
    /// The server has sent GOAWAY.
    Announced,
    /// The other side has closed or reset it without GOAWAY.
    Abrupt,
    /// A ping got no answer.
    Unresponsive,
}

/// What an event says about the member at the address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Member {
    Lost,
    Unchanged,
}

#[derive(Debug, Default)]
pub(in crate::transport) struct ConnectionHistory {
    open: u32,
    /// Whether a connection has got a response since the last one was refused.
    has_worked: bool,
    /// Whether the next connection may reach another server.
    is_interrupted: bool,
    /// When the first connection after the last interruption was established.
    reconnected_at: Option<SuspendAwareInstant>,
    /// When the last lookup that has listed the address began. None if the host is no name.
    listed_at: Option<SuspendAwareInstant>,
}

impl ConnectionHistory {
    /// Returns whether it is the first connection after an interruption.
    pub(super) fn record_connection(&mut self, now: SuspendAwareInstant) -> bool {
        self.open += 1;
        let is_reconnection = std::mem::take(&mut self.is_interrupted);
        if is_reconnection {
            self.reconnected_at = Some(now);
        }
        is_reconnection
    }

    /// Records a failed attempt to connect. A member that stays down is lost only once.
    pub(super) fn record_refusal(&mut self) -> Member {
        self.record_failure();
        if std::mem::take(&mut self.has_worked) { Member::Lost } else { Member::Unchanged }
    }

    /// `has_worked` says whether the connection has got a response.
    pub(super) fn record_end(&mut self, ending: Ending, has_worked: bool) -> Member {
        self.open = self.open.saturating_sub(1);
        self.has_worked |= has_worked;
        self.is_interrupted |= ending != Ending::ByClient && self.open == 0;
        match ending {
            Ending::Abrupt if has_worked => Member::Lost,
            // A proxy without a backend accepts a connection, and closes it.
            Ending::Abrupt => self.record_refusal(),
            Ending::ByClient | Ending::Announced | Ending::Unresponsive => Member::Unchanged,
        }
    }

    /// Records that no etcd answers at the address.
    pub(in crate::transport) fn record_failure(&mut self) {
        self.is_interrupted = true;
    }

    /// Records that a lookup of the host name, which began `at` this time, has listed the address.
    pub(in crate::transport) fn record_listing(&mut self, at: SuspendAwareInstant) {
        self.listed_at = Some(at);
    }

    /// Whether the host name has had this address since the last reconnection. True if the host is no name.
    pub(in crate::transport) fn is_listed(&self) -> bool {
        self.listed_at.is_none_or(|listed_at| Some(listed_at) >= self.reconnected_at)
    }

    /// The time of the last reconnection, until the host name has confirmed that the address is still its own.
    pub(in crate::transport) fn unconfirmed_since(&self) -> Option<SuspendAwareInstant> {
        let listed_at = self.listed_at?;
        self.reconnected_at.filter(|at| listed_at < at.plus(CONFIRMATION_DELAY))
    }
}

#[cfg(test)]
mod tests;
