//! Clusters of several real etcd members, with a proxy in front of each client port and each peer port.

mod source;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use etcd_client::Client;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::eventually;
use crate::metrics::Metrics;
use crate::proxy::Proxy;
use crate::server::{Auth, Membership, Ports, Server, ServerOptions, Timing};

/// How long the election of a new leader may take on a busy machine. etcd needs 1 to 3 s.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(20);

/// The number of clusters that a test program runs at once. With more, members may get no CPU time for a second, and
/// other members and clients would treat them as failed. Further tests wait.
static CLUSTER_PERMITS: Semaphore = Semaphore::const_new(3);

/// Options of a cluster.
#[derive(Debug, Clone)]
pub struct ClusterOptions {
    members: usize,
    server: ServerOptions,
    peer_delay: Duration,
    uses_peer_proxies: bool,
}

impl ClusterOptions {
    /// A cluster of this many members with default options.
    pub fn new(members: usize) -> ClusterOptions {
        ClusterOptions { members, server: ServerOptions::new(), peer_delay: Duration::ZERO, uses_peer_proxies: true }
    }

    /// Sets the options of each member.
    pub fn server(mut self, options: ServerOptions) -> Self {
        self.server = options;
        self
    }

    /// Sets the delay of each message between members.
    pub fn peer_delay(mut self, delay: Duration) -> Self {
        self.peer_delay = delay;
        self
    }

    /// Connects the members directly, for benchmarks. Delays and [`Cluster::isolate`] then have no effect.
    pub fn without_peer_proxies(mut self) -> Self {
        self.uses_peer_proxies = false;
        self
    }
}

/// A running cluster. Members are numbered from 0.
#[derive(Debug)]
pub struct Cluster {
    members: Vec<Member>,
    /// Released after the members have exited.
    _permit: SemaphorePermit<'static>,
}

#[derive(Debug)]
struct Member {
    server: Server,
    client_proxy: Proxy,
    peer_proxy: Proxy,
    peer_delay: Duration,
}

impl Member {
    /// Sets the normal mode of the peer proxy.
    fn connect_peers(&self) {
        match self.peer_delay {
            Duration::ZERO => self.peer_proxy.end_fault(),
            delay => self.peer_proxy.delay(delay),
        }
    }
}

impl Cluster {
    /// Starts a cluster of members with default options. Waits until all are healthy and agree on a leader.
    ///
    /// # Panics
    /// If that does not happen in time. The logs of the members are printed.
    pub async fn start(members: usize) -> Cluster {
        Cluster::start_with(ClusterOptions::new(members)).await
    }

    /// Like [`start`](Cluster::start), with options.
    ///
    /// # Panics
    /// If the cluster does not become healthy. The logs of the members are printed.
    pub async fn start_with(options: ClusterOptions) -> Cluster {
        let permit = CLUSTER_PERMITS.acquire().await.expect("the semaphore is never closed");
        let mut cluster = Cluster::build(options, permit);
        // A starting member contacts the others. If one accepts the connection but does not answer yet, this takes 2 s.
        // If the connection is refused, the member continues at once.
        for member in &mut cluster.members {
            member.peer_proxy.refuse();
            member.server.launch();
        }
        for member in &mut cluster.members {
            member.server.until_booted().await;
        }
        for member in &mut cluster.members {
            member.connect_peers();
        }
        for member in &mut cluster.members {
            member.server.until_healthy().await;
        }
        cluster.leader().await;
        cluster.members[0].server.enable_auth().await;
        cluster
    }

    fn build(options: ClusterOptions, permit: SemaphorePermit<'static>) -> Cluster {
        let ClusterOptions { members, mut server, peer_delay, uses_peer_proxies } = options;
        server.timing = server.timing.or(Some(Timing::ETCD_DEFAULT));
        let pids: Vec<Arc<AtomicU32>> = (0..members).map(|_| Arc::default()).collect();
        let ports: Vec<Ports> = (0..members).map(|_| Ports::reserve()).collect();
        let start_peer_proxy = |ports: &Ports| {
            let pids = pids.clone();
            Proxy::start_with_source_lookup(ports.peer.address(), move |from| source::owning_process(from, &pids))
        };
        let peers: Vec<Proxy> = ports.iter().map(start_peer_proxy).collect();
        let name = |i: usize| format!("m{i}");
        let peer_addresses: Vec<_> = match uses_peer_proxies {
            true => peers.iter().map(Proxy::address).collect(),
            false => ports.iter().map(|ports| ports.peer.address()).collect(),
        };
        let name_and_url = |i: usize| format!("{}=http://{}", name(i), peer_addresses[i]);
        let initial_cluster = (0..members).map(name_and_url).collect::<Vec<_>>().join(",");
        let member = |(i, (ports, peers)): (usize, (Ports, Proxy))| {
            let clients = Proxy::start(ports.client.address());
            let membership = Membership {
                name: name(i),
                initial_cluster: initial_cluster.clone(),
                peer_address: peer_addresses[i],
                client_address: clients.address(),
            };
            let server = Server::new(server.clone(), membership, ports, pids[i].clone());
            Member { server, client_proxy: clients, peer_proxy: peers, peer_delay }
        };
        Cluster { members: ports.into_iter().zip(peers).enumerate().map(member).collect(), _permit: permit }
    }

    /// The number of members.
    pub fn size(&self) -> usize {
        self.members.len()
    }

    /// The client endpoints, through the proxies.
    pub fn endpoints(&self) -> Vec<String> {
        self.members
            .iter()
            .map(|member| format!("{}://{}", member.server.options().scheme(), member.client_proxy.address()))
            .collect()
    }

    /// The client endpoints, without the proxies.
    pub fn direct_endpoints(&self) -> Vec<String> {
        self.members.iter().map(|member| member.server.endpoint()).collect()
    }

    /// The addresses of [`endpoints`](Cluster::endpoints).
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| member.client_proxy.address()).collect()
    }

    /// The proxy in front of a member's client port.
    pub fn proxy(&self, i: usize) -> &Proxy {
        &self.members[i].client_proxy
    }

    /// A member. Its methods `client()` and `metrics()` do not use the proxy.
    pub fn server(&self, i: usize) -> &Server {
        &self.members[i].server
    }

    /// The users, if authentication is on.
    pub fn auth(&self) -> Option<&Auth> {
        self.members[0].server.auth()
    }

    /// A plain etcd client with a direct connection to a member, see [`Server::client`].
    pub async fn client(&self, i: usize) -> Client {
        self.members[i].server.client().await
    }

    /// The leader. Waits until one of the answering members leads and all of them know a leader.
    ///
    /// # Panics
    /// If there is no leader in time, for example without a quorum.
    pub async fn leader(&self) -> usize {
        eventually(ELECTION_TIMEOUT, "the members that answer agree on a leader among them", async || {
            self.agreed_leader().await
        })
        .await
    }

    /// Waits until a member other than `old` leads, and returns it.
    ///
    /// # Panics
    /// If that does not happen in time.
    pub async fn leader_other_than(&self, old: usize) -> usize {
        let other = async || self.agreed_leader().await.filter(|leader| *leader != old);
        eventually(ELECTION_TIMEOUT, "another leader", other).await
    }

    /// A member that does not lead: the one after the leader.
    pub async fn follower(&self) -> usize {
        (self.leader().await + 1) % self.size()
    }

    async fn agreed_leader(&self) -> Option<usize> {
        let mut leaders = Vec::new();
        for (i, metrics) in self.responsive_members().await {
            if !metrics.has_leader() {
                return None;
            }
            leaders.extend(metrics.is_leader().then_some(i));
        }
        match leaders[..] {
            [leader] => Some(leader),
            _ => None,
        }
    }

    /// The index and the metrics of each member that responds.
    async fn responsive_members(&self) -> Vec<(usize, Metrics)> {
        let mut members = Vec::new();
        for (i, member) in self.members.iter().enumerate().filter(|(_, member)| member.server.is_responsive()) {
            if let Ok(metrics) = member.server.try_metrics().await {
                members.push((i, metrics));
            }
        }
        members
    }

    /// Sends SIGSTOP to a member, see [`Server::freeze`].
    pub fn freeze(&self, i: usize) {
        self.members[i].server.freeze();
    }

    /// Sends SIGCONT to a member.
    pub fn thaw(&self, i: usize) {
        self.members[i].server.thaw();
    }

    /// Sends SIGKILL to a member.
    pub fn kill(&mut self, i: usize) {
        self.members[i].server.kill();
    }

    /// Restarts a member with its data. Returns when it is healthy.
    ///
    /// # Panics
    /// If it does not become healthy. Without a quorum it cannot, see [`relaunch`](Cluster::relaunch).
    pub async fn restart(&mut self, i: usize) {
        self.members[i].server.restart().await;
    }

    /// Starts a member again without its data, as a cluster of its own, see [`Server::restart_as_own_cluster`].
    pub async fn restart_as_own_cluster(&mut self, i: usize) {
        self.members[i].server.restart_as_own_cluster().await;
    }

    /// Kills all members and deletes their data. Returns the flags of each, see [`Server::prepare_restore`].
    pub fn prepare_restore(&mut self) -> Vec<Vec<String>> {
        self.members.iter_mut().map(|member| member.server.prepare_restore()).collect()
    }

    /// Restarts a member without waiting until it is healthy.
    pub fn relaunch(&mut self, i: usize) {
        self.members[i].server.relaunch();
    }

    /// Drops all traffic between a member and the others. Clients can still connect to it.
    pub fn isolate(&self, i: usize) {
        self.members[i].peer_proxy.black_hole();
        self.drop_traffic_from(i, true);
    }

    /// As [`isolate`](Self::isolate), but small packets, such as heartbeats, still pass.
    pub fn lose_large_packets(&self, i: usize) {
        self.members.iter().for_each(|member| member.peer_proxy.spare_small_packets());
        self.isolate(i);
    }

    /// Ends [`isolate`](Cluster::isolate).
    pub fn heal(&self, i: usize) {
        self.members[i].connect_peers();
        self.drop_traffic_from(i, false);
    }

    fn drop_traffic_from(&self, source: usize, muted: bool) {
        for (_, member) in self.members.iter().enumerate().filter(|(other, _)| *other != source) {
            member.peer_proxy.mute(source, muted);
        }
    }
}
