//! Clients with passwords log in rarely and once. `tests/simulation/src/scenarios/fleet.rs` has more occasions.

use std::time::{Duration, Instant};

use futures_util::future::{join_all, select_all};
use futures_util::{StreamExt, stream};
use gocore_etcd_core::{Descriptor, Range, RegistrationState};
use gocore_etcd_tests::{Auth, Cluster, ClusterOptions, Log, Proxy, Server, ServerOptions, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, as_user, client_of_user, connect_with};

fn auth() -> Auth {
    Auth::simple(Duration::from_secs(300))
}

async fn logins(server: &Server) -> u64 {
    server.metrics().await.requests_of("Authenticate")
}

/// How many logins a client may have sent while it has waited this long for an answer: the third follows after 24 s, and
/// then the pauses grow. A stall makes this no stricter. The simulation checks that two suffice at a known speed of etcd.
fn allowed_logins(waited: Duration) -> u64 {
    2 + waited.as_secs() / 24
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_fleet_with_passwords_outlasts_a_restart_of_etcd_under_overload() {
    /// Longer than a request's timeout. The TTL leaves room for a machine that gets busier.
    const ALL_LOGINS: Duration = Duration::from_secs(10);
    const TTL: Duration = Duration::from_secs(90);
    /// Their connections fit into 1,024 descriptors.
    const MAX_PROGRAMS: usize = 100;
    let mut server = Server::start(ServerOptions::new().auth(auth()).flag("--bcrypt-cost=12")).await;
    let (config, started) = (as_user([server.endpoint()], &auth()).dial_timeout(TTL), Instant::now());
    let program = async |number: usize| {
        let (client, name) = (connect_with(config.clone()).await, number.to_string());
        let instance = client.register(Descriptor::new("api", &name, "a:1"), TTL).await.expect("register");
        let view = client.kv().view(Range::prefix("/go-core/flags/")).expect("view");
        (instance.lease_id(), instance, client.lock(&name, TTL).await.expect("lock"), view, client)
    };
    let numbers = (0..MAX_PROGRAMS).take_while(|_| started.elapsed() < ALL_LOGINS);
    let programs: Vec<_> = stream::iter(numbers).map(program).buffer_unordered(4).collect().await;

    let killed_at = Instant::now();
    server.restart().await;
    let log_in_all = join_all(programs.iter().map(async |(.., view, client)| {
        client.kv().with_timeout(TTL).get("/go-core/k").await.expect("it has logged in");
        until_current(view).await;
    }));
    let counted_logins = async || {
        let (logins, waited) = (logins(&server).await, killed_at.elapsed());
        let count = programs.len() as u64;
        assert!(logins <= count * allowed_logins(waited), "{logins} logins of {count} programs in {waited:?}");
        logins
    };
    let mut log_in_all = Box::pin(log_in_all);
    while timeout(Duration::from_secs(1), &mut log_in_all).await.is_err() {
        counted_logins().await;
    }
    let at_recovery = counted_logins().await;

    let any_loss = select_all(programs.iter().map(|(_, _, lock, ..)| Box::pin(lock.lost())));
    assert!(timeout(TTL, any_loss).await.is_err(), "a lock was lost");
    for (lease, instance, ..) in &programs {
        assert_eq!((instance.lease_id(), instance.state()), (*lease, RegistrationState::Registered));
    }
    assert_eq!(logins(&server).await, at_recovery, "a client with a token has logged in again");
}

async fn until_current(view: &gocore_etcd_core::KvView) {
    eventually(WAIT_TIMEOUT, "the view is current", async || view.age().is_zero().then_some(())).await;
}

#[tokio::test]
async fn a_login_that_is_answered_after_all_timeouts_is_sent_once() {
    let server = Server::start(ServerOptions::new().auth(auth()).flag("--bcrypt-cost=11")).await;
    let (link, before) = (Proxy::start(server.address()), logins(&server).await);
    // The delay leaves the time to hold back the response.
    link.delay(Duration::from_millis(700));
    let second = Duration::from_secs(1);
    let config = as_user([link.endpoint()], &auth()).request_timeout(second).keep_alive(5 * second, second);
    let client = connect_with(config.lazy(true)).await;
    let has_arrived = async || (logins(&server).await > before).then_some(());
    eventually(3 * WAIT_TIMEOUT, "the login arrives", has_arrived).await;
    link.hold_responses();
    client.kv().with_timeout(10 * second).get("/go-core/k").await.expect_err("no response passes");
    link.end_fault();
    client.kv().with_timeout(WAIT_TIMEOUT).get("/go-core/k").await.expect("get");
    assert_eq!(logins(&server).await - before, 1);
}

#[tokio::test]
async fn a_jwt_that_is_in_use_is_replaced_before_etcd_refuses_it() {
    let server = Server::start(ServerOptions::new().auth(Auth::jwt(Duration::from_secs(20)))).await;
    let client = client_of_user(&server).await;
    // No renewal is due during the test, so nothing can be refused.
    let (_lease, before) = (client.lease(Duration::from_secs(600)).await.expect("lease"), logins(&server).await);
    eventually(4 * WAIT_TIMEOUT, "it logs in", async || (logins(&server).await > before).then_some(())).await;
}

#[tokio::test]
async fn a_restarted_member_costs_no_login_while_another_renews_the_leases() {
    let mut cluster = Cluster::start_with(ClusterOptions::new(3).server(ServerOptions::new().auth(auth()))).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    cluster.proxy(follower).refuse();
    let client =
        connect_with(as_user([leader, follower].map(|member| cluster.proxy(member).endpoint()), &auth())).await;
    let _lock = client.lock("job", Duration::from_secs(15)).await.expect("lock");
    let is_renewed =
        async || (cluster.server(leader).metrics().await.messages_sent_on("LeaseKeepAlive") > 0).then_some(());
    eventually(2 * WAIT_TIMEOUT, "the lease is renewed", is_renewed).await;
    cluster.restart(follower).await;
    cluster.proxy(follower).end_fault();

    let log = Log::capture("gocore_etcd_core::transport::token=debug");
    let was_asked = async || {
        client.kv().put("/go-core/k", "").await.expect("put");
        (cluster.server(follower).metrics().await.requests_of("Put") > 0).then_some(())
    };
    eventually(3 * WAIT_TIMEOUT, "the restarted member gets a request", was_asked).await;
    assert_eq!(log.lines(&["token renewed"]), [""; 0]);
}
