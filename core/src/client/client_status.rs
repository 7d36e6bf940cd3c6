//! The state of a client and its metrics.

use super::Client;
use crate::base::monitoring::{ClientStatus, HoldingStatus, LastError, Monitor, StatusEntryKind};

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
        self.status_with(|kind| self.monitor().status_entries(kind))
    }

    /// The status, with the result of `held` as the list of each kind.
    pub(crate) fn status_with(&self, held: impl Fn(StatusEntryKind) -> Vec<HoldingStatus>) -> ClientStatus {
        let (transport, monitor) = (self.kv_client().transport(), self.monitor());
        let (connected, since) = transport.connected_and_changed_at();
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
    /// See "Metrics" in `docs/monitoring.md`.
    /// `docs/reference/rare-problems.md` lists the few failed requests that a healthy client causes in etcd's own
    /// metrics and log.
    pub fn metrics(&self) -> String {
        self.monitor().metrics().prometheus_text(&self.status(), &self.monitor().missing())
    }

    pub(crate) fn monitor(&self) -> &Monitor {
        self.kv_client().transport().monitor()
    }
}

#[cfg(test)]
mod tests;
