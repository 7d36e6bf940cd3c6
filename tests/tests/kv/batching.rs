//! Gets that are started at the same time share a request, but neither deadlines nor errors (see also `faults.rs`).

use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use gocore_etcd_core::{Client, Error, ErrorKind, KeyValue, Kv};
use gocore_etcd_tests::fixtures::client;
use gocore_etcd_tests::fixtures::without_timers;
use gocore_etcd_tests::{Etcd, Proxy, Server, ServerOptions, eventually, skip_or_fail_in_ci};
use tokio::task::JoinSet;

use crate::fixtures::{client_of, server_and_client};

/// The maximum number of gets in one request. The first get is sent alone.
const MAX_GETS: usize = 32;
const TIMEOUT: Duration = Duration::from_secs(1);

type GetResult = Result<Option<KeyValue>, Error>;

/// Starts `count` gets at the same time. The first key does not exist.
fn start_gets(kv: &Kv, count: usize) -> JoinSet<(usize, GetResult)> {
    let get = |number| {
        let kv = kv.clone();
        async move { (number, kv.get(format!("/k{number}")).await) }
    };
    (0..count).map(get).collect()
}

async fn put_numbered_keys(client: &Client, count: usize) {
    for number in 1..count {
        client.kv().put(format!("/k{number}"), number.to_string()).await.expect("put");
    }
}

/// Checks that each get has its own response.
async fn assert_all_succeed(gets: JoinSet<(usize, GetResult)>) {
    for (number, got) in gets.join_all().await {
        let value = got.unwrap_or_else(|error| panic!("{number}: {error}")).map(|kv| kv.value);
        assert_eq!(value, (number > 0).then(|| number.to_string().into_bytes()));
    }
}

/// Whether the library combines gets for this server. If not, the test is reported as skipped.
fn combines_gets(server: &Server) -> bool {
    let may_panic = server.etcd().version.panics_at_cancelled_read_txn();
    if may_panic {
        skip_or_fail_in_ci("combined gets", "this etcd can panic at them");
    }
    !may_panic
}

#[tokio::test]
async fn no_gets_are_combined_for_a_server_that_panics_when_they_are_cancelled() {
    let etcd = match Etcd::old() {
        Ok(etcd) => etcd,
        Err(why) => return skip_or_fail_in_ci("gets on an early etcd 3.5", &why),
    };
    assert!(etcd.version.panics_at_cancelled_read_txn(), "{}", etcd.version);
    let server = Server::start(ServerOptions::new().etcd(etcd)).await;
    let client = client_of(&server).await;
    put_numbered_keys(&client, MAX_GETS).await;
    assert_all_succeed(start_gets(&client.kv(), MAX_GETS)).await;
    assert_eq!(server.metrics().await.requests_of("Txn"), 0);
}

#[tokio::test]
async fn concurrent_gets_share_a_request_and_each_has_its_own_result() {
    const GET_COUNT: usize = 1 + 2 * MAX_GETS + 3;
    let (server, client) = server_and_client().await;
    if !combines_gets(&server) {
        return;
    }
    put_numbered_keys(&client, GET_COUNT).await;
    let before = server.metrics().await;
    without_timers(assert_all_succeed(start_gets(&client.kv(), GET_COUNT))).await;
    let delta = &server.metrics().await - &before;
    // tests/cost checks the exact numbers.
    assert!(delta.requests_of("Range") < 10 && delta.requests_of("Txn") >= 3, "{:?}", delta.requests());
}

/// The clock stands still while the gets begin, so the test does not depend on the machine's speed.
#[tokio::test]
async fn gets_that_begin_one_by_one_share_a_request_which_does_not_wait_for_earlier_responses() {
    const GET_COUNT: usize = 24;
    let (server, direct) = server_and_client().await;
    put_numbered_keys(&direct, GET_COUNT).await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    if !combines_gets(&server) {
        return;
    }
    let kv = client.kv().with_timeout(Duration::from_secs(60));
    kv.get("/k0").await.expect("get");
    let before = server.metrics().await;
    proxy.hold_responses();
    tokio::time::pause();
    let mut gets = JoinSet::new();
    for number in 0..GET_COUNT {
        let kv = kv.clone();
        gets.spawn(async move { (number, kv.get(format!("/k{number}")).await) });
        for _ in 0..5 {
            tokio::task::yield_now().await;
        }
    }
    tokio::time::resume();
    let combined = async || ((&server.metrics().await - &before).requests_of("Txn") > 0).then_some(());
    eventually(Duration::from_secs(20), "etcd gets a combined request", combined).await;
    proxy.end_fault();
    assert_all_succeed(gets).await;
}

#[tokio::test]
async fn a_server_that_takes_fewer_operations_is_asked_for_fewer() {
    const MAX_TXN_OPS: usize = 4;
    let server = Server::start(ServerOptions::new().flag(format!("--max-txn-ops={MAX_TXN_OPS}"))).await;
    let client = client_of(&server).await;
    if !combines_gets(&server) {
        return;
    }
    put_numbered_keys(&client, 1 + MAX_GETS).await;
    // Requests with 32, 16 and 8 gets are refused.
    for _ in 0..3 {
        assert_all_succeed(start_gets(&client.kv(), 1 + MAX_GETS)).await;
    }
    let before = server.metrics().await;
    without_timers(assert_all_succeed(start_gets(&client.kv(), 1 + MAX_GETS))).await;
    let delta = &server.metrics().await - &before;
    assert!(delta.requests_of("Txn") >= (MAX_GETS / MAX_TXN_OPS) as u64, "{:?}", delta.requests());
    assert!(delta.requests_of("Range") < 10, "nothing was refused: {:?}", delta.requests());
}

#[tokio::test]
async fn a_get_that_times_out_fails_no_other() {
    let (server, client) = server_and_client().await;
    if !combines_gets(&server) {
        return;
    }
    let (short, long) = (client.kv().with_timeout(TIMEOUT / 10), client.kv());
    let mut context = Context::from_waker(Waker::noop());
    let (mut first, mut stale) = (pin!(short.get("/k")), pin!(short.get("/k")));
    assert!(first.as_mut().poll(&mut context).is_pending());
    assert!(stale.as_mut().poll(&mut context).is_pending());
    // The get is not polled until its deadline has passed.
    tokio::time::sleep(TIMEOUT / 5).await;
    let (stale, fresh) = tokio::join!(stale, long.get("/k"));
    assert_eq!(stale.expect_err("too late").kind(), ErrorKind::DeadlineExceeded);
    assert_eq!(fresh.expect("it has time"), None);
}

#[tokio::test]
async fn a_get_that_gives_up_in_an_outage_fails_no_other() {
    let (mut server, client) = server_and_client().await;
    put_numbered_keys(&client, 8).await;
    server.kill();
    let impatient = client.kv().with_timeout(TIMEOUT / 2);
    let mut patient = start_gets(&client.kv().with_timeout(Duration::from_secs(120)), 8);
    let given_up = tokio::spawn(async move { impatient.get("/k1").await });
    assert!(given_up.await.expect("no panic").expect_err("etcd is down").is_retryable());
    assert!(patient.try_join_next().is_none(), "the others still wait");
    server.restart().await;
    assert_all_succeed(patient).await;
}

#[tokio::test]
async fn after_large_values_gets_share_no_requests_for_a_while() {
    let (server, client) = server_and_client().await;
    if !combines_gets(&server) {
        return;
    }
    put_numbered_keys(&client, 1 + MAX_GETS).await;
    for key in ["/large0", "/large1"] {
        client.kv().put(key, vec![b'v'; 600 << 10]).await.expect("put");
    }
    let kv = client.kv();
    let (first, one, other) = tokio::join!(kv.get("/k0"), kv.get("/large0"), kv.get("/large1"));
    assert!(first.expect("get").is_none() && one.expect("get").is_some() && other.expect("get").is_some());
    // Two of these values are too large for one request.
    let before = server.metrics().await;
    without_timers(assert_all_succeed(start_gets(&kv, 1 + MAX_GETS))).await;
    let delta = &server.metrics().await - &before;
    assert!(delta.requests_of("Range") > MAX_GETS as u64, "{:?}", delta.requests());
    // After 1,000 gets, they share requests again.
    for _ in 0..1000 / MAX_GETS {
        assert_all_succeed(start_gets(&kv, 1 + MAX_GETS)).await;
    }
    let before = server.metrics().await;
    without_timers(assert_all_succeed(start_gets(&kv, 1 + MAX_GETS))).await;
    let delta = &server.metrics().await - &before;
    assert!(delta.requests_of("Range") < 10 && delta.requests_of("Txn") >= 1, "{:?}", delta.requests());
}

#[tokio::test]
async fn a_cancelled_get_fails_no_other() {
    let (server, client) = server_and_client().await;
    let kv = client.kv();
    server.freeze();
    let mut context = Context::from_waker(Waker::noop());
    let mut first = pin!(kv.get("/k"));
    assert!(first.as_mut().poll(&mut context).is_pending());
    {
        // This get waits for other gets to join, and would send the common request.
        let abandoned = pin!(kv.get("/k"));
        assert!(abandoned.poll(&mut context).is_pending());
    }
    let mut gets = start_gets(&kv, 8);
    // After this, the gets are in flight in a common request.
    tokio::task::yield_now().await;
    tokio::task::yield_now().await;
    gets.abort_all();
    let others = start_gets(&kv, 8);
    server.thaw();
    for (number, got) in others.join_all().await {
        assert_eq!(got.unwrap_or_else(|error| panic!("{number}: {error}")), None);
    }
    assert_eq!(first.await.expect("the first, too"), None);
}

#[tokio::test]
async fn closing_the_client_ends_all_batched_gets() {
    let (server, client) = server_and_client().await;
    server.freeze();
    let gets = start_gets(&client.kv(), 8);
    tokio::task::yield_now().await;
    let closing = client.close();
    let (gets, closed) = tokio::join!(gets.join_all(), closing);
    closed.expect("there was nothing to release");
    for (number, got) in gets {
        let error = got.expect_err("closed");
        assert_eq!((error.kind(), error.op()), (ErrorKind::Closed, "kv.get"), "{number}: {error}");
    }
    server.thaw();
}

#[tokio::test]
async fn an_invalid_key_is_refused_before_it_joins_a_batch() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let (one, empty, other) = tokio::join!(kv.get("/a"), kv.get(""), kv.get("/b"));
    assert_eq!((one.expect("get"), other.expect("get")), (None, None));
    assert_eq!(empty.expect_err("empty").kind(), ErrorKind::InvalidArgument);
}
