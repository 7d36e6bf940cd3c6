//! Consumers that need every change, and watches that start from now.

use gocore_etcd_core::{Error, ServiceEventKind, WatchOptions};
use gocore_etcd_tests::repeat_if_stalled;

use super::*;

/// Writes `revisions` revisions, each of which changes the same 100 keys. Returns the last one.
async fn write(client: &Client, revisions: usize, value_size: usize) -> i64 {
    let mut last = 0;
    for _ in 0..revisions {
        let puts = (0..100).map(|key| Op::put(format!("/w/{key:02}"), vec![b'x'; value_size]));
        last = client.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit").revision;
    }
    last
}

async fn put(client: &Client, key: &str) -> i64 {
    eventually(WAIT_TIMEOUT, "etcd takes writes", async || client.kv().put(key, "").await.ok()).await
}

async fn lossless(client: &Client) -> KvWatch {
    client.kv().watch_from_now(Range::prefix("/w/"), WatchOptions::new().lossless(true)).await.expect("watch")
}

/// Counts the changes up to the revision `last`, or until the watch fails. None may be coalesced or replaced.
async fn count(watch: &mut KvWatch, last: i64) -> (usize, Option<Error>) {
    let (mut count, mut seen) = (0, 0);
    while seen < last {
        match timeout(WAIT_TIMEOUT, watch.next()).await.expect("an update") {
            Ok(WatchUpdate::Connected(_)) => {}
            Ok(WatchUpdate::Changes { revision, changes, coalesced: false }) if revision > seen => {
                (count, seen) = (count + changes.len(), revision);
            }
            Ok(_) => panic!("a snapshot, coalesced changes or a repeated revision after {count} changes"),
            Err(error) => return (count, Some(error)),
        }
    }
    (count, None)
}

async fn wait_for_watchers(server: &Server, watchers: u64) {
    eventually(WAIT_TIMEOUT, "watchers", async || (server.metrics().await.watchers() == watchers).then_some(())).await;
}

#[tokio::test]
async fn a_replay_has_every_change_also_if_a_response_exceeds_the_buffer() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    // The first response has 5,000 changes. The second has 40 MB, so the watch pauses.
    for (revisions, value_size) in [(50, 1), (40, 10_000)] {
        let first = put(&client, "/other").await + 1;
        let last = write(&client, revisions, value_size).await + 1;
        let options = WatchOptions::new().start_revision(first);
        let mut watch = client.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
        assert_eq!(count(&mut watch, first).await.0, 100);
        // A consumer that waited for a slow write would get coalesced changes.
        let (_, (taken, _)) = tokio::join!(put(&client, "/w/end"), count(&mut watch, last));
        assert_eq!(taken, (revisions - 1) * 100 + 1);
    }
}

#[tokio::test]
async fn a_lossless_watch_pauses_for_its_consumer_and_delays_no_other() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let (mut slow, mut quick) = (lossless(&client).await, lossless(&client).await);
    wait_for_watchers(&server, 2).await;
    let first = put(&client, "/other").await;
    let (last, (taken, _)) = tokio::join!(write(&client, 100, 1), count(&mut quick, first + 100));
    assert_eq!(taken, 10_000);
    drop(quick);
    wait_for_watchers(&server, 0).await;
    assert_eq!(client.status().watches[0].state, "behind");
    tokio::time::sleep(BREAK).await;
    assert_eq!(count(&mut slow, last).await.0, 10_000);
    // The last response may have filled the buffer again.
    let next_write = put(&client, "/w/next").await;
    assert_eq!(count(&mut slow, next_write).await.0, 1);
    assert_eq!(client.status().watches[0].state, "current");
}

#[tokio::test]
async fn a_lossless_watch_starts_before_its_first_update_is_taken() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let mut watch = client.kv().watch_with(Range::prefix("/w/"), WatchOptions::new().lossless(true)).expect("watch");
    wait_for_watchers(&server, 1).await;
    let last = write(&client, 3, 1).await;
    assert!(matches!(next(&mut watch).await, WatchUpdate::Snapshot { kvs, .. } if kvs.is_empty()));
    assert_eq!(count(&mut watch, last).await.0, 300);
}

/// Without fragments, the buffer would get all 10,000 changes at once. Fragments end within a revision.
#[tokio::test]
async fn a_watch_that_catches_up_holds_only_a_part_of_a_large_response() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        // A silent stream is replaced, and the new one does not ask for fragments.
        stalls.watch(&server);
        let client = client_of(&server).await;
        let mut watch = lossless(&client).await;
        wait_for_watchers(&server, 1).await;
        let paused = write(&client, 41, 1000).await;
        wait_for_watchers(&server, 0).await;
        let last = write(&client, 100, 1000).await;
        assert_eq!(count(&mut watch, paused + 1).await.0, 4200);
        wait_for_watchers(&server, 0).await;
        client.cluster().compact(last).await.expect("compact");
        let (buffered, error) = count(&mut watch, last).await;
        assert!(error.is_some() && (3000..7000).contains(&buffered) && buffered % 100 == 0, "{buffered}, {error:?}");
    })
    .await;
}

#[tokio::test]
async fn a_lossless_watch_returns_what_it_has_and_ends_if_the_rest_is_compacted() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let mut watch = lossless(&client).await;
    wait_for_watchers(&server, 1).await;
    write(&client, 41, 1).await;
    wait_for_watchers(&server, 0).await;
    let last = write(&client, 10, 1).await;
    client.cluster().compact(last).await.expect("compact");
    let (taken, error) = count(&mut watch, last).await;
    assert_eq!(taken, 4100);
    for error in [error.expect("it has ended"), watch.next().await.expect_err("for good")] {
        assert_eq!(
            (error.kind(), error.compact_revision(), error.op()),
            (ErrorKind::Compacted, Some(last), "kv.watch")
        );
    }
    let options = WatchOptions::new().start_revision(last).lossless(true);
    let mut watch = client.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
    assert_eq!(count(&mut watch, last).await.0, 100);
}

/// The restored store has the same id and term. It is behind the watch, or has passed it when the watch resumes.
#[tokio::test]
async fn a_lossless_watch_ends_after_a_restore() {
    for overtakes in [false, true] {
        let mut server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
        let backup = server.back_up();
        server.restart().await;
        put(&writing, "/other").await;
        let mut watch = lossless(&watching).await;
        let seen = write(&writing, 5, 1).await;
        assert_eq!(count(&mut watch, seen).await.0, 500);
        proxy.reset_and_refuse_connections();
        server.restore(backup);
        server.restart().await;
        let mut current = put(&writing, "/w/new").await;
        while overtakes && current <= seen {
            current = put(&writing, "/w/new").await;
        }
        proxy.end_fault();
        let (taken, error) = count(&mut watch, i64::MAX).await;
        let error = error.expect("it has ended");
        assert_eq!((taken, error.compact_revision()), (0, Some(current)), "{error}");
        assert!(error.to_string().contains("restored"), "{error}");
    }
}

#[tokio::test]
async fn a_lossless_watch_without_permission_reports_that_and_then_has_what_it_has_missed() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let error = client.kv().watch_from_now("/w/a", WatchOptions::new()).await.expect_err("no permission");
    assert_eq!((error.kind(), error.op()), (ErrorKind::PermissionDenied, "kv.watch"));
    let written = server.client().await.put("/w/a", "", None).await.expect("put").header().expect("header").revision();
    let options = WatchOptions::new().start_revision(written).lossless(true);
    let mut watch = client.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
    assert_eq!(count(&mut watch, written).await.1.expect("no permission").kind(), ErrorKind::PermissionDenied);
    server.grant_permission(Permission::read("/w/").with_prefix()).await;
    assert!(matches!(count(&mut watch, written).await, (1, None)));
}

#[tokio::test]
async fn a_watch_from_now_has_each_later_write_and_no_earlier_one() {
    let server = Server::plain().await;
    let (client, other) = (client_of(&server).await, client_of(&server).await);
    for _ in 0..20 {
        let mut watch = client.kv().watch_from_now("/w/a", WatchOptions::new()).await.expect("watch");
        let written = put(&other, "/w/a").await;
        assert!(matches!(next(&mut watch).await, WatchUpdate::Changes { revision, .. } if revision == written));
    }
    let error = client.kv().watch_from_now("/w/a", WatchOptions::new().start_revision(1)).await.expect_err("both");
    assert!(error.to_string().contains("start_revision"), "{error}");
}

#[tokio::test]
async fn a_lossless_watch_of_a_service_has_each_event_after_a_break() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let put = |id: usize, port: usize| {
        let value = format!(r#"{{"id":"{id}","name":"a","address":"h:{port}"}}"#);
        Op::put(client.key(["services", "a", &id.to_string()]), value)
    };
    let write = async |port| client.kv().commit((0..100).map(|id| put(id, port)).fold(Txn::new(), Txn::then)).await;
    write(0).await.expect("commit");
    let mut watch = client.watch_service_lossless("a").expect("watch");
    watch.next().await.expect("an instance");
    for port in 1..=60 {
        write(port).await.expect("commit");
    }
    tokio::time::sleep(BREAK).await;
    for n in 1..6100 {
        let event = timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("an event");
        let kind = if n < 100 { ServiceEventKind::Added } else { ServiceEventKind::Modified };
        assert_eq!((event.kind, event.info.address), (kind, format!("h:{}", n / 100)));
    }
}
