//! An etcd whose requests and Raft proposals are counted.

use gocore_etcd_core::Client;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, without_timers};
use gocore_etcd_tests::{Metrics, Proxy, Server, Stalls, eventually};

use crate::relay::{Relay, Requests};

pub(crate) struct MeteredServer {
    pub(crate) etcd: Server,
    relay: Relay,
}

impl MeteredServer {
    pub(crate) async fn start() -> Self {
        let etcd = Server::plain().await;
        // A new etcd proposes the version of its cluster.
        let has_version = async || (etcd.metrics().await.sum("etcd_cluster_version") > 0.0).then_some(());
        eventually(WAIT_TIMEOUT, "the cluster has a version", has_version).await;
        Self { relay: Relay::start(etcd.address()).await, etcd }
    }

    /// As [`start`](Self::start), for one attempt of a test whose clients' timers run.
    pub(crate) async fn watched_by(stalls: &Stalls) -> Self {
        let server = Self::start().await;
        stalls.watch(&server.etcd);
        server
    }

    /// A client whose requests are counted.
    pub(crate) async fn client(&self) -> Client {
        client([self.relay.address.to_string()]).await
    }

    /// A proxy for faults. The requests through it are counted.
    pub(crate) fn proxy(&self) -> Proxy {
        Proxy::start(self.relay.address)
    }

    pub(crate) async fn metrics(&self) -> Metrics {
        self.etcd.metrics().await
    }

    pub(crate) async fn until_watchers(&self, count: u64) {
        let is_reached = async || (self.metrics().await.watchers() == count).then_some(());
        eventually(WAIT_TIMEOUT, &format!("etcd has {count} watchers"), is_reached).await;
    }

    /// Waits until the current measurement has at least this many requests.
    pub(crate) async fn until_requests(&self, count: u64) {
        eventually(WAIT_TIMEOUT, &format!("{count} requests"), async || (self.relay.total() >= count).then_some(()))
            .await;
    }

    /// Waits until the current measurement has at least this many requests of one method.
    pub(crate) async fn until_requests_of(&self, method: &str, count: u64) {
        let is_reached = async || (self.relay.total_of(method) >= count).then_some(());
        eventually(WAIT_TIMEOUT, &format!("{count} requests of {method}"), is_reached).await;
    }

    /// How many events etcd has sent to its watchers.
    pub(crate) async fn events(&self) -> u64 {
        self.metrics().await.get("etcd_debugging_mvcc_events_total") as u64
    }

    /// The requests and the number of proposals while the operation runs. The timers of the clients stand still, so
    /// that a slow response causes no further request. The operation must wait for events only.
    pub(crate) async fn measure(&self, operation: impl AsyncFnOnce()) -> (Requests, u64) {
        without_timers(Box::pin(self.measure_with_timers(operation))).await
    }

    /// As [`measure`](Self::measure), for what a client sends when time passes: nothing, renewals or retries.
    pub(crate) async fn measure_with_timers(&self, operation: impl AsyncFnOnce()) -> (Requests, u64) {
        // The metric of proposals may be updated after the response. The Raft index never is.
        let mut direct = self.etcd.client().await;
        let before = direct.status().await.expect("status").raft_index();
        self.relay.take_requests();
        operation().await;
        let after = direct.status().await.expect("status").raft_index();
        (self.relay.take_requests(), after - before)
    }
}

/// The numbers of requests and of proposals while the operation runs, see [`MeteredServer::measure`].
pub(crate) async fn cost_of(server: &MeteredServer, operation: impl AsyncFnOnce()) -> (u64, u64) {
    totals(server.measure(operation).await)
}

/// As [`cost_of`], while the timers of the clients run.
pub(crate) async fn cost_with_timers(server: &MeteredServer, operation: impl AsyncFnOnce()) -> (u64, u64) {
    totals(server.measure_with_timers(operation).await)
}

fn totals((mut requests, proposals): (Requests, u64)) -> (u64, u64) {
    println!("{requests:?}, {proposals} proposals");
    requests.remove("Status");
    (requests.values().sum(), proposals)
}
