//! The lease renewals that share a socket with other traffic.

use std::sync::{Arc, Mutex};

use tokio::sync::watch;

use crate::base::sync::locked;
use crate::base::time::SuspendAwareInstant;

/// The answer to the renewal of a lease. It shows that its socket and its member work.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AnsweredRenewal {
    pub(crate) at: SuspendAwareInstant,
    pub(crate) member_id: u64,
    /// The revision that the member had applied.
    pub(crate) revision: i64,
}

#[derive(Default)]
pub(in crate::transport) struct SocketRenewals {
    /// Has a receiver for each [`RenewalGuard`].
    streams: watch::Sender<()>,
    last_answer: Mutex<Option<AnsweredRenewal>>,
}

impl SocketRenewals {
    pub(in crate::transport) fn add_stream(self: Arc<Self>) -> RenewalGuard {
        RenewalGuard { _stream: self.streams.subscribe(), socket: self }
    }

    pub(super) async fn wait_until_none(&self) {
        self.streams.closed().await;
    }

    pub(in crate::transport) fn last_answer(&self) -> Option<AnsweredRenewal> {
        *locked(&self.last_answer)
    }
}

/// Represents a keep-alive stream on a shared socket. While it exists, the windows of that socket's streams stay small.
pub(in crate::transport) struct RenewalGuard {
    socket: Arc<SocketRenewals>,
    _stream: watch::Receiver<()>,
}

impl RenewalGuard {
    pub(in crate::transport) fn record_answer(&self, answer: AnsweredRenewal) {
        *locked(&self.socket.last_answer) = Some(answer);
    }
}
