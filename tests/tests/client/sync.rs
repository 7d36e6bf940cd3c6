//! With automatic synchronization, the client uses the endpoints that the cluster's members advertise.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::try_join_all;
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::balancer::balance;
use gocore_etcd_tests::{
    Cluster, ClusterOptions, GrpcProxy, Log, Proxy, Server, ServerOptions, eventually, needs, needs_etcd,
};
use tokio::sync::watch;

use crate::fixtures::{WAIT_TIMEOUT, connect_with};

const INTERVAL: Duration = Duration::from_millis(300);

#[tokio::test]
async fn a_client_that_knows_one_member_uses_the_others_only_with_synchronization() {
    let mut cluster = Cluster::start(3).await;
    // Each member is behind a TCP proxy of the test, and advertises the proxy's address.
    let one_endpoint = || ClientConfig::new([cluster.endpoints()[0].clone()]);
    let without_sync = connect_with(one_endpoint()).await;
    let sync_config = one_endpoint().auto_sync_interval(Some(INTERVAL));
    for _ in 0..20 {
        without_sync.kv().put("/k", "v").await.expect("put");
    }
    assert!([1, 2].iter().all(|other| cluster.proxy(*other).traffic().accepted == 0), "no connection was made");

    let client = connect_with(sync_config).await;
    let kv = client.kv();
    let used = async || {
        // Only a busy client uses all members. One put after the other would be too few for that if etcd is slow.
        try_join_all((0..40).map(|_| kv.put("/k", "v"))).await.expect("put");
        let (one, two) = (cluster.server(1).metrics().await, cluster.server(2).metrics().await);
        (one.requests_of("Put") > 0 && two.requests_of("Put") > 0).then_some(())
    };
    // A member that has once answered late is avoided for 10 s.
    eventually(2 * WAIT_TIMEOUT, "the other members are used", used).await;
    cluster.kill(0);
    // The reads also let the client notice that the connection is lost. A write could be in flight there.
    for n in 0..20 {
        client.kv().get("/k").await.unwrap_or_else(|error| panic!("get {n}: {error}"));
    }
    cluster.leader().await;
    for n in 0..20 {
        client.kv().put("/k", "v").await.unwrap_or_else(|error| panic!("put {n}: {error}"));
    }
}

#[tokio::test]
async fn an_unreachable_advertised_address_does_not_replace_a_working_one() {
    let (port, _reserved) = gocore_etcd_tests::free_port();
    let unreachable = format!("--advertise-client-urls=http://127.0.0.1:{port}");
    let cluster = Cluster::start_with(ClusterOptions::new(2).server(ServerOptions::new().flag(unreachable))).await;
    let server = cluster.server(0);
    let config = ClientConfig::new([server.endpoint()]).auto_sync_interval(Some(INTERVAL));
    let client = connect_with(config).await;
    let synced = async || (server.metrics().await.requests_of("MemberList") >= 3).then_some(());
    eventually(WAIT_TIMEOUT, "synced three times", synced).await;
    for n in 0..20 {
        client.kv().put("/k", "v").await.unwrap_or_else(|error| panic!("put {n}: {error}"));
        client.kv().get("/k").await.unwrap_or_else(|error| panic!("get {n}: {error}"));
    }
}

#[tokio::test]
async fn an_advertised_address_where_another_cluster_answers_is_not_used() {
    let other = Server::plain().await;
    let elsewhere = format!("--advertise-client-urls={}", other.endpoint());
    let cluster = Cluster::start_with(ClusterOptions::new(2).server(ServerOptions::new().flag(elsewhere))).await;
    let server = cluster.server(0);
    let log = Log::capture("gocore_etcd_core=warn");
    let client = connect_with(ClientConfig::new([server.endpoint()]).auto_sync_interval(Some(INTERVAL))).await;
    let asked = async || (other.metrics().await.requests_of("Status") >= 3).then_some(());
    eventually(WAIT_TIMEOUT, "it was asked for its cluster three times", asked).await;
    for n in 0..20 {
        client.kv().put("/k", "v").await.unwrap_or_else(|error| panic!("put {n}: {error}"));
    }
    assert_eq!(other.metrics().await.requests_of("Put"), 0);
    assert_eq!(log.text().matches("another cluster or member answers").count(), 1, "{}", log.text());
}

#[tokio::test]
async fn a_client_of_a_single_server_does_not_move_to_another_with_the_same_ids() {
    let (peer_port, _reserved) = gocore_etcd_tests::free_port();
    let same_ids = ServerOptions::new()
        .flag("--name=default")
        .flag("--initial-cluster-token=default")
        .flag(format!("--initial-advertise-peer-urls=http://127.0.0.1:{peer_port}"))
        .flag(format!("--initial-cluster=default=http://127.0.0.1:{peer_port}"));
    let other = Server::start(same_ids.clone()).await;
    let server = Server::start(same_ids.flag(format!("--advertise-client-urls={}", other.endpoint()))).await;
    let client = connect_with(ClientConfig::new([server.endpoint()]).auto_sync_interval(Some(INTERVAL))).await;
    // What the Python package etcd3 does.
    gocore_etcd_core::bridge::add_members(&client).await.expect("listed");
    let synced = async || (server.metrics().await.requests_of("MemberList") >= 4).then_some(());
    eventually(WAIT_TIMEOUT, "synced three times", synced).await;
    assert_eq!(client.status().endpoints.into_iter().map(|it| it.address).collect::<Vec<_>>(), [server.endpoint()]);
}

#[tokio::test]
async fn a_client_of_a_grpc_proxy_does_not_move_to_another_namespace() {
    let server = Server::plain().await;
    let other = GrpcProxy::start_with(&server, ["--namespace=other"]).await;
    let elsewhere = format!("--advertise-client-url={}", other.address());
    let given = GrpcProxy::start_with(&server, ["--namespace=given", elsewhere.leak()]).await;
    let log = Log::capture("gocore_etcd_core=warn");
    let client = connect_with(ClientConfig::new([given.endpoint()]).auto_sync_interval(Some(INTERVAL))).await;
    gocore_etcd_core::bridge::add_members(&client).await.expect("listed");
    eventually(WAIT_TIMEOUT, "a warning", async || log.text().contains("has no effect").then_some(())).await;
    assert_eq!(client.status().endpoints.into_iter().map(|it| it.address).collect::<Vec<_>>(), [given.endpoint()]);
}

/// An isolated member lags behind, and may not know who has joined or left since.
#[tokio::test]
async fn the_member_list_of_an_isolated_member_changes_no_endpoints() {
    needs_etcd!("3.5.0", "a linearizable member list");
    needs!(Linux);
    // With such a long election timeout, the isolated member still believes that it has a leader. Without a leader, it
    // would not answer.
    let options = ServerOptions::new().timing(Duration::from_millis(100), Duration::from_secs(20));
    let cluster = Cluster::start_with(ClusterOptions::new(3).server(options)).await;
    let lagging = cluster.follower().await;
    cluster.isolate(lagging);
    // The direct endpoint of the member. The members advertise their proxies.
    let given = cluster.direct_endpoints()[lagging].clone();
    let client = connect_with(ClientConfig::new([given]).auto_sync_interval(Some(INTERVAL)).lazy(true)).await;
    let asked = async || (cluster.server(lagging).metrics().await.requests_of("MemberList") > 0).then_some(());
    eventually(WAIT_TIMEOUT, "it was asked for the members", asked).await;
    let connections = || (0..3).map(|member| cluster.proxy(member).traffic().accepted).sum::<u64>();
    // A fixed sleep, because nothing may happen.
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(connections(), 0, "its member list is ignored");
    cluster.heal(lagging);
    eventually(WAIT_TIMEOUT, "its member list is used when it has caught up", async || {
        (connections() > 0).then_some(())
    })
    .await;
    drop(client);
}

/// A client of a cluster's load balancers, once it has replaced them with the addresses that the members advertise.
async fn client_that_has_left(balancers: impl IntoIterator<Item = SocketAddr>, cluster: &Cluster) -> Client {
    let config = ClientConfig::new(balancers.into_iter().map(|address| address.to_string()));
    let client = connect_with(config.auto_sync_interval(Some(INTERVAL))).await;
    until_endpoints(&client, cluster.endpoints()).await;
    client
}

async fn until_endpoints(client: &Client, mut expected: Vec<String>) {
    expected.sort();
    let has_them = async || {
        let mut addresses: Vec<_> = client.status().endpoints.into_iter().map(|it| it.address).collect();
        addresses.sort();
        (addresses == expected).then_some(())
    };
    eventually(WAIT_TIMEOUT, "the client has these endpoints", has_them).await;
}

#[tokio::test]
async fn a_client_returns_to_its_given_address_while_all_members_that_it_knows_are_gone() {
    let cluster = Cluster::start(2).await;
    let balancer = Proxy::start(cluster.server(0).address());
    let client = client_that_has_left([balancer.address()], &cluster).await;
    let accepted = balancer.traffic().accepted;
    cluster.proxy(0).reset_and_refuse_connections();
    let is_down = async || client.status().endpoints.iter().any(|it| it.state == "down").then_some(());
    eventually(WAIT_TIMEOUT, "one endpoint is down", async || client.kv().get("/k").await.ok().and(is_down().await))
        .await;
    assert_eq!(balancer.traffic().accepted, accepted, "it is not needed while a member works");

    cluster.proxy(1).reset_and_refuse_connections();
    eventually(WAIT_TIMEOUT, "a read succeeds", async || client.kv().get("/k").await.ok()).await;
    until_endpoints(&client, [cluster.endpoints(), vec![format!("http://{}", balancer.address())]].concat()).await;
    cluster.proxy(1).end_fault();
    until_endpoints(&client, cluster.endpoints()).await;
}

#[tokio::test]
async fn given_addresses_where_another_cluster_answers_do_not_outvote_members_that_are_down() {
    let (cluster, other) = (Cluster::start(2).await, Server::plain().await);
    let (backend, log) = (watch::Sender::new(cluster.server(0).address()), Log::capture("gocore_etcd_core=warn"));
    let mut balancers = Vec::new();
    for _ in 0..3 {
        let backend = backend.subscribe();
        balancers.push(balance(([127, 0, 0, 1], 0).into(), move || *backend.borrow()).await);
    }
    let client = client_that_has_left(balancers.iter().map(|(address, _)| *address), &cluster).await;
    let lock = client.lock("k", Duration::from_secs(300)).await.expect("lock");
    backend.send_replace(other.address());
    (0..2).for_each(|member| cluster.proxy(member).reset_and_refuse_connections());
    // Six answers of each endpoint would replace the cluster.
    let asked = async || (other.metrics().await.requests_of("Status") >= 3 * 7).then_some(());
    eventually(2 * WAIT_TIMEOUT, "each address was asked seven times", asked).await;
    until_endpoints(&client, cluster.endpoints()).await;
    assert_eq!(log.lines(&["given address is not used", "another cluster answers"]).len(), 3);

    backend.send_replace(cluster.server(0).address());
    eventually(WAIT_TIMEOUT, "a read succeeds", async || client.kv().get("/k").await.ok()).await;
    lock.unlock().await.expect("it is still held");
    assert_eq!(other.metrics().await.requests_of("Range"), 0);
}
