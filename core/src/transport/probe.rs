//! Checks whether one endpoint answers and has a quorum.
//!
//! The probe is a linearizable read of a key that is never written. It needs the leader, but no user: it carries no
//! token, and etcd refuses it only after the leader has answered. It uses the connection for unary requests and
//! costs a healthy member one request. If that connection stays silent, a second connection shows the reason: the first
//! connection is stuck (blocked by a large response, or dropped by a firewall), the member has no quorum, or nothing
//! answers there. A second connection is also tried if the first reaches a learner, a member without a leader or
//! another cluster, because a load balancer may pass it to another member.

use std::error::Error as StdError;
use std::pin::pin;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::HeaderValue;
use tonic::Status;

use super::cluster_id;
use super::connection_set::Connector;
use super::error_class;
use super::health::Verdict;
use super::http2::connection::Connection;
use super::http2::failure;
use super::our_cluster::{OurCluster, WrongCluster};
use super::traffic_class::TrafficClass;
use crate::time::Deadline;
use crate::wire::RangeRequest;

/// How often a probe sends its read. A connection that broke while idle fails only when it is used, and the next
/// attempt makes a new one. The third attempt is for a TLS alert that arrives together with the request, which the
/// client sees only as "broken pipe".
const MAX_TRIES: u32 = 3;

/// The response holds a single key without its value.
const MAX_RESPONSE_BYTES: usize = 64 << 10;

pub(super) struct ProbeResult {
    pub(super) verdict: Verdict,
    /// The human-readable cause; empty if the endpoint is alive.
    pub(super) cause: String,
    /// Whether the failure lasts until the client's configuration is changed.
    pub(super) is_permanent: bool,
    /// Whether the connection reached a server that cannot be used, such as a learner or a member of another cluster.
    is_misdirected: bool,
    /// The connection to use for unary requests, if the current one is stuck, misdirected or without a quorum.
    pub(super) replacement: Option<Connection>,
}

impl ProbeResult {
    fn new(verdict: Verdict, cause: impl Into<String>) -> Self {
        Self { verdict, cause: cause.into(), is_permanent: false, is_misdirected: false, replacement: None }
    }

    fn alive() -> Self {
        Self::new(Verdict::Alive, "")
    }

    fn misdirected(verdict: Verdict, cause: impl Into<String>) -> Self {
        Self { is_misdirected: true, ..Self::new(verdict, cause) }
    }

    fn wrong_cluster(wrong: &WrongCluster) -> Self {
        let is_permanent = matches!(wrong, WrongCluster::NoMajority { .. });
        Self { is_permanent, ..Self::misdirected(Verdict::OtherCluster, wrong.to_string()) }
    }
}

/// The key to read, and the cluster that must answer.
pub(super) struct Probe<'a> {
    key: &'a [u8],
    cluster: &'a OurCluster,
}

impl<'a> Probe<'a> {
    pub(super) fn new(key: &'a [u8], cluster: &'a OurCluster) -> Self {
        Self { key, cluster }
    }

    /// Probes over `connection`; if it is misdirected, or stays silent for half of `timeout`, also over a new one.
    pub(super) async fn run(&self, connection: Connection, connector: &Connector, timeout: Duration) -> ProbeResult {
        let (is_responding, connect_failure) = (AtomicBool::new(false), OnceLock::new());
        let mut existing = pin!(self.send(&connection, false));
        let mut fresh = pin!(async {
            tokio::time::sleep(timeout / 2).await;
            let result = self.run_on_new_connection(connector, &is_responding).await;
            if result.verdict == Verdict::Unreachable {
                // The existing connections may stay silent for long, so they must be closed. Waiting for the timeout
                // gives the verdict Silent, which closes them; Unreachable does not.
                connect_failure.get_or_init(|| result.cause);
                return std::future::pending().await;
            }
            result
        });
        let either = async {
            tokio::select! {
                biased;
                result = &mut existing => result,
                result = &mut fresh => result,
            }
        };
        let deadline = Deadline::after(timeout);
        match deadline.run_within(either).await {
            Ok(first) if first.is_misdirected => {
                let second = deadline.run_within(Box::pin(self.run_on_new_connection(connector, &is_responding))).await;
                let mut result = second.unwrap_or(first);
                result.replacement.get_or_insert_with(|| connector.connection(TrafficClass::Unary));
                result
            }
            Ok(result) => result,
            Err(_) if is_responding.load(Ordering::Relaxed) => ProbeResult {
                // A load balancer may pass the next connection to a member that has a quorum.
                replacement: Some(connector.connection(TrafficClass::Unary)),
                ..ProbeResult::new(Verdict::NoQuorum, format!("no quorum: no linearizable read within {timeout:?}"))
            },
            Err(_) => {
                let connect_failure = connect_failure.get().map(|cause| format!("; a new connection fails: {cause}"));
                let why = format!("no answer within {timeout:?}{}", connect_failure.unwrap_or_default());
                ProbeResult::new(Verdict::Silent, why)
            }
        }
    }

    /// Probes over a new connection. Sets `is_responding` if a serializable read, which needs no quorum, is answered.
    async fn run_on_new_connection(&self, connector: &Connector, is_responding: &AtomicBool) -> ProbeResult {
        let connection = connector.connection(TrafficClass::Unary);
        let mut with_quorum = pin!(self.send(&connection, false));
        let serializable = async {
            let result = self.send(&connection, true).await;
            is_responding.store(result.verdict == Verdict::Alive, Ordering::Relaxed);
        };
        let result = tokio::select! {
            biased;
            result = &mut with_quorum => result,
            () = serializable => with_quorum.await,
        };
        ProbeResult { replacement: (result.verdict == Verdict::Alive).then(|| connection.clone()), ..result }
    }

    async fn send(&self, connection: &Connection, serializable: bool) -> ProbeResult {
        let mut tries = 0;
        loop {
            let status = match read(connection, self.key, None, serializable).await.map(|id| self.cluster.check(id)) {
                Ok(Ok(())) => return ProbeResult::alive(),
                Ok(Err(wrong)) => return ProbeResult::wrong_cluster(&wrong),
                Err(status) => status,
            };
            tries += 1;
            let message = status.message();
            let Some(source) = status.source() else {
                return match message {
                    _ if error_class::is_from_serving_etcd(message) => ProbeResult::alive(),
                    _ if error_class::is_leader_error(message) => ProbeResult::misdirected(Verdict::NoQuorum, message),
                    _ => ProbeResult::misdirected(Verdict::Unreachable, format!("no etcd answers there: {message}")),
                };
            };
            if let Some(wrong) = failure::find(source) {
                return ProbeResult::wrong_cluster(wrong);
            }
            let cause = failure::root_cause(source);
            if failure::find::<cluster_id::TemporaryRefusal>(source).is_some() {
                return ProbeResult::misdirected(Verdict::Unreachable, cause);
            }
            let is_retry_useless = failure::is_handshake_error(&cause)
                || (failure::is_connect_error(source) && !failure::is_closed_by_peer(&cause));
            if tries == MAX_TRIES || is_retry_useless {
                return ProbeResult::new(Verdict::Unreachable, cause);
            }
        }
    }
}

/// Reads `key`. Returns the cluster id of the response.
pub(super) async fn read(
    connection: &Connection,
    key: &[u8],
    token: Option<&HeaderValue>,
    serializable: bool,
) -> Result<u64, Status> {
    let request = RangeRequest { key: key.to_vec(), serializable, keys_only: true, ..Default::default() };
    let response = connection.call(token, &request, MAX_RESPONSE_BYTES).await?;
    Ok(cluster_id::from_encoded_response(&response))
}
