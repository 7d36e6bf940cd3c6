//! Lets the requests of a quiet client use the connection of its watches, whose heartbeats keep it open.
//!
//! The two share only the socket. If the watches leave it, idle checks keep it open until the next can be shared. If it
//! fails, a probe replaces it as any other. A busy client does not share, because on a slow link its requests would
//! wait behind its events.

use std::sync::Mutex;

use tokio::sync::Notify;

use super::Endpoint;
use crate::base::sync::locked;
use crate::base::time::Deadline;
use crate::transport::endpoints::traffic_class::TrafficClass;
use crate::transport::http2::connection::Connection;
use crate::transport::timing::SHARING_PAUSE;

#[derive(Default)]
pub(super) struct Sharing {
    started: Notify,
    paused_until: Mutex<Option<Deadline>>,
}

impl Endpoint {
    /// A connection on the socket of the watches, if requests may move there. Its cluster must be checked first.
    pub(super) fn connection_to_share(&self) -> Option<Connection> {
        let may_share = !self.is_sharing() && locked(&self.sharing.paused_until).is_none_or(Deadline::has_passed);
        self.unary().on_socket_of(&self.connections().connection(TrafficClass::Watch)).filter(|_| may_share)
    }

    pub(super) fn start_sharing(&self, own: &Connection, shared: &Connection) {
        self.move_requests(own, shared);
        self.sharing.started.notify_one();
    }

    /// Never returns.
    pub(super) async fn stop_sharing_when_busy(&self) {
        loop {
            let busy = self.unary().wait_until_busy();
            tokio::select! {
                () = self.sharing.started.notified() => {}
                () = busy, if self.is_sharing() => Box::pin(self.stop_sharing()).await,
            }
        }
    }

    /// Requests move once their own connection is open, so that none waits for it.
    async fn stop_sharing(&self) {
        let (shared, own) = (self.unary(), self.connector.connection(TrafficClass::Unary));
        if !self.is_sharing() {
            return;
        }
        let pause = *locked(&self.sharing.paused_until).insert(Deadline::after(SHARING_PAUSE));
        match own.establish().await {
            Ok(()) => self.move_requests(&shared, &own),
            Err(error) => {
                tracing::debug!(
                    endpoint = %self, %error, "requests stay on the connection of the watches"
                );
                pause.wait_until_passed().await;
            }
        }
    }

    fn is_sharing(&self) -> bool {
        self.unary().shares_socket_with(&self.connections().connection(TrafficClass::Watch))
    }

    /// Does nothing if the connection was replaced meanwhile.
    fn move_requests(&self, from: &Connection, to: &Connection) {
        self.connections.rcu(|connections| match connections.connection(TrafficClass::Unary).is_same(from) {
            true => connections.with_connection(TrafficClass::Unary, to.clone()).into(),
            false => connections.clone(),
        });
    }
}
