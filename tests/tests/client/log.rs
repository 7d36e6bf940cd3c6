//! The library logs each change of state once, however much traffic there is.

use std::time::Duration;

use gocore_etcd_core::{Client, KvWatch, Op, Range, Txn, WatchUpdate};
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of};

const TTL: Duration = Duration::from_secs(2);
/// The value of every key. It must never be logged.
const SECRET: &str = "a confidential value";

/// Puts at least `keys` keys below a prefix, 100 in each revision.
async fn put_all(client: &Client, prefix: &str, keys: usize) {
    for hundred in 0..keys.div_ceil(100) {
        let puts = (0..100).map(|n| Op::put(format!("{prefix}{}", hundred * 100 + n), SECRET));
        client.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit");
    }
}

/// The lease that a line names.
fn lease_in_line(line: &str) -> String {
    line.split_whitespace().find(|word| word.starts_with("lease=")).expect("a lease").to_owned()
}

/// Reads updates until one has the revision `wanted` or a later one.
async fn until_revision(watch: &mut KvWatch, wanted: i64) {
    loop {
        match timeout(WAIT_TIMEOUT, watch.next()).await.expect("an update").expect("open") {
            WatchUpdate::Snapshot { revision, .. } | WatchUpdate::Changes { revision, .. } if revision >= wanted => {
                break;
            }
            _ => {}
        }
    }
}

#[tokio::test]
async fn each_change_of_state_is_logged_once_and_no_event_or_value_is_logged() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let log = Log::capture("gocore_etcd_core=debug");
    let ours = client([proxy.endpoint()]).await;
    assert_eq!(log.lines(&["INFO", "connected", "/go-core"]).len(), 1);
    let etcd = server.client().await;
    let other = client_of(&server).await;
    let mut watch = ours.kv().watch(Range::prefix("/w/")).expect("watch");
    until_revision(&mut watch, other.kv().put("/w/begin", SECRET).await.expect("put")).await;

    // A renewal of the lock's session (its lease) is late, but succeeds. Until then the session is "suspect".
    let lock = ours.lock("late", 4 * TTL).await.expect("lock");
    proxy.hold_responses();
    let late = lease_in_line(&log.until(WAIT_TIMEOUT, &["WARN", "session is suspect"]).await);
    proxy.end_fault();
    log.until(WAIT_TIMEOUT, &["INFO", "session is held", &late]).await;
    assert_eq!(log.lines(&["session is suspect", &late]).len(), 1);
    assert!(lock.is_held() && log.lines(&["session was lost"]).is_empty());
    lock.unlock().await.expect("unlock");

    // From here on, no renewal succeeds.
    let lock = ours.lock("lost", TTL).await.expect("lock");
    proxy.black_hole();
    timeout(WAIT_TIMEOUT, lock.lost()).await.expect("lost by its own clock");
    // On a busy machine, an idle session with this short TTL may be lost too. "users=1" selects the one in use.
    let in_use = ["WARN", "session was lost", "why=\"no renewal was confirmed in time\"", "users=1"];
    let lost = lease_in_line(&log.until(WAIT_TIMEOUT, &in_use).await);
    assert!(!log.lines(&["WARN", "session is suspect", &lost]).is_empty());
    log.until(WAIT_TIMEOUT, &["WARN", "an endpoint is not used", &proxy.endpoint()]).await;

    // The connections break, and the changes that the watch misses are compacted.
    let resumed = log.lines(&["watches resumed"]).len();
    proxy.reset_and_refuse_connections();
    let get = tokio::spawn({
        let ours = ours.clone();
        async move { ours.kv().get("/w/begin").await }
    });
    log.until(WAIT_TIMEOUT, &["DEBUG", "retrying", "kv.get"]).await;
    let revision = other.kv().put("/w/missed", SECRET).await.expect("put");
    etcd.kv_client().compact(revision, None).await.expect("compact");
    proxy.end_fault();
    get.await.expect("no panic").expect("get");
    log.until(WAIT_TIMEOUT, &["INFO", "an endpoint works again", &proxy.endpoint()]).await;
    until_revision(&mut watch, revision).await;
    assert_eq!(log.lines(&["INFO", "watches resumed"]).len(), resumed + 1);
    assert_eq!(log.lines(&["INFO", "a watch missed changes", "key=\"/w/\"", "why=Compacted"]).len(), 1);

    // The consumer does not read while many keys change. The first change after a second of that finds it slow.
    put_all(&other, "/w/", 6000).await;
    eventually(WAIT_TIMEOUT, "a warning", async || {
        other.kv().put("/w/more", SECRET).await.expect("put");
        log.lines(&["WARN", "slow consumer", "key=\"/w/\""]).pop()
    })
    .await;
    until_revision(&mut watch, other.kv().put("/w/end", SECRET).await.expect("put")).await;
    assert!(!log.lines(&["INFO", "a watch missed changes", "key=\"/w/\"", "why=SlowConsumer"]).is_empty());

    ours.close().await.expect("close");
    let text = log.text();
    println!("{text}");
    assert!(!text.contains(SECRET));
    assert_eq!(
        log.lines(&["session was lost", "users=1"]).len(),
        1,
        "neither the lock that was released nor closing is a loss"
    );
    assert!(text.lines().count() < 200, "of 6,000 changes");
}
