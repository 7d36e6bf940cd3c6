//! One endpoint, which is one address of a host: its connections, its health state, and the task that probes it when
//! something looks wrong.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwap;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::cluster_id;
use super::connection_set::{ConnectionSet, Connector};
use super::health::{Change, Health, HealthSignal, HealthState, Verdict};
use super::http2::connection::AdmissionCheck;
use super::http2::failure;
use super::http2::target::{GrpcProxyFlag, Location, Target};
use super::our_cluster::WrongCluster;
use super::probe::{Probe, ProbeResult};
use super::shared_state::SharedState;
use super::traffic_class::TrafficClass;
use crate::client_config::Address;
use crate::monitoring::EndpointStatus;
use crate::sync::locked;
use crate::time::{self, MAX_TIMER_DELAY, SuspendAwareInstant};

/// Identifies an endpoint for the lifetime of the client. Numbers are not reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EndpointId(pub(super) u32);

/// Why a probe failed.
#[derive(Clone)]
pub(super) struct Failure {
    /// Includes the endpoint's address.
    pub(super) message: String,
    /// Whether only another configuration will help.
    pub(super) is_permanent: bool,
}

pub(super) struct Endpoint {
    id: EndpointId,
    address: Address,
    connector: Connector,
    shared: Arc<SharedState>,
    connections: ArcSwap<ConnectionSet>,
    replacements: AtomicU32,
    health: Mutex<Health>,
    /// A copy of the health state, read by every request without a lock.
    state: AtomicU8,
    /// Wakes the probe task when the time of the next probe has changed.
    wake: Notify,
    has_answered: AtomicBool,
    /// The start time of the last successful probe, in nanoseconds of the clock of [`SuspendAwareInstant`].
    last_alive_nanos: AtomicU64,
    /// The cause of the last failed probe.
    failure: Mutex<Option<Failure>>,
    removed: CancellationToken,
}

impl Endpoint {
    pub(super) fn new(id: EndpointId, address: Address, target: Arc<Target>, shared: Arc<SharedState>) -> Arc<Self> {
        let health = Health::new();
        // The endpoints vote with their cluster ids on which cluster the client uses.
        shared.cluster.update_vote(|vote| {
            vote.add(id.0);
            vote.set_socket(id.0, target.socket_addr());
        });
        let connector = Connector { target, admission: admission_check(id, &address, &shared) };
        Arc::new(Self {
            id,
            connections: ArcSwap::from_pointee(ConnectionSet::new(&connector)),
            replacements: AtomicU32::new(0),
            state: AtomicU8::new(health.state() as u8),
            health: Mutex::new(health),
            address,
            connector,
            shared,
            wake: Notify::new(),
            has_answered: AtomicBool::new(false),
            last_alive_nanos: AtomicU64::new(0),
            failure: Mutex::new(None),
            removed: CancellationToken::new(),
        })
    }

    pub(super) fn id(&self) -> EndpointId {
        self.id
    }

    pub(super) fn address(&self) -> &Address {
        &self.address
    }

    pub(super) fn target(&self) -> &Target {
        &self.connector.target
    }

    /// Sets the address that the lookup of the host name has found.
    pub(super) fn set_socket(&self, socket: SocketAddr) {
        self.shared.cluster.update_vote(|vote| vote.set_socket(self.id.0, Some(socket)));
        self.target().set_location(Location::At(socket));
        // No response has arrived, but this signal makes an endpoint that is down be probed at once.
        self.report(HealthSignal::Answered);
    }

    /// The IP address, if the host is a name that was looked up.
    fn resolved_ip(&self) -> Option<IpAddr> {
        let is_name = self.address.host().parse::<IpAddr>().is_err() && !cfg!(simulation);
        self.target().socket_addr().filter(|_| is_name).map(|socket| socket.ip())
    }

    /// Set once it is known that this is etcd's gRPC proxy.
    pub(super) fn grpc_proxy(&self) -> &GrpcProxyFlag {
        self.target().grpc_proxy()
    }

    /// The connections to use for new requests.
    pub(super) fn connections(&self) -> Arc<ConnectionSet> {
        self.connections.load_full()
    }

    /// How often a probe has replaced the connection for unary requests.
    pub(super) fn connection_replacements(&self) -> u32 {
        self.replacements.load(Ordering::Acquire)
    }

    pub(super) fn state(&self) -> HealthState {
        HealthState::from_number(self.state.load(Ordering::Relaxed))
    }

    /// Whether the endpoint has answered a probe that began after `time`.
    pub(super) fn was_alive_after(&self, time: SuspendAwareInstant) -> bool {
        SuspendAwareInstant::from_nanos(self.last_alive_nanos.load(Ordering::Relaxed)) >= time
    }

    /// Why the last probe failed; None if it succeeded.
    pub(super) fn failure(&self) -> Option<Failure> {
        locked(&self.failure).clone()
    }

    /// Returns the status of this endpoint. `in_use` is the endpoint that the client's streams use.
    pub(super) fn status(&self, in_use: Option<EndpointId>) -> EndpointStatus {
        EndpointStatus {
            address: self.address.to_string(),
            ip: self.resolved_ip().map(|ip| ip.to_string()),
            cluster_id: self.shared.cluster.reported_by(self.id.0).map(|id| format!("{id:x}")),
            state: self.state().name(),
            in_use: in_use == Some(self.id),
            failure: self.failure().map(|failure| failure.message),
        }
    }

    /// The cause with the endpoint's address, and a hint where the cause alone does not explain the problem.
    pub(super) fn describe_failure(&self, cause: &str) -> String {
        let tls = self.address.is_tls();
        let prefix = if tls && failure::is_handshake_error(cause) { "TLS handshake failed: " } else { "" };
        let hint = match failure::is_closed_by_peer(cause) && !self.has_answered.load(Ordering::Relaxed) {
            // With TLS 1.3 the server checks the client certificate only after the client has completed the handshake,
            // and its alert may get lost.
            true if tls => " (right after the TLS handshake: does it want another client certificate?)",
            true => " (does it expect https?)",
            false => "",
        };
        format!("{self}: {prefix}{cause}{hint}")
    }

    /// Records what a request observed. Cheap, and never blocks.
    pub(super) fn report(&self, signal: HealthSignal) {
        let (change, probe_time_changed) = {
            let mut health = locked(&self.health);
            let due = health.next_probe_at();
            let change = health.report(signal, SuspendAwareInstant::now());
            self.publish_state(health.state());
            (change, health.next_probe_at() != due)
        };
        self.apply_change(change, "no connection");
        if probe_time_changed {
            self.wake.notify_one();
        }
    }

    /// Gives the next request of `class` a new connection, which a load balancer may pass to another member. Requests
    /// in flight on the current connection continue.
    pub(super) fn replace_connection(&self, class: TrafficClass) {
        self.connections.rcu(|connections| connections.with_connection(class, self.connector.connection(class)));
    }

    /// Checks the cluster id of a response that came on the connection for `class`.
    pub(super) fn check_cluster(&self, found: u64, class: TrafficClass) -> Result<(), tonic::Status> {
        self.shared.cluster.check(found).map_err(|wrong| {
            // The probe then uses a new connection, which asks for the cluster id. For a unary request only half of the
            // time: with the same number of requests between two attempts, a proxy that uses round robin could pass
            // every attempt to the member of the other cluster.
            if class.is_stream() || fastrand::bool() {
                self.replace_connection(TrafficClass::Unary);
                self.replace_connection(class);
            }
            self.report(HealthSignal::Failed);
            tonic::Status::unavailable(format!("{self}: {wrong}"))
        })
    }

    pub(super) fn is_removed(&self) -> bool {
        self.removed.is_cancelled()
    }

    /// Ends the probe task and all streams: the member has left the cluster, or the name no longer has this address.
    pub(super) fn remove(&self) {
        self.shared.cluster.update_vote(|vote| vote.remove(self.id.0));
        {
            // Requests that end later no longer change the state.
            let _health = locked(&self.health);
            self.publish_state(HealthState::Down);
            self.removed.cancel();
        }
        self.connections().abandoned.cancel();
    }

    /// Probes the endpoint whenever a probe is due, until the endpoint is removed.
    pub(super) async fn run_probes(self: Arc<Self>) {
        loop {
            // An epoch ends when the client switches to a cluster that has replaced the previous one.
            let mut epoch = self.shared.cluster.epoch();
            tokio::select! {
                biased;
                () = self.removed.cancelled() => return,
                () = epoch.ended() => {}
                () = self.probe_when_due() => {}
            }
            // The connections may still reach the cluster that was replaced.
            self.disconnect();
            self.report(HealthSignal::Failed);
            // As in `set_socket`: if the endpoint is down, probe it at once.
            self.report(HealthSignal::Answered);
        }
    }

    async fn probe_when_due(&self) {
        let first_response = &self.shared.cluster.first_response;
        loop {
            let due = locked(&self.health).next_probe_at();
            match due {
                None => self.wake.notified().await,
                Some(at) if at > SuspendAwareInstant::now() => tokio::select! {
                    () = time::sleep_until(at) => {}
                    () = self.wake.notified() => {}
                    // The members may have started together, and all should take part in choosing the cluster.
                    () = first_response.cancelled(), if !first_response.is_cancelled() => self.probe().await,
                },
                Some(_) => self.probe().await,
            }
        }
    }

    async fn probe(&self) {
        let timeout = locked(&self.health).timeout();
        let probe = Probe::new(&self.shared.probe_key, &self.shared.cluster);
        let connection = self.connections().connection(TrafficClass::Unary);
        let started = SuspendAwareInstant::now();
        let ProbeResult { verdict, cause, is_permanent, replacement, .. } =
            probe.run(connection, &self.connector, timeout).await;
        if verdict == Verdict::Silent && SuspendAwareInstant::now() > started.plus(timeout + MAX_TIMER_DELAY) {
            // This process was not scheduled for a while, so the endpoint did not get its full time. Probe again with
            // a longer timeout instead of marking it down.
            locked(&self.health).extend_timeout();
            return;
        }
        if let Some(connection) = replacement {
            tracing::debug!(endpoint = %self, "a connection reaches no working member; a new one replaces it");
            self.connections.rcu(|connections| connections.with_connection(TrafficClass::Unary, connection.clone()));
            self.replacements.fetch_add(1, Ordering::Release);
        }
        self.shared.cluster.update_vote(|vote| match verdict {
            Verdict::Alive | Verdict::NoQuorum => {
                vote.record_response_from_our_cluster(self.id.0, SuspendAwareInstant::now())
            }
            Verdict::Unreachable | Verdict::Silent => vote.record_failure(self.id.0, SuspendAwareInstant::now()),
            // The cluster id was already recorded when the connection was checked.
            Verdict::OtherCluster => {}
        });
        let is_permanent = is_permanent || (self.address.is_tls() && failure::is_refused_handshake(&cause));
        *locked(&self.failure) =
            (verdict != Verdict::Alive).then(|| Failure { message: self.describe_failure(&cause), is_permanent });
        if verdict == Verdict::Alive {
            self.has_answered.store(true, Ordering::Relaxed);
            self.last_alive_nanos.store(started.as_nanos(), Ordering::Relaxed);
        }
        let change = {
            let mut health = locked(&self.health);
            let has_alternative = self.shared.has_other_healthy(health.state());
            let change = health.apply_verdict(verdict, SuspendAwareInstant::now(), fastrand::f64(), has_alternative);
            self.publish_state(health.state());
            change
        };
        self.apply_change(change, &cause);
        self.shared.finished_probes.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Makes the health state visible to requests. Must be called with the health lock held, so that the newest state
    /// is stored last.
    fn publish_state(&self, state: HealthState) {
        if self.removed.is_cancelled() {
            return;
        }
        let before = self.state.swap(state as u8, Ordering::Relaxed);
        self.shared.update_healthy_count(HealthState::from_number(before), state);
    }

    fn apply_change(&self, change: Change, why: &str) {
        let state = match change {
            Change::None | Change::DisconnectAgain => None,
            Change::Recovered => Some(HealthState::Healthy),
            Change::MarkedDown | Change::Disconnect => Some(HealthState::Down),
        };
        if let Some(state) = state {
            self.shared.monitor.metrics().record_endpoint_change(self.address.to_string(), state.name());
        }
        match change {
            Change::None => {}
            Change::Recovered => tracing::info!(endpoint = %self, "an endpoint works again and is used"),
            // Many names have an address at which etcd does not listen, such as `::1` for `localhost`.
            Change::MarkedDown if self.resolved_ip().is_some() && !self.has_answered.load(Ordering::Relaxed) => {
                tracing::info!(endpoint = %self, why, "an address of a name is not used until it works")
            }
            Change::MarkedDown | Change::Disconnect => {
                tracing::warn!(endpoint = %self, why, "an endpoint is not used until it works again")
            }
            Change::DisconnectAgain => tracing::debug!(endpoint = %self, why, "endpoint still down"),
        }
        if matches!(change, Change::Disconnect | Change::DisconnectAgain) {
            self.disconnect();
        }
    }

    /// Ends all streams. Later requests use new connections.
    pub(super) fn disconnect(&self) {
        self.connections.swap(Arc::new(ConnectionSet::new(&self.connector))).abandoned.cancel();
        self.replacements.fetch_add(1, Ordering::Release);
    }
}

/// The configured address. For a host name, also the IP address.
impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.resolved_ip() {
            Some(ip) => write!(f, "{} ({ip})", self.address),
            None => self.address.fmt(f),
        }
    }
}

/// Returns the check that accepts a new connection only if it reaches our cluster. It warns once about each other
/// cluster.
fn admission_check(id: EndpointId, address: &Address, shared: &Arc<SharedState>) -> AdmissionCheck {
    let context = Arc::new((address.clone(), Arc::clone(shared), AtomicU64::new(0)));
    Arc::new(move |connection| {
        let context = Arc::clone(&context);
        Box::pin(async move {
            let (address, shared, warned_of) = &*context;
            let admitted = shared.cluster.admit(id.0, cluster_id::fetch(&connection).await?).await;
            if let Err(wrong @ WrongCluster::Other { found, .. }) = &admitted
                && warned_of.swap(*found, Ordering::Relaxed) != *found
            {
                tracing::warn!(endpoint = %address, "a connection is refused: {wrong}");
            }
            Ok(admitted?)
        })
    })
}
