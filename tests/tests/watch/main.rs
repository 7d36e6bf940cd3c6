//! Watches, which all other features of the library use, tested through `Kv::watch`: no event is lost or reported
//! twice. The simulation (`tests/simulation/src/scenarios/watch.rs` and `member.rs`) tests many more timings of the
//! faults.

mod filters;
mod grpc_proxy;
mod lossless;
mod options;
mod paused;
mod restored;
mod resume;
mod silent;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use etcd_client::Permission;
use futures_util::future::join_all;
use gocore_etcd_core::{Change, Client, ErrorKind, KvWatch, Op, Range, Txn, WatchOptions, WatchUpdate};
use gocore_etcd_tests::fixtures::{client, client_of, client_of_user, poll_repeatedly, without_timers};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
/// A consumer that takes nothing for this long counts as slow.
const BREAK: Duration = Duration::from_secs(1);

async fn next(watch: &mut KvWatch) -> WatchUpdate {
    loop {
        match timeout(WAIT_TIMEOUT, watch.next()).await.expect("an update").expect("open") {
            WatchUpdate::Connected(_) => {}
            update => return update,
        }
    }
}

/// The state that a user builds from the updates: the keys, each with the revision of its last change.
#[derive(Default)]
struct Replica {
    keys: BTreeMap<Vec<u8>, i64>,
    revision: i64,
    snapshots: u32,
    coalesced: bool,
    /// The revisions of all changes.
    reported: BTreeSet<i64>,
}

impl Replica {
    fn update(&mut self, update: WatchUpdate) {
        match update {
            WatchUpdate::Snapshot { revision, kvs } => {
                self.keys = kvs.into_iter().map(|kv| (kv.key, kv.mod_revision)).collect();
                self.revision = revision;
                self.snapshots += 1;
            }
            WatchUpdate::Changes { revision, changes, coalesced } => {
                assert!(revision > self.revision, "{revision} after {}: in order, and none twice", self.revision);
                self.revision = revision;
                self.coalesced |= coalesced;
                self.reported.insert(revision);
                for change in changes {
                    match change {
                        Change::Put(kv) => drop(self.keys.insert(kv.key, kv.mod_revision)),
                        Change::Delete { key, .. } => drop(self.keys.remove(&key)),
                        _ => unreachable!(),
                    }
                }
            }
            _ => {}
        }
    }

    /// Applies updates until `key` exists.
    async fn apply_until_key_exists(&mut self, watch: &mut KvWatch, key: &str) {
        while !self.keys.contains_key(key.as_bytes()) {
            self.update(next(watch).await);
        }
    }

    async fn assert_matches_etcd(&self, client: &Client, prefix: &str) {
        let listing = client.kv().list(Range::prefix(prefix)).await.expect("list");
        let stored: BTreeMap<_, _> = listing.kvs.into_iter().map(|kv| (kv.key, kv.mod_revision)).collect();
        assert_eq!(self.keys, stored);
    }
}

#[tokio::test]
async fn a_caller_that_polls_once_at_a_time_gets_the_snapshot_and_each_change() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let mut watch = client.kv().watch("a").expect("watch");
    let mut replica = Replica::default();
    for _ in 0..3 {
        let revision = client.kv().put("a", "").await.expect("put");
        while replica.revision < revision {
            replica.update(poll_repeatedly(async || watch.next().await).await.expect("no error"));
        }
    }
    assert_eq!(replica.snapshots, 1);
}

#[tokio::test]
async fn a_watch_starts_with_a_snapshot_and_continues_with_every_change() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    client.kv().put("/w/a", "1").await.expect("put");
    let mut watch = client.kv().watch(Range::prefix("/w/")).expect("watch");
    let WatchUpdate::Snapshot { kvs, revision } = next(&mut watch).await else { panic!("a snapshot comes first") };
    assert_eq!(kvs.len(), 1);
    let put = client.kv().put("/w/b", "2").await.expect("put");
    client.kv().put("/other", "x").await.expect("put");
    client.kv().delete("/w/a").await.expect("delete");
    let WatchUpdate::Changes { revision: first, changes, coalesced } = next(&mut watch).await else { panic!("a put") };
    assert_eq!((first, coalesced), (put, false));
    assert!(first > revision && matches!(&changes[..], [Change::Put(kv)] if kv.key == b"/w/b" && kv.version == 1));
    let WatchUpdate::Changes { changes, .. } = next(&mut watch).await else { panic!("a delete") };
    assert!(matches!(&changes[..], [Change::Delete { key, .. }] if key == b"/w/a"));
}

#[tokio::test]
async fn a_watch_without_permission_reports_that_once_and_starts_when_it_is_granted() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let mut watch = client.kv().watch(Range::prefix("/w/")).expect("watch");
    let reported = timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect_err("no permission");
    assert_eq!(reported.kind(), ErrorKind::PermissionDenied, "{reported}");
    assert!(reported.to_string().contains("kv.watch"), "{reported}");
    assert!(timeout(Duration::from_millis(300), watch.next()).await.is_err(), "reported once");
    server.grant_permission(Permission::read("/w/").with_prefix()).await;
    assert!(matches!(next(&mut watch).await, WatchUpdate::Snapshot { .. }));
}

#[tokio::test]
async fn no_event_is_lost_or_repeated_while_connections_break_and_the_server_restarts() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let writer = tokio::spawn({
        let writing = writing.clone();
        async move {
            let mut puts = Vec::new();
            for n in 0..300u32 {
                let key = format!("/w/{}", n % 20);
                // A write that failed may have been applied, so the final comparison reads the actual keys.
                match n % 7 {
                    6 => drop(writing.kv().delete(key).await),
                    _ => puts.extend(writing.kv().put(key, n.to_string()).await.ok()),
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            puts
        }
    });
    let mut replica = Replica::default();
    replica.update(next(&mut watch).await);
    let started = replica.revision;
    for n in 0..6 {
        for _ in 0..10 {
            replica.update(next(&mut watch).await);
        }
        if n == 3 {
            server.restart().await;
        } else {
            proxy.drop_connections();
        }
    }
    let puts = writer.await.expect("no panic");
    eventually(WAIT_TIMEOUT, "etcd takes writes", async || writing.kv().put("/w/end", "").await.ok()).await;
    replica.apply_until_key_exists(&mut watch, "/w/end").await;
    let lost: Vec<_> = puts.into_iter().filter(|put| *put > started && !replica.reported.contains(put)).collect();
    assert_eq!(lost, Vec::<i64>::new());
    replica.assert_matches_etcd(&writing, "/w/").await;
    assert_eq!(replica.snapshots, 1, "resumed each time, never listed again");
}

#[tokio::test]
async fn a_consumer_that_sleeps_gets_the_newest_state_and_delays_nobody() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let kv = client.kv();
    let mut slow = kv.watch(Range::prefix("/w/")).expect("watch");
    let mut quick = kv.watch(Range::prefix("/w/")).expect("watch");
    let (mut slow_replica, mut quick_replica) = (Replica::default(), Replica::default());
    slow_replica.update(next(&mut slow).await);
    // Make sure that the following changes arrive as events.
    kv.put("/w/begin", "").await.expect("put");
    slow_replica.apply_until_key_exists(&mut slow, "/w/begin").await;
    for n in 0..60 {
        // Each transaction changes the same 100 keys in one revision.
        let puts = (0..100).map(|key| Op::put(format!("/w/{key:02}"), n.to_string()));
        kv.commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit");
    }
    kv.put("/w/end", "").await.expect("put");
    quick_replica.apply_until_key_exists(&mut quick, "/w/end").await;
    quick_replica.assert_matches_etcd(&client, "/w/").await;
    tokio::time::sleep(BREAK).await;
    slow_replica.apply_until_key_exists(&mut slow, "/w/end").await;
    slow_replica.assert_matches_etcd(&client, "/w/").await;
    assert!(slow_replica.coalesced && slow_replica.snapshots == 1);
}

#[tokio::test]
async fn a_prefix_of_any_size_is_read_in_pages_at_one_revision() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for batch in 0..25 {
        let puts = (0..100).map(|n| Op::put(format!("/w/{batch:02}/{n:02}"), "x"));
        let txn = puts.fold(Txn::new(), Txn::then);
        client.kv().commit(txn).await.expect("commit");
    }
    // One key moves between the first and the last position all the time. At each revision it exists exactly once.
    let moving = client.clone();
    let mover = tokio::spawn(async move {
        let ends = ["/w/0", "/w/9"];
        for turn in 0.. {
            let swap = Txn::new().then(Op::put(ends[turn % 2], "")).then(Op::delete(ends[(turn + 1) % 2]));
            moving.kv().commit(swap).await.expect("commit");
        }
    });
    eventually(WAIT_TIMEOUT, "it moves", async || client.kv().get("/w/9").await.expect("get")).await;
    for _ in 0..20 {
        let mut watch = client.kv().watch(Range::prefix("/w/")).expect("watch");
        let WatchUpdate::Snapshot { kvs, .. } = next(&mut watch).await else { panic!("a snapshot comes first") };
        assert_eq!(kvs.len(), 2501);
        assert!(kvs.windows(2).all(|pair| pair[0].key < pair[1].key));
    }
    mover.abort();
}

#[tokio::test]
async fn a_thousand_watches_share_few_streams_and_each_gets_its_own_events() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    // A stream that is silent for seconds would be replaced, and counted.
    let watches = without_timers(async {
        let mut watches = Vec::new();
        for n in 0..1200 {
            watches.push(client.kv().watch(format!("/w/{n}")).expect("watch"));
        }
        let started = join_all(watches.iter_mut().map(next)).await;
        assert!(started.iter().all(|update| matches!(update, WatchUpdate::Snapshot { .. })));
        for n in [0, 599, 1199] {
            client.kv().put(format!("/w/{n}"), "x").await.expect("put");
            let WatchUpdate::Changes { changes, .. } = next(&mut watches[n]).await else { panic!("a change") };
            assert!(matches!(&changes[..], [Change::Put(kv)] if kv.key == format!("/w/{n}").into_bytes()));
        }
        assert_eq!(server.metrics().await.requests_of("Watch"), 2, "streams");
        watches
    })
    .await;
    drop(watches);
    let unwatched = async || (server.metrics().await.watchers() == 0).then_some(());
    eventually(WAIT_TIMEOUT, "dropped watches are cancelled", unwatched).await;
}

#[tokio::test]
async fn closing_ends_a_watch_and_bad_ranges_are_refused() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    assert_eq!(client.kv().watch("").expect_err("empty").kind(), ErrorKind::InvalidArgument);
    let mut watch = client.kv().watch("k").expect("watch");
    next(&mut watch).await;
    let waiting = tokio::spawn(async move {
        loop {
            if let Err(error) = watch.next().await {
                return error;
            }
        }
    });
    client.close().await.expect("close");
    assert_eq!(timeout(WAIT_TIMEOUT, waiting).await.expect("ended").expect("no panic").kind(), ErrorKind::Closed);
    assert_eq!(client.kv().watch("k").expect_err("closed").kind(), ErrorKind::Closed);
}

/// etcd ends the whole stream for such a request.
#[tokio::test]
async fn a_watch_that_is_too_large_for_etcd_fails_once_and_the_others_continue() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let from_start = |key: String| client.kv().watch_with(key, WatchOptions::new().start_revision(1)).expect("watch");
    // The first time it opens the stream, and the second time it joins one that has another watch.
    let mut other = from_start("/flag".to_owned());
    for _ in 0..2 {
        let mut large = from_start("x".repeat(3_000_000));
        let error = timeout(WAIT_TIMEOUT, large.next()).await.expect("in time").expect_err("too large");
        assert_eq!((error.kind(), error.is_retryable()), (ErrorKind::ResourceExhausted, false), "{error}");
        assert!(error.to_string().contains("--max-request-bytes"), "{error}");
        let put = client.kv().put("/flag", "on").await.expect("put");
        assert!(matches!(next(&mut other).await, WatchUpdate::Changes { revision, .. } if revision == put));
        let streams = server.metrics().await.requests_of("Watch");
        assert!(timeout(Duration::from_millis(300), large.next()).await.is_err(), "reported once");
        assert_eq!(server.metrics().await.requests_of("Watch"), streams, "it is not sent again");
    }
}
