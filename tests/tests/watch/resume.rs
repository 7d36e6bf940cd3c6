//! A watch continues from its revision, unless etcd has shown that the next changes are gone.

use gocore_etcd_core::{ClientConfig, WatchOptions};
use gocore_etcd_tests::skip::skip_or_fail_in_ci;
use gocore_etcd_tests::{Cluster, ClusterOptions, Log, needs_etcd, repeat_if_stalled};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;

async fn from_now(client: &Client, key: &str, lossless: bool) -> KvWatch {
    let mut watch = client.kv().watch_from_now(key, WatchOptions::new().lossless(lossless)).await.expect("watch");
    assert_eq!(
        timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open"),
        WatchUpdate::Connected(true)
    );
    watch
}

async fn put(client: &Client, key: &str) -> i64 {
    client.kv().put(key, "").await.expect("put")
}

/// Returns the revision of the put. That of the delete is the next one.
async fn put_and_delete(client: &Client, key: &str) -> i64 {
    let revision = put(client, key).await;
    client.kv().delete(key).await.expect("delete");
    revision
}

async fn assert_next_changes(watch: &mut KvWatch, revisions: &[i64]) {
    for expected in revisions {
        let update = next(watch).await;
        assert!(matches!(update, WatchUpdate::Changes { revision, .. } if revision == *expected), "{update:?}");
    }
}

#[tokio::test]
async fn a_watch_has_every_change_after_moving_to_a_member_that_lags() {
    // A follower learns of a commit this long after the leader.
    let cluster = Cluster::start_with(ClusterOptions::new(3).peer_delay(Duration::from_millis(150))).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let writing = client([cluster.direct_endpoints()[leader].clone()]).await;
    cluster.proxy(follower).refuse();
    let watching = client([leader, follower].map(|member| cluster.endpoints()[member].clone())).await;
    let mut watch = from_now(&watching, "/k", false).await;
    cluster.proxy(follower).end_fault();
    let are_healthy = async || watching.status().endpoints.iter().all(|it| it.state == "healthy").then_some(());
    eventually(WAIT_TIMEOUT, "both members are used", are_healthy).await;
    let seen = put(&writing, "/k").await;
    assert_next_changes(&mut watch, &[seen]).await;
    cluster.proxy(leader).reset_and_refuse_connections();
    let revision = put_and_delete(&writing, "/k").await;
    assert_next_changes(&mut watch, &[revision, revision + 1]).await;
}

/// Returns the address of a link to `server` that delivers 250 kB a second.
async fn slow_link(server: &Server) -> String {
    let (listener, target) = (TcpListener::bind("127.0.0.1:0").await.expect("bind"), server.address());
    let address = listener.local_addr().expect("address").to_string();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(target).await.expect("connect");
            let ((mut requests, mut to_client), (mut responses, mut to_server)) = (near.into_split(), far.into_split());
            tokio::spawn(async move { tokio::io::copy(&mut requests, &mut to_server).await });
            tokio::spawn(async move {
                let mut data = vec![0; 10_000];
                while let Ok(len @ 1..) = responses.read(&mut data).await
                    && to_client.write_all(&data[..len]).await.is_ok()
                {
                    tokio::time::sleep(Duration::from_micros(4 * len as u64)).await;
                }
            });
        }
    });
    address
}

#[tokio::test]
async fn a_creation_that_waits_behind_the_changes_of_another_watch_is_not_given_up() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core=warn");
    let config = ClientConfig::new([slow_link(&server).await]).request_timeout(WAIT_TIMEOUT);
    let (watching, writing) = (Client::connect(config).await.expect("connect"), client_of(&server).await);
    let _busy = from_now(&watching, "/log", false).await;
    // These changes take 7 s.
    let txn = Txn::new().then(Op::put("/log", vec![b'x'; 900_000]));
    for _ in 0..2 {
        writing.kv().commit(txn.clone()).await.expect("commit");
    }
    let sent = async || (server.metrics().await.messages_sent_on("Watch") >= 3).then_some(());
    eventually(WAIT_TIMEOUT, "the changes are on their way", sent).await;
    let mut watch = watching.kv().watch_from_now("/reply", WatchOptions::new()).await.expect("watch");
    let revision = put_and_delete(&writing, "/reply").await;
    assert_next_changes(&mut watch, &[revision, revision + 1]).await;
    assert_eq!(log.lines(&["proxy"]), [""; 0]);
}

#[tokio::test]
async fn a_quiet_watch_outlasts_a_compaction_also_beside_a_busy_one_and_one_that_starts_in_the_future() {
    let server = Server::plain().await;
    if !server.etcd().version.has_watch_fixes() {
        return skip_or_fail_in_ci("a quiet watch and a compaction", "this etcd lacks fixes of its watches");
    }
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let mut quiet = [from_now(&watching, "/quiet", false).await, from_now(&watching, "/quiet", true).await];
    let mut busy = from_now(&watching, "/busy", false).await;
    let mut waiting = watching.kv().watch_with("/busy", WatchOptions::new().start_revision(1_000_000)).expect("watch");
    assert_eq!(waiting.next().await.expect("open"), WatchUpdate::Connected(true));
    let mut change = async || {
        let revision = put(&writing, "/busy").await;
        assert_next_changes(&mut busy, &[revision]).await;
        revision
    };
    change().await;
    let compacted = change().await;
    // The answer to the first request has arrived before etcd has the second.
    let requests = async || server.metrics().await.messages_received_on("Watch");
    let (before, since) = (requests().await, std::time::Instant::now());
    while requests().await < before + 2 {
        assert!(since.elapsed() < WAIT_TIMEOUT, "no progress is requested");
        change().await;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    writing.cluster().compact(compacted).await.expect("compact");
    proxy.drop_connections();
    let revision = put_and_delete(&writing, "/quiet").await;
    for watch in &mut quiet {
        assert_next_changes(watch, &[revision, revision + 1]).await;
    }
}

/// As in a loop of locks, the stream always has a watch that starts after the last revision that it has reported.
#[tokio::test]
async fn a_quiet_lossless_watch_outlasts_a_compaction_while_new_watches_keep_starting() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        if !server.etcd().version.has_watch_fixes() {
            return skip_or_fail_in_ci("a quiet watch beside new ones", "this etcd lacks fixes of its watches");
        }
        // A silent stream gets a liveness check, whose answer would be taken for the progress below.
        stalls.watch(&server);
        let proxy = Proxy::start(server.address());
        let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
        let mut watches = vec![from_now(&watching, "/quiet", true).await];
        let compacted = put_and_delete(&writing, "/other").await + 1;
        eventually(WAIT_TIMEOUT, "etcd reports its progress", async || {
            // All other messages confirm a watch. The next confirmation arrives after the progress.
            let has_reported = server.metrics().await.messages_sent_on("Watch") > watches.len() as u64;
            put(&writing, "/other").await;
            watches.push(from_now(&watching, "/new", false).await);
            has_reported.then_some(())
        })
        .await;
        watches.truncate(1);
        writing.cluster().compact(compacted).await.expect("compact");
        proxy.drop_connections();
        assert_next_changes(&mut watches[0], &[put(&writing, "/quiet").await]).await;
    })
    .await;
}

#[tokio::test]
async fn a_compaction_at_the_next_revision_loses_nothing_not_even_a_delete() {
    let server = Server::plain().await;
    if !server.etcd().version.has_watch_fixes() {
        return skip_or_fail_in_ci("a compaction at a watch's next revision", "this etcd lacks fixes of its watches");
    }
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let mut watches = [from_now(&watching, "/k", false).await, from_now(&watching, "/k", true).await];
    let seen = put(&writing, "/k").await;
    for watch in &mut watches {
        assert_next_changes(watch, &[seen]).await;
    }
    proxy.reset_and_refuse_connections();
    writing.kv().delete("/k").await.expect("delete");
    writing.cluster().compact(seen + 1).await.expect("compact");
    proxy.end_fault();
    for watch in &mut watches {
        assert_next_changes(watch, &[seen + 1]).await;
    }
}

#[tokio::test]
async fn a_watch_that_starts_at_the_compacted_revision_survives_a_reconnection() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let compacted = put_and_delete(&writing, "/other").await;
    writing.cluster().compact(compacted).await.expect("compact");
    let options = WatchOptions::new().start_revision(compacted).lossless(true);
    let mut watch = watching.kv().watch_with("/k", options).expect("watch");
    assert_eq!(
        timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open"),
        WatchUpdate::Connected(true)
    );
    proxy.drop_connections();
    assert_next_changes(&mut watch, &[put(&writing, "/k").await]).await;
}

/// The missed change takes half a second longer than etcd's confirmation of the watch.
#[tokio::test]
async fn a_resumed_view_has_the_age_0_only_when_it_has_the_missed_changes() {
    needs_etcd!("3.5.13", "reliable answers to progress requests");
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let views = ["/changed", "/quiet"].map(|prefix| watching.kv().view(Range::prefix(prefix)).expect("view"));
    eventually(WAIT_TIMEOUT, "both watch", async || (server.metrics().await.watchers() == 2).then_some(())).await;
    proxy.reset_and_refuse_connections();
    let are_behind = async || views.iter().all(|view| !view.age().is_zero()).then_some(());
    eventually(WAIT_TIMEOUT, "both are behind", are_behind).await;
    let missed = writing.kv().put("/changed", vec![0; 250_000]).await.expect("put");
    put(&writing, "/noise").await;

    proxy.throttle(500_000);
    let [changed, quiet] = &views;
    let revision_at_age_0 = async || changed.age().is_zero().then(|| changed.revision());
    assert_eq!(eventually(WAIT_TIMEOUT, "the changed view is current", revision_at_age_0).await, missed);
    eventually(WAIT_TIMEOUT, "the quiet view is current", async || quiet.age().is_zero().then_some(())).await;
}
