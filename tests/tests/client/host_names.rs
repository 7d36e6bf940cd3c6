//! A host name stands for all its addresses. Each test runs again in a process that has its own /etc/hosts, and
//! asks no name server.

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use gocore_etcd_core::{Client, ClientConfig, Range, TlsConfig};
use gocore_etcd_tests::balancer::round_robin;
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::needs::{Need, OWN_MOUNTS};
use gocore_etcd_tests::{Cluster, Log, Pki, Proxy, Server, ServerOptions, eventually};
use tempfile::NamedTempFile;
use tokio::task::JoinSet;

use crate::balancers::{Holder, assert_unharmed};
use crate::fixtures::{WAIT_TIMEOUT, connect_with};

/// In the process with its own /etc/hosts: the file that is mounted there.
const HOSTS: &str = "GOCORE_ETCD_HOSTS";

/// Whether this process has its own /etc/hosts. If not, runs the current test in one that has, and the caller must
/// return.
fn has_own_hosts() -> bool {
    if env::var_os(HOSTS).is_some() {
        return true;
    }
    let (hosts, test) = (NamedTempFile::new().expect("a file"), thread::current().name().expect("a test").to_owned());
    let sources = NamedTempFile::new().expect("a file");
    fs::write(&sources, "hosts: files\n").expect("the file can be written");
    let in_mount_namespace = || {
        let script = r#"mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && shift && exec "$@""#;
        let mut command = Command::new("unshare");
        command.args(["-rm", "sh", "-c", script]).args([hosts.path(), sources.path()]);
        command.env(HOSTS, hosts.path()).env("RESOLV_MULTI", "on");
        command
    };
    if Need::Namespaces(OWN_MOUNTS).skips_test() {
        return false;
    }
    let output = in_mount_namespace()
        .arg(env::current_exe().expect("this program"))
        .args(["--include-ignored", "--exact", &test])
        .output();
    let output = output.expect("unshare runs");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
    false
}

/// Gives `localhost` the addresses `127.0.0.n`.
fn resolve_to(numbers: &[u8]) {
    let lines: String = numbers.iter().map(|n| format!("127.0.0.{n} localhost\n")).collect();
    fs::write(env::var_os(HOSTS).expect("its own /etc/hosts"), lines).expect("the file can be written");
}

/// Forwards `127.0.0.11`, `127.0.0.12`, … to the members, all on the same port. Returns an endpoint with the host name
/// and that port.
async fn forward_to_members(members: &[SocketAddr]) -> (String, Vec<JoinSet<()>>) {
    let (mut port, mut running) = (0, Vec::new());
    for (n, member) in (11..).zip(members) {
        let (address, listener) = round_robin(([127, 0, 0, n], port).into(), vec![*member]).await;
        port = address.port();
        running.push(listener);
    }
    (format!("localhost:{port}"), running)
}

/// Reads until the addresses of the client have these states.
async fn until_states(client: &Client, expected: &[(&str, &str)]) {
    let has_them = async || {
        client.kv().get("/k").await.expect("get");
        let endpoints = client.status().endpoints;
        let mut states: Vec<_> = endpoints.iter().map(|it| (it.ip.as_deref().unwrap_or_default(), it.state)).collect();
        states.sort_unstable();
        (states == expected).then_some(())
    };
    eventually(WAIT_TIMEOUT, &format!("{expected:?}"), has_them).await;
}

#[tokio::test]
async fn each_address_has_its_own_health_and_the_name_is_looked_up_again_after_failures() {
    if !has_own_hosts() {
        return;
    }
    // The certificate is valid for the name, and for none of its addresses.
    let pki = Pki::new();
    let server = Server::start(ServerOptions::new().tls(&pki)).await;
    let members = [(); 3].map(|()| Proxy::start(server.address()));
    let (name, _listeners) = forward_to_members(&members.each_ref().map(Proxy::address)).await;
    resolve_to(&[11, 12]);
    let client = connect_with(ClientConfig::new([name]).tls(TlsConfig::new().ca(pki.ca.cert.as_bytes()))).await;
    until_states(&client, &[("127.0.0.11", "healthy"), ("127.0.0.12", "healthy")]).await;
    members[0].hold_responses();
    until_states(&client, &[("127.0.0.11", "down"), ("127.0.0.12", "healthy")]).await;
    resolve_to(&[12, 13]);
    until_states(&client, &[("127.0.0.12", "healthy"), ("127.0.0.13", "healthy")]).await;
    // The only address changes, while a read waits.
    resolve_to(&[11]);
    members[0].end_fault();
    members[1..].iter().for_each(Proxy::reset_and_refuse_connections);
    until_states(&client, &[("127.0.0.11", "healthy")]).await;
}

/// Ends the connections to `127.0.0.11`, and lets `stranger` answer there.
async fn take_over_first_address(name: &str, listeners: &mut [JoinSet<()>], stranger: &Server) {
    listeners[0].shutdown().await;
    let port = name.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port");
    listeners[0] = round_robin(([127, 0, 0, 11], port).into(), vec![stranger.address()]).await.1;
}

async fn owner(client: &Client) -> Option<Vec<u8>> {
    Some(client.kv().with_timeout(Duration::from_secs(1)).get("/owner").await.ok()??.value)
}

#[tokio::test]
async fn another_cluster_at_an_address_that_the_name_has_lost_is_not_adopted() {
    if !has_own_hosts() {
        return;
    }
    let (ours, stranger) = (Server::plain().await, Server::plain().await);
    client_of(&ours).await.kv().put("/owner", "ours").await.expect("put");
    client_of(&stranger).await.kv().put("/owner", "stranger").await.expect("put");
    let (name, mut listeners) = forward_to_members(&[ours.address(); 2]).await;
    resolve_to(&[11]);
    let client = connect_with(ClientConfig::new([&name])).await;

    // A stopped container has no name.
    resolve_to(&[]);
    take_over_first_address(&name, &mut listeners, &stranger).await;
    // Six reports within more than a second replace a cluster.
    for _ in 0..4 {
        assert_eq!(owner(&client).await, None);
    }
    resolve_to(&[12]);
    assert_eq!(eventually(WAIT_TIMEOUT, "it follows the name", async || owner(&client).await).await, b"ours");
}

#[tokio::test]
async fn a_client_and_its_views_return_from_a_stranger_with_the_same_cluster_id() {
    if !has_own_hosts() {
        return;
    }
    let (mut ours, mut stranger) = (Server::plain().await, Server::plain().await);
    stranger.restore(ours.back_up());
    tokio::join!(ours.restart(), stranger.restart());
    // The stranger has no key that a view could remember, and neither store is behind the other.
    let (at_ours, at_stranger) = (client_of(&ours).await, client_of(&stranger).await);
    at_ours.kv().put("/w/ours", "").await.expect("put");
    at_ours.kv().put("/owner", "ours").await.expect("put");
    at_stranger.kv().put("/other", "").await.expect("put");
    at_stranger.kv().put("/owner", "stranger").await.expect("put");
    let (name, mut listeners) = forward_to_members(&[ours.address(); 2]).await;
    resolve_to(&[11]);
    let client = connect_with(ClientConfig::new([&name])).await;

    take_over_first_address(&name, &mut listeners, &stranger).await;
    assert_eq!(eventually(WAIT_TIMEOUT, "it reconnects", async || owner(&client).await).await, b"stranger");
    let view = client.kv().view(Range::prefix("/w/")).expect("view");
    eventually(WAIT_TIMEOUT, "it watches", async || (stranger.metrics().await.watchers() == 1).then_some(())).await;
    resolve_to(&[12]);
    eventually(6 * WAIT_TIMEOUT, "the view shows our etcd", async || view.get("/w/ours").ok().flatten()).await;
    until_states(&client, &[("127.0.0.12", "healthy")]).await;
}

#[tokio::test]
async fn a_new_cluster_at_an_address_that_the_name_still_has_is_adopted() {
    if !has_own_hosts() {
        return;
    }
    let (old, new) = (Server::plain().await, Server::plain().await);
    client_of(&new).await.kv().put("/owner", "new").await.expect("put");
    let (name, mut listeners) = forward_to_members(&[old.address()]).await;
    resolve_to(&[11]);
    let client = connect_with(ClientConfig::new([&name])).await;
    take_over_first_address(&name, &mut listeners, &new).await;
    assert_eq!(eventually(3 * WAIT_TIMEOUT, "it switches", async || owner(&client).await).await, b"new");
}

#[tokio::test]
async fn an_outage_names_a_failing_lookup_until_the_name_is_known_again() {
    if !has_own_hosts() {
        return;
    }
    const LOOKUP: &str = "the lookup of the host name (DNS) fails";
    let server = Server::plain().await;
    let member = Proxy::start(server.address());
    resolve_to(&[1]);
    let client = connect_with(ClientConfig::new([format!("localhost:{}", member.address().port())])).await;
    let kv = client.kv().with_timeout(Duration::from_millis(200));
    let until_lookup_is_named = async |expected: bool| {
        let is_as_expected = async || {
            let error = kv.get("/k").await.expect_err("nothing listens").to_string();
            let failure = client.status().endpoints[0].failure.clone()?;
            let says_so = |text: &String| text.contains("Connection refused") && text.contains(LOOKUP) == expected;
            [error, failure].iter().all(says_so).then_some(())
        };
        eventually(WAIT_TIMEOUT, &format!("the lookup is named: {expected}"), is_as_expected).await;
    };
    resolve_to(&[]);
    member.reset_and_refuse_connections();
    until_lookup_is_named(true).await;
    resolve_to(&[1]);
    until_lookup_is_named(false).await;
}

#[tokio::test]
async fn an_unknown_name_is_looked_up_less_often_until_the_client_needs_it() {
    if !has_own_hosts() {
        return;
    }
    let server = Server::plain().await;
    let members = [(); 2].map(|()| Proxy::start(server.address()));
    let log = Log::capture("gocore_etcd_core=debug");
    let lookups = || log.lines(&["the name cannot be looked up"]).len();
    let pending = format!("localhost:{}", server.address().port());
    let client = connect_with(ClientConfig::new(members.iter().map(Proxy::endpoint).chain([pending]))).await;
    eventually(6 * WAIT_TIMEOUT, "there is no lookup for 5 s", async || {
        let before = lookups();
        tokio::time::sleep(Duration::from_secs(5)).await;
        (before > 0 && lookups() == before).then_some(())
    })
    .await;

    // With growing pauses, ten more lookups would take minutes.
    let before = lookups();
    members[0].reset_and_refuse_connections();
    eventually(3 * WAIT_TIMEOUT, "the lookups are frequent again", async || {
        client.kv().get("/k").await.expect("get");
        (lookups() >= before + 10).then_some(())
    })
    .await;
    resolve_to(&[1]);
    members[1].reset_and_refuse_connections();
    client.kv().get("/k").await.expect("the name is used");
}

#[tokio::test]
async fn a_client_starts_although_the_first_address_is_a_learner() {
    if !has_own_hosts() {
        return;
    }
    let voter = Server::plain().await;
    let learner = voter.add_learner().await;
    let (name, _listeners) = forward_to_members(&[&learner, &voter, &learner].map(Server::address)).await;
    resolve_to(&[11, 12, 13]);
    let client = connect_with(ClientConfig::new([name])).await;
    until_states(&client, &[("127.0.0.11", "down"), ("127.0.0.12", "healthy"), ("127.0.0.13", "down")]).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn locks_and_registrations_survive_one_bad_member_behind_a_shared_host_name() {
    if !has_own_hosts() {
        return;
    }
    let mut cluster = Cluster::start(3).await;
    let (name, _listeners) = forward_to_members(&cluster.addresses()).await;
    resolve_to(&[11, 12, 13]);
    // Each holder is a client with a lock, a registered instance and a watch.
    let mut holders = Vec::new();
    for number in 0..12 {
        holders.push(Holder::start(number.to_string(), ClientConfig::new([&name])).await);
    }
    let (leader, bad) = (cluster.leader().await, cluster.follower().await);
    cluster.freeze(bad);
    assert_unharmed(&mut holders, cluster.server(leader), "frozen").await;
    cluster.restart_as_own_cluster(bad).await;
    assert_unharmed(&mut holders, cluster.server(leader), "back as its own cluster").await;
    for holder in holders.iter().cycle().take(60) {
        holder.client.kv().put("/k", "").await.expect("put");
    }
    assert_eq!(cluster.server(bad).metrics().await.requests_of("Put"), 0);
}
