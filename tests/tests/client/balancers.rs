//! Behind a load balancer or a proxy, no lock and no registered service instance is lost if one of three members
//! fails.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, ErrorKind, KvWatch, Lock, Registration, WatchUpdate};
use gocore_etcd_tests::balancer::{Balancer, Setup, round_robin};
use gocore_etcd_tests::{Cluster, Proxy, Server, ServerOptions, eventually, skip_or_fail_in_ci};
use tokio::time::{Instant, sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, client, connect_with};

/// Longer than the default TTLs.
const FAULT_DURATION: Duration = Duration::from_secs(35);

/// A client with a lock and an instance, both with the default TTL, and a watch.
pub(crate) struct Holder {
    name: String,
    pub(crate) client: Client,
    lock: Lock,
    instance: Registration,
    lease: i64,
    watch: KvWatch,
    /// For how long after a fault its watch may be behind, and its reads may fail.
    patience: Duration,
}

impl Holder {
    pub(crate) async fn start(name: String, config: ClientConfig) -> Holder {
        let client = connect_with(config).await;
        let lock = client.lock(&name, Duration::ZERO).await.expect("lock");
        let instance = client.register(Descriptor::new("api", &name, "10.0.0.1:1"), Duration::ZERO).await;
        let (instance, mut watch) = (instance.expect("register"), client.kv().watch("/news").expect("watch"));
        let connecting = async { while watch.next().await.expect("an update") != WatchUpdate::Connected(true) {} };
        timeout(2 * WAIT_TIMEOUT, connecting).await.expect("the watch is connected");
        let lease = instance.lease_id();
        Holder { name, client, lock, instance, lease, watch, patience: Duration::ZERO }
    }

    /// Lists what went wrong for this client. Its watch must have reported the change of `/news` at `revision` by now.
    async fn problems(&mut self, revision: i64) -> Vec<String> {
        let reported = async {
            while !matches!(
                self.watch.next().await.expect("an update"),
                WatchUpdate::Changes { revision: at, .. } | WatchUpdate::Snapshot { revision: at, .. } if at >= revision
            ) {}
        };
        let is_reported = timeout(Duration::from_secs(2) + self.patience, reported).await.is_ok();
        let end_of_patience = Instant::now() + self.patience;
        let mut read = self.client.kv().get("/news").await;
        while read.is_err() && Instant::now() < end_of_patience {
            read = self.client.kv().get("/news").await;
        }
        let checks = [
            (is_reported, "a change is withheld"),
            (self.lock.is_held(), "the lock is lost"),
            (self.instance.lease_id() == self.lease, "the instance has left the list"),
            (read.is_ok(), "a read fails"),
        ];
        checks.iter().filter(|(holds, _)| !holds).map(|(_, problem)| format!("{}: {problem}", self.name)).collect()
    }
}

/// Changes a key through `member`, and waits for longer than the TTLs. The holders must have noticed nothing else.
pub(crate) async fn assert_unharmed(holders: &mut [Holder], member: &Server, fault: &str) {
    assert_unharmed_since(holders, until_written(member, "/news").await, fault).await;
}

/// As [`assert_unharmed`], if the key was changed at `revision`.
async fn assert_unharmed_since(holders: &mut [Holder], revision: i64, fault: &str) {
    // A fixed sleep, because the test expects that nothing happens.
    sleep(FAULT_DURATION).await;
    let mut problems = Vec::new();
    for holder in holders {
        problems.extend(holder.problems(revision).await);
    }
    assert_eq!(problems, [""; 0], "{fault}");
}

/// Writes a key through a member as soon as that applies writes. Returns the revision.
async fn until_written(member: &Server, key: &str) -> i64 {
    let etcd = member.client().await;
    let writes = async || Some(etcd.kv_client().put(key, "", None).await.ok()?.header()?.revision());
    eventually(2 * WAIT_TIMEOUT, "the member applies a write", writes).await
}

#[tokio::test]
async fn connections_that_reach_a_learner_are_replaced() {
    const TTL: Duration = Duration::from_secs(6);
    let voter = Server::plain().await;
    let learner = voter.add_learner().await;
    // The first connection for each kind of traffic reaches the learner.
    let (address, _balancer) = round_robin(([127, 0, 0, 1], 0).into(), vec![learner.address(), voter.address()]).await;
    let client = client([address.to_string()]).await;
    let lock = client.lock("job", TTL).await.expect("lock");
    let is_served = async || {
        let metrics = voter.metrics().await;
        (metrics.watchers() > 0 && metrics.messages_received_on("LeaseKeepAlive") > 0).then_some(())
    };
    eventually(WAIT_TIMEOUT, "the voter serves the watches and the renewals", is_served).await;
    assert!(lock.is_held());
}

#[tokio::test]
async fn a_read_succeeds_although_several_connections_in_a_row_reach_no_member() {
    let server = Server::plain().await;
    let frozen = Proxy::start(server.address());
    let members = [vec![frozen.address(); 2], vec![server.address(); 20]].concat();
    let (address, _balancer) = round_robin(([127, 0, 0, 1], 0).into(), members).await;
    let client = client([address.to_string()]).await;
    frozen.hold_responses();
    // The read has used up its attempts on the first connection before a health probe finds one that works.
    client.kv().with_timeout(WAIT_TIMEOUT).get("/k").await.expect("get");
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn behind_nginx_and_haproxy_locks_and_instances_survive_one_failed_member() {
    const TEST_NAME: &str = "nginx and HAProxy in front of a cluster";
    let mut cluster = Cluster::start(3).await;
    let members = [0, 1, 2].map(|member| cluster.server(member).address());
    let nginx_per_member = members.map(|member| (Setup::NginxGrpc, [member; 3]));
    let mut balancers = Vec::new();
    for (setup, members) in Setup::ALL.map(|setup| (setup, members)).into_iter().chain(nginx_per_member) {
        match Balancer::start(setup, members).await {
            Ok(balancer) => balancers.push(balancer),
            Err(why) => return skip_or_fail_in_ci(TEST_NAME, &format!("{why:#}")),
        }
    }
    let endpoints: Vec<_> = balancers.iter().map(Balancer::endpoint).collect();
    let for_all_members =
        Setup::ALL.iter().zip(&endpoints).map(|(setup, endpoint)| (format!("{setup:?}"), endpoint.clone()));
    let mut holders = Vec::new();
    for (name, endpoints) in for_all_members.chain([("NginxForEachMember".to_owned(), endpoints[4..].join(","))]) {
        for number in 0..6 {
            holders.push(Holder::start(format!("{name}-{number}"), ClientConfig::new([&endpoints])).await);
        }
    }
    // Without health checks, each request and each new stream reaches the failed member with a chance of one third.
    for holder in holders.iter_mut().filter(|holder| holder.name.starts_with("NginxGrpc")) {
        holder.patience = Duration::from_secs(300);
    }
    holders[6].client.kv().put("/large", vec![0; 1_200_000]).await.expect("nginx takes what etcd takes");

    // A follower, because etcd extends all leases when it elects a leader. A member knows the leader before it has
    // caught up, when the next fault would still cost the quorum.
    let leader = cluster.leader().await;
    let (one, other) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.freeze(one);
    assert_unharmed(&mut holders, cluster.server(leader), "frozen").await;
    cluster.thaw(one);
    until_written(cluster.server(one), "/caught-up").await;
    cluster.isolate(other);
    assert_unharmed(&mut holders, cluster.server(leader), "cut off").await;
    cluster.heal(other);
    until_written(cluster.server(other), "/caught-up").await;
    // On a busy machine, the member that has returned may have caused an election.
    let leader = cluster.leader().await;
    let one = (leader + 1) % 3;
    cluster.kill(one);
    assert_unharmed(&mut holders, cluster.server(leader), "killed").await;
    cluster.restart_as_own_cluster(one).await;
    assert_unharmed(&mut holders, cluster.server(leader), "back as its own cluster").await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn behind_nginx_and_haproxy_clients_start_and_keep_their_locks_despite_a_learner() {
    const TEST_NAME: &str = "nginx and HAProxy in front of a learner";
    let voter = Server::plain().await;
    let learner = voter.add_learner().await;
    match holders_behind_each_balancer([&learner, &voter, &voter], 9).await {
        Ok((_balancers, mut holders)) => assert_unharmed(&mut holders, &voter, "a learner").await,
        Err(why) => skip_or_fail_in_ci(TEST_NAME, &format!("{why:#}")),
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn behind_nginx_and_haproxy_locks_and_instances_survive_a_full_etcd() {
    const TEST_NAME: &str = "nginx and HAProxy in front of a full etcd";
    let server = Server::start(ServerOptions::new().quota_backend_bytes(2 << 20)).await;
    let (_balancers, mut holders) = match holders_behind_each_balancer([&server; 3], 1).await {
        Ok(started) => started,
        Err(why) => return skip_or_fail_in_ci(TEST_NAME, &format!("{why:#}")),
    };
    let revision = until_written(&server, "/news").await;
    let kv = client([server.endpoint()]).await.kv();
    let refusal =
        eventually(WAIT_TIMEOUT, "etcd is full", async || kv.put("/ballast", vec![0; 200_000]).await.err()).await;
    assert_eq!(refusal.kind(), ErrorKind::ResourceExhausted, "{refusal}");
    assert_unharmed_since(&mut holders, revision, "a full etcd").await;
}

/// Starts each configuration of `examples/proxies`, and `count` holders behind it.
async fn holders_behind_each_balancer(
    members: [&Server; 3],
    count: usize,
) -> anyhow::Result<(Vec<Balancer>, Vec<Holder>)> {
    let (mut balancers, mut holders) = (Vec::new(), Vec::new());
    // All before the first client, because installing a balancer blocks the runtime that renews the leases.
    for setup in Setup::ALL {
        balancers.push(Balancer::start(setup, members.map(Server::address)).await?);
    }
    for (setup, balancer) in Setup::ALL.iter().zip(&balancers) {
        for number in 0..count {
            holders.push(Holder::start(format!("{setup:?}-{number}"), ClientConfig::new([balancer.endpoint()])).await);
        }
    }
    Ok((balancers, holders))
}
