//! Deadlines, and the errors of writes that get no response.

use std::time::{Duration, Instant};

use gocore_etcd_core::{Client, Cmp, Compare, Error, ErrorKind, Op, Range, Result, Txn};
use gocore_etcd_tests::fixtures::client;
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of, key_names, server_and_client};

const TIMEOUT: Duration = Duration::from_secs(1);
/// How much later than its deadline a call may end on a busy machine.
const SLACK: Duration = Duration::from_secs(2);

/// Checks that a call ended at its deadline, and whether its error says that it may have been applied.
fn assert_timed_out(what: &str, error: &Error, maybe_applied: bool) {
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded, "{what}: {error}");
    assert_eq!((error.maybe_applied(), error.is_retryable()), (maybe_applied, true), "{what}: {error}");
}

#[tokio::test]
async fn while_the_server_is_frozen_calls_end_at_their_deadline_and_writes_may_have_been_applied() {
    let (server, client) = server_and_client().await;
    let (kv, leases) = (client.kv().with_timeout(TIMEOUT), client.leases().with_timeout(TIMEOUT));
    kv.put("/k", "before").await.expect("put");
    // The delete of `/k` may be applied after the thaw, before the last read.
    kv.put("/unchanged", "").await.expect("put");
    let lease = leases.grant(Duration::from_secs(60)).await.expect("grant");
    server.freeze();
    let start_time = Instant::now();
    let reading = Txn::new().then(Op::get("/k"));
    let writing = Txn::new().then(Op::put("/k", "during"));
    let calls = async {
        let (get, list, read, put, delete, write, ttl, revoke) = tokio::join!(
            kv.get("/k"),
            kv.list(Range::prefix("/")),
            kv.commit(reading),
            kv.put("/k", "during"),
            kv.delete("/k"),
            kv.commit(writing),
            leases.time_to_live(lease, false),
            leases.revoke(lease),
        );
        let took = start_time.elapsed();
        assert_timed_out("get", &get.expect_err("frozen"), false);
        assert_timed_out("list", &list.expect_err("frozen"), false);
        assert_timed_out("txn that reads", &read.expect_err("frozen"), false);
        assert_timed_out("put", &put.expect_err("frozen"), true);
        assert_timed_out("delete", &delete.expect_err("frozen"), true);
        assert_timed_out("txn that writes", &write.expect_err("frozen"), true);
        assert_timed_out("time to live", &ttl.expect_err("frozen"), false);
        assert_timed_out("revoke", &revoke.expect_err("frozen"), true);
        assert!(took >= TIMEOUT && took < TIMEOUT + SLACK, "{took:?}");
        server.thaw();
    };
    let kv_with_default_timeout = client.kv();
    let ((), waited) = tokio::join!(calls, kv_with_default_timeout.get("/unchanged"));
    assert!(waited.expect("a read that can wait is answered afterwards").is_some());
    client.kv().put("/k", "after").await.expect("the same client continues");
}

#[tokio::test]
async fn a_write_that_was_never_sent_is_sent_as_soon_as_etcd_is_available() {
    let mut server = Server::plain().await;
    let client = client_of(&server).await;
    server.kill();
    // The first put may still use the old connection. The second one cannot connect, so nothing of it is sent.
    let error = client.kv().with_timeout(TIMEOUT).put("/k", "lost").await.expect_err("etcd is unavailable");
    assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
    let unsent = client.kv().with_timeout(TIMEOUT).put("/k", "lost").await.expect_err("etcd is unavailable");
    assert!(!unsent.maybe_applied() && unsent.is_retryable(), "{unsent}");
    let patient_kv = client.kv().with_timeout(WAIT_TIMEOUT);
    let (put, ()) = tokio::join!(patient_kv.put("/k", "waited"), server.restart());
    put.expect("it waited for the server");
    assert_eq!(client.kv().get("/k").await.expect("get").expect("there").version, 1, "once");
}

/// Runs a call, and breaks its connection when etcd has answered but the response has not arrived.
async fn with_lost_response<T>(
    (server, proxy, client): (&Server, &Proxy, &Client),
    method: &str,
    call: impl Future<Output = Result<T>>,
) -> Result<T> {
    // A new connection carries no request before its handshake is answered, so it must exist before responses are held.
    client.kv().get("/connected").await.expect("get");
    let answers = async || server.metrics().await.messages_sent_on(method);
    let before = answers().await;
    proxy.hold_responses();
    let breaking = async {
        eventually(WAIT_TIMEOUT, "etcd has answered", async || (answers().await > before).then_some(())).await;
        proxy.drop_connections();
        proxy.end_fault();
    };
    timeout(2 * WAIT_TIMEOUT, async { tokio::join!(call, breaking).0 }).await.expect("it ends")
}

#[tokio::test]
async fn a_write_whose_response_was_lost_is_never_sent_again() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    let (route, kv) = ((&server, &proxy, &client), client.kv());
    kv.put("/deleted", "v").await.expect("put");
    // Writes only because its condition does not hold.
    let txn = Txn::new().when(Compare::version("/none", Cmp::Greater, 0)).then(Op::get("/put"));
    let txn = txn.otherwise(Op::put("/txn", "v"));
    let results = [
        with_lost_response(route, "Put", kv.put("/put", "v")).await.map(drop),
        with_lost_response(route, "Put", kv.put_with_prev("/prev", "v", 0)).await.map(drop),
        with_lost_response(route, "Txn", kv.commit(txn)).await.map(drop),
        with_lost_response(route, "DeleteRange", kv.delete("/deleted")).await.map(drop),
        with_lost_response(route, "Txn", kv.commit(Txn::new().then(Op::put_with_prev("/op", "v", 0)))).await.map(drop),
        with_lost_response(route, "Txn", kv.commit(Txn::new().then(Op::delete_with_prev("/none")))).await.map(drop),
    ];
    for result in results {
        let error = result.expect_err("its answer is lost, and it is not sent again");
        assert!(error.maybe_applied() && error.is_retryable(), "{error}");
        assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
    }
    let written = client_of(&server).await.kv().list(Range::prefix("/")).await.expect("list");
    assert_eq!(key_names(&written), ["/op", "/prev", "/put", "/txn"]);
    assert!(written.kvs.iter().all(|kv| kv.version == 1), "written once: {written:?}");
}

#[tokio::test]
async fn a_grant_with_a_chosen_id_whose_response_was_lost_is_neither_sent_again_nor_revoked() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    let (route, leases) = ((&server, &proxy, &client), client.leases());
    let granted = with_lost_response(route, "LeaseGrant", leases.grant_with_id(7, 10 * WAIT_TIMEOUT)).await;
    let error = granted.expect_err("its answer is lost");
    assert!(error.maybe_applied() && error.kind() != ErrorKind::AlreadyExists, "{error}");
    // Closing waits for revocations in the background.
    client.close().await.expect("close");
    assert_eq!(server.metrics().await.requests_of("LeaseGrant"), 1);
    assert_eq!(client_of(&server).await.leases().list().await.expect("list"), [7]);
}

/// These requests are idempotent, so it is safe to send them again.
#[tokio::test]
async fn a_read_a_renewal_and_a_revocation_whose_responses_were_lost_are_sent_again() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    let (route, leases) = ((&server, &proxy, &client), client.leases());
    let lease = leases.grant(Duration::from_secs(60)).await.expect("grant");
    client.kv().put("/k", "v").await.expect("put");
    let got = with_lost_response(route, "Range", client.kv().get("/k")).await.expect("get");
    assert_eq!(got.expect("there").value, b"v");
    with_lost_response(route, "LeaseKeepAlive", Box::pin(leases.renew(lease))).await.expect("renew");
    with_lost_response(route, "LeaseRevoke", leases.revoke(lease)).await.expect("revoke");
    assert_eq!(leases.time_to_live(lease, false).await.expect("read"), None);
}
