//! Closing a client is idempotent and fast, and ends all its calls, tasks and connections.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use futures_util::TryFutureExt;
use gocore_etcd_core::config::{Document, HistoryOptions};
use gocore_etcd_core::{Client, ClientConfig, Descriptor, Error, ErrorKind, Op, Range, RegisterOptions, Txn};
use gocore_etcd_tests::fixtures::{is_pending_for_a_while, keys, without_timers};
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of, connect_with};

const TTL: Duration = Duration::from_secs(30);

fn assert_closed(error: Error) {
    assert_eq!(error.kind(), ErrorKind::Closed, "{error}");
    assert!(!error.is_retryable(), "{error}");
}

async fn every_call_is_closed(client: &Client) {
    let kv = client.kv();
    assert_closed(kv.get("/k").await.expect_err("get"));
    assert_closed(kv.list(Range::prefix("/")).await.expect_err("list"));
    assert_closed(kv.put("/k", "v").await.expect_err("put"));
    assert_closed(kv.delete("/k").await.expect_err("delete"));
    assert_closed(kv.commit(Txn::new().then(Op::put("/k", "v"))).await.expect_err("commit"));
    assert_closed(client.lock("k", TTL).await.expect_err("lock"));
    assert_closed(client.try_lock("k", TTL).await.expect_err("try_lock"));
    assert_closed(client.campaign("k", "me", TTL).await.expect_err("campaign"));
    assert_closed(client.candidacy("k", "me", TTL).expect_err("candidacy"));
    let work = async |_| ControlFlow::<()>::Continue(());
    assert_closed(client.run_as_leader("k", "me", TTL, work).await.expect_err("run_as_leader"));
    assert_closed(client.leader("k").await.expect_err("leader"));
    assert_closed(client.observe("k").expect_err("observe"));
    assert_closed(kv.watch("/k").expect_err("watch"));
    assert_closed(client.lease(TTL).await.expect_err("lease"));
    assert_closed(client.register(Descriptor::new("a", "1", "h:1"), TTL).await.expect_err("register"));
    assert_closed(client.discover("a").await.expect_err("discover"));
    assert_closed(client.services().await.expect_err("services"));
    assert_closed(client.watch_service("a").expect_err("watch_service"));
    assert_closed(client.service_view("a").expect_err("service_view"));
}

#[tokio::test]
async fn close_is_idempotent_for_every_clone_and_every_call_afterwards_is_closed() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let clone = client.clone();
    let kv = client.kv();
    let (first, second) = tokio::join!(client.close(), clone.close());
    first.expect("close");
    second.expect("close by a clone at the same time");
    client.close().await.expect("close again");
    every_call_is_closed(&client).await;
    every_call_is_closed(&clone).await;
    assert_closed(kv.get("/k").await.expect_err("a handle from before"));
    let before = server.metrics().await;
    every_call_is_closed(&client).await;
    assert_eq!(server.metrics().await.requests(), before.requests(), "nothing is sent any more");
}

#[tokio::test]
async fn calls_that_etcd_does_not_answer_fail_with_closed_and_report_whether_they_may_have_been_applied() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let kv = client.kv();
    kv.put("/k", "before").await.expect("put");
    server.freeze();
    let start_time = Instant::now();
    // Polled in this order, so that both calls are in flight when the client is closed.
    let (get, put, closed) = tokio::join!(biased; kv.get("/k"), kv.put("/k", "during"), client.close());
    closed.expect("there was nothing to release");
    assert!(start_time.elapsed() < Duration::from_secs(5), "they wait for no deadline: {:?}", start_time.elapsed());
    let (get, put) = (get.expect_err("closed"), put.expect_err("closed"));
    assert_eq!((get.kind(), get.maybe_applied()), (ErrorKind::Closed, false), "{get}");
    assert_eq!((put.kind(), put.maybe_applied()), (ErrorKind::Closed, true), "{put}");
    server.thaw();
}

#[tokio::test]
async fn the_writes_that_have_begun_are_stored_before_anything_is_released() {
    let server = Server::plain().await;
    let (proxy, other) = (Proxy::start(server.address()), client_of(&server).await);
    let ours = client([proxy.endpoint()]).await;
    let (kv, lock, lease) =
        (ours.kv(), ours.lock("k", TTL).await.expect("lock"), ours.lease(TTL).await.expect("lease"));
    let [saved, restored] = ["saved", "restored"].map(|name| ours.config_source(name).expect("a source"));
    let (document, restored) = (
        Document::from_yaml("port: 1").expect("YAML"),
        restored.with_history(HistoryOptions::default()).expect("valid"),
    );
    restored.save(&document).await.expect("save");
    restored.save(&Document::from_yaml("port: 2").expect("YAML")).await.expect("save");
    kv.put("/deleted", "").await.expect("put");
    // A rollback takes several round trips, so that it still runs when the other writes have ended.
    proxy.delay(Duration::from_millis(20));
    let writes = async {
        tokio::try_join!(
            kv.put("/put", "").map_ok(drop),
            kv.put_under("/leased", "", lease.id()).map_ok(drop),
            kv.delete("/deleted").map_ok(drop),
            kv.commit(Txn::new().then(Op::put("/txn", ""))).map_ok(drop),
            lock.put("/guarded", "").map_ok(drop),
            saved.save(&document).map_ok(drop),
            restored.rollback(None).map_ok(drop),
        )
    };
    let (written, refused, closed) =
        tokio::join!(biased; Box::pin(writes), kv.put_under("/refused", "", 12345), ours.close());
    written.expect("all have begun");
    closed.expect("close");
    assert_eq!(refused.expect_err("no such lease").kind(), ErrorKind::NotFound, "etcd's answer is passed on");
    for (key, exists) in [("/put", true), ("/txn", true), ("/guarded", true), ("/deleted", false), ("/leased", false)] {
        assert_eq!(other.kv().get(key).await.expect("get").is_some(), exists, "{key}");
    }
    for name in ["saved", "restored"] {
        let stored = other.config_source(name).expect("a source").load().await.expect("load");
        assert_eq!(stored.nested(), document.nested(), "{name}");
    }
    assert!(other.try_lock("k", TTL).await.expect("try_lock").is_some());
}

#[tokio::test]
async fn a_write_that_still_waits_for_its_login_does_not_fail_closing() {
    let server = Server::plain().await;
    let (proxy, log) = (Proxy::start(server.address()), Log::capture("warn"));
    proxy.refuse();
    let config = ClientConfig::new([proxy.endpoint()]).user("ann", "hush").lazy(true);
    let client = Client::connect(config).await.expect("connect");
    let kv = client.kv();
    let (put, closed) = tokio::join!(biased; kv.put("/k", "v"), client.close());
    closed.expect("there was nothing to release");
    assert_closed(put.expect_err("etcd cannot be reached"));
    assert_eq!(log.lines(&["no longer waits for writes"]).len(), 1);
}

#[tokio::test]
async fn closing_leaves_no_task_behind() {
    const PER_KIND: usize = 20;
    let alive = || Handle::current().metrics().num_alive_tasks();
    let server = Server::plain().await;
    let before = alive();
    let client = client_of(&server).await;
    let (mut locks, mut candidacies, mut watches) = (Vec::new(), Vec::new(), Vec::new());
    for n in 0..PER_KIND {
        // Each lock has its own session, because the TTLs differ.
        locks.push(client.lock(&n.to_string(), TTL + Duration::from_secs(n as u64)).await.expect("lock"));
        candidacies.push(client.candidacy("k", &n.to_string(), TTL).expect("candidacy"));
        watches.push(client.kv().watch(n.to_string()).expect("watch"));
        watches[n].next().await.expect("an update");
    }
    let observation = client.observe("k").expect("observe");
    let started = async || (alive() - before > 3 * PER_KIND).then_some(());
    eventually(WAIT_TIMEOUT, "sessions, locks and candidacies have tasks", started).await;
    client.close().await.expect("close");
    // Tasks that have just ended may still be counted.
    let few = async || (alive() - before < PER_KIND / 2).then_some(());
    eventually(Duration::from_millis(100), "the tasks have ended", few).await;
    drop((locks, candidacies, watches, observation, client));
    eventually(WAIT_TIMEOUT, "no task is left", async || (alive() <= before).then_some(())).await;
}

#[tokio::test]
async fn a_client_that_is_closed_or_dropped_closes_its_connections() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let gone = async || (proxy.traffic().open == 0).then_some(());
    let ours = client([proxy.endpoint()]).await;
    drop(ours.lock("k", TTL).await.expect("lock"));
    ours.close().await.expect("close");
    eventually(WAIT_TIMEOUT, "closed, although a handle is left", gone).await;
    drop(ours);

    let ours = client([proxy.endpoint()]).await;
    let lock = ours.lock("k", TTL).await.expect("lock");
    drop(ours);
    assert!(lock.is_held(), "a lock keeps its client alive");
    drop(lock);
    eventually(WAIT_TIMEOUT, "dropped without being closed", gone).await;
    let other = client_of(&server).await;
    let lock = timeout(WAIT_TIMEOUT, other.lock("k", TTL)).await.expect("it was released").expect("lock");
    lock.unlock().await.expect("unlock");
}

#[tokio::test]
async fn close_returns_at_once_while_etcd_is_unavailable_if_there_is_nothing_to_release() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let ours = client([proxy.endpoint()]).await;
    proxy.reset_and_refuse_connections();
    // The read notices that the connection is gone. No later request can be sent, so none can leave a lease.
    ours.kv().with_timeout(Duration::from_millis(300)).get("/k").await.expect_err("etcd is unavailable");
    let instance = Descriptor::new("search", "1", "10.0.0.7:9200");
    let options = RegisterOptions { timeout: Some(Duration::from_millis(300)), ..RegisterOptions::default() };
    let (registered, locked) = tokio::join!(
        ours.register_with(instance, TTL, options),
        timeout(Duration::from_millis(300), ours.lock("k", TTL))
    );
    let error = registered.expect_err("etcd is unavailable");
    assert!(!error.maybe_applied(), "it was never sent: {error}");
    assert!(error.to_string().contains("refused"), "it names the cause: {error}");
    assert!(locked.is_err(), "etcd is unavailable");
    let start_time = Instant::now();
    ours.close().await.expect("there is nothing to release");
    assert!(start_time.elapsed() < Duration::from_secs(2), "{:?}", start_time.elapsed());
}

#[tokio::test]
async fn close_within_keeps_its_timeout_while_etcd_is_unavailable() {
    let server = Server::plain().await;
    let ours = client_of(&server).await;
    let (lock, lease) = (ours.lock("k", TTL).await.expect("lock"), ours.lease(TTL).await.expect("lease"));
    server.freeze();
    let start_time = Instant::now();
    let error = ours.close_within(Duration::from_millis(1500)).await.expect_err("nothing could be released");
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded, "{error}");
    assert!(start_time.elapsed() < Duration::from_secs(4), "{:?}", start_time.elapsed());
    assert!(!lock.is_held());
    let released = timeout(WAIT_TIMEOUT, lease.release()).await.expect("no task retries forever");
    assert_eq!(released.expect_err("it was not revoked").kind(), ErrorKind::DeadlineExceeded);
    server.thaw();
}

#[tokio::test]
async fn a_close_that_gives_up_keeps_its_connections_until_it_has_released_everything() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let ours = client([proxy.endpoint()]).await;
    let _lock = ours.lock("k", 100 * TTL).await.expect("lock");
    proxy.hold_requests();
    ours.close_within(Duration::from_millis(50)).await.expect_err("nothing could be released");
    proxy.end_fault();
    eventually(WAIT_TIMEOUT, "the connections end", async || (proxy.traffic().open == 0).then_some(())).await;
    assert_eq!(keys(&server.client().await, "/").await, [""; 0]);
}

#[tokio::test]
async fn close_neither_waits_for_a_tls_handshake_nor_cuts_it_off() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let endpoint = format!("https://{}", listener.local_addr().expect("its address"));
    without_timers(async {
        let ours = connect_with(ClientConfig::new([endpoint]).lazy(true)).await;
        let (mut connection, _) = listener.accept().await.expect("a connection");
        connection.read_u8().await.expect("the handshake begins");
        ours.close().await.expect("close");
        assert!(is_pending_for_a_while(connection.read_to_end(&mut Vec::new())).await, "etcd would log a warning");
    })
    .await;
}

#[tokio::test]
async fn a_call_that_is_polled_only_after_close_does_not_mark_its_endpoint_as_down() {
    gocore_etcd_tests::needs!(Linux);
    // No connection is established, because the listener's queue is full.
    let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let (address, _listener) = (socket.local_addr().expect("its address"), socket.listen(0).expect("listen"));
    let _queued = std::net::TcpStream::connect(address).expect("the only connection");
    without_timers(async {
        let ours = connect_with(ClientConfig::new([address.to_string()]).lazy(true)).await;
        let kv = ours.kv();
        let mut get = Box::pin(kv.get("/k"));
        assert!(is_pending_for_a_while(&mut get).await);
        let before = format!("{:?}", ours.status().endpoints);
        ours.close().await.expect("close");
        assert_closed(get.await.expect_err("closed"));
        assert_eq!(format!("{:?}", ours.status().endpoints), before);
    })
    .await;
}
