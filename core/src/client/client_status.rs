//! The state of a client and its metrics.

use super::Client;
use crate::base::monitoring::{ClientStatus, LastError, Monitor, StatusEntryKind};

impl Client {
    /// The state of the client: its connection, the last error, and what it holds. Sends no request.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(client: gocore_etcd_core::Client) {
    /// let status = client.status();
    /// if !status.connected || status.locks.iter().any(|lock| lock.state != "held") {
    ///     eprintln!("{status:?}");
    /// }
    /// # }
    /// ```
    pub fn status(&self) -> ClientStatus {
        let (transport, monitor) = (self.kv_client().transport(), self.monitor());
        let (connected, since) = transport.connected_and_changed_at();
        let held = |kind| monitor.status_entries(kind);
        let failure = self.tasks().failure().map(|(error, at)| LastError::new(&error, at));
        ClientStatus {
            connected: connected && !self.tasks().is_closing(),
            since,
            endpoints: transport.endpoint_status(),
            last_error: failure.or_else(|| monitor.last_error()),
            locks: held(StatusEntryKind::Lock),
            leaderships: held(StatusEntryKind::Leadership),
            instances: held(StatusEntryKind::Instance),
            leases: held(StatusEntryKind::Lease),
            watches: held(StatusEntryKind::Watch),
        }
    }

    /// Whether the client is connected to etcd: [`ClientStatus::connected`], without collecting the rest of the status.
    pub fn is_connected(&self) -> bool {
        self.kv_client().transport().connected_and_changed_at().0 && !self.tasks().is_closing()
    }

    /// The metrics of the client since it was created, in the text format of Prometheus (`text/plain; version=0.0.4`).
    /// Sends no request. Requests through [`Client::raw`] are not counted.
    /// [`ClientConfig::metric_label`](crate::ClientConfig::metric_label) adds constant labels.
    ///
    /// Counters start at 0. The series of an operation appear with its first request, and those of an endpoint
    /// disappear when it leaves the cluster.
    ///
    /// `gocore_etcd_missing` counts a configuration while its manager refuses the document, cannot parse it or may not
    /// read it, or a change handler has failed. Each client that the manager's sources use counts it.
    ///
    /// # Failed requests in etcd's own metrics and log
    /// Once it has started, a healthy client causes no failed request and no warning in etcd. Its routine checks carry
    /// its token, and never cause a login. The exceptions follow; etcd's gRPC proxy with passwords causes more.
    /// - etcd refuses a `Range` when a client connects to an etcd with users, or probes a member after a slow, failed
    ///   or cancelled request, because probes have no token. If the client's certificate names no user, etcd also logs
    ///   an error.
    /// - etcd counts a cancelled `Watch` when a client closes, or starts a watch, a lock or a registration after its
    ///   JWT was replaced. A watch stream can only be ended by cancelling it.
    /// - If the JWT of a client that only watches has expired, etcd refuses a `Range` every 20 s, as for a probe.
    ///   Simple tokens and client certificates avoid that.
    /// - If the JWT of an open watch has expired, some patch releases of etcd before 3.7 log "invalid auth token" every
    ///   3 s until any key is written.
    /// - etcd shows "invalid auth token", followed by a login, when a client becomes busy and uses a member that has
    ///   not seen its simple token for `--auth-token-ttl`. The same happens if tokens last less than 30 s.
    pub fn metrics(&self) -> String {
        self.monitor().metrics().prometheus_text(&self.status(), &self.monitor().missing())
    }

    pub(crate) fn monitor(&self) -> &Monitor {
        self.kv_client().transport().monitor()
    }
}

#[cfg(test)]
mod tests;
