//! The connections to one endpoint: one for each traffic class, created and abandoned together.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::traffic_class::TrafficClass;
use crate::transport::http2::connection::{AdmissionCheck, Connection};
use crate::transport::http2::target::Target;

/// Creates the connections to one endpoint.
pub(in crate::transport) struct Connector {
    pub(in crate::transport) target: Arc<Target>,
    /// Checks which cluster a connection for unary requests reaches.
    pub(in crate::transport) admission: AdmissionCheck,
}

impl Connector {
    pub(in crate::transport) fn connection(&self, class: TrafficClass) -> Connection {
        match class {
            TrafficClass::Unary => Connection::with_admission_check(&self.target, &self.admission),
            TrafficClass::Watch | TrafficClass::RawWatch | TrafficClass::KeepAlive => Connection::new(&self.target),
        }
    }
}

/// Connections that were created together. Each connects when it is first used.
pub(in crate::transport) struct ConnectionSet {
    unary: Connection,
    watch: Connection,
    raw_watch: Connection,
    keep_alive: Connection,
    /// Cancelled when these connections are abandoned. Every task that waits for a response on them must then stop
    /// waiting.
    pub(in crate::transport) abandoned: CancellationToken,
}

impl ConnectionSet {
    pub(in crate::transport) fn new(connector: &Connector) -> Self {
        Self {
            unary: connector.connection(TrafficClass::Unary),
            watch: connector.connection(TrafficClass::Watch),
            raw_watch: connector.connection(TrafficClass::RawWatch),
            keep_alive: connector.connection(TrafficClass::KeepAlive),
            abandoned: CancellationToken::new(),
        }
    }

    /// The same set with another connection for `class`. Requests on the old connection finish there.
    pub(in crate::transport) fn with_connection(&self, class: TrafficClass, connection: Connection) -> Self {
        let choose = |own: TrafficClass| if own == class { connection.clone() } else { self.connection(own) };
        Self {
            unary: choose(TrafficClass::Unary),
            watch: choose(TrafficClass::Watch),
            raw_watch: choose(TrafficClass::RawWatch),
            keep_alive: choose(TrafficClass::KeepAlive),
            abandoned: self.abandoned.clone(),
        }
    }

    pub(in crate::transport) fn connection(&self, class: TrafficClass) -> Connection {
        match class {
            TrafficClass::Unary => self.unary.clone(),
            TrafficClass::Watch => self.watch.clone(),
            TrafficClass::RawWatch => self.raw_watch.clone(),
            TrafficClass::KeepAlive => self.keep_alive.clone(),
        }
    }
}
