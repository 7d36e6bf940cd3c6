//! After the cluster was restored or replaced, old revisions are invalid, so a watch starts again with a snapshot.

use gocore_etcd_core::{Client, KvWatch, Range, WatchUpdate};
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::{Picture, SOON, client, client_of, next};

async fn put(client: &Client, key: &str) -> i64 {
    eventually(SOON, "etcd takes writes", async || client.kv().put(key, "").await.ok()).await
}

/// A watch that has seen five changes, its state, and the revision of the last change.
async fn watched(watching: &Client, writing: &Client) -> (KvWatch, Picture, i64) {
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let mut picture = Picture::default();
    picture.update(next(&mut watch).await);
    let mut last = 0;
    for n in 0..5 {
        last = put(writing, &format!("/w/seen{n}")).await;
    }
    picture.until(&mut watch, "/w/seen4").await;
    (watch, picture, last)
}

/// After the restore, the same revisions belong to other changes, even if the store has passed the watch's revision.
#[tokio::test]
async fn after_a_restored_backup_a_snapshot_tells_what_there_is_also_when_the_store_has_overtaken_the_watch() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    writing.kv().put("/w/kept", "").await.expect("put");
    let backup = server.back_up();
    // Each start begins a new raft term.
    server.restart().await;
    server.restart().await;
    let (mut watch, mut picture, seen) = watched(&watching, &writing).await;
    proxy.cut();
    server.restore(backup);
    server.restart().await;
    while put(&writing, "/w/new").await <= seen {}
    proxy.pass();
    put(&writing, "/w/end").await;
    picture.until(&mut watch, "/w/end").await;
    picture.assert_true(&writing, "/w/").await;
    assert_eq!(picture.snapshots, 2);
}

#[tokio::test]
async fn a_watch_begins_anew_in_another_cluster_also_where_its_revisions_are_higher() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let (mut watch, mut picture, seen) = watched(&watching, &writing).await;
    proxy.cut();
    server.reset_as_new_cluster();
    server.restart().await;
    put(&writing, "/w/unseen").await;
    while put(&writing, "/noise").await < seen + 5 {}
    proxy.pass();
    let update = next(&mut watch).await;
    assert!(matches!(update, WatchUpdate::Snapshot { .. }), "{update:?}");
    picture.update(update);
    put(&writing, "/w/end").await;
    picture.until(&mut watch, "/w/end").await;
    picture.assert_true(&writing, "/w/").await;
}

/// The new cluster has the old id, and the watch has no answer yet that it could compare with.
#[tokio::test]
async fn a_watch_that_has_only_its_first_snapshot_notices_lower_revisions() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let backup = server.back_up();
    server.restart().await;
    for n in 0..10 {
        put(&writing, &format!("/w/seen{n}")).await;
    }
    watching.kv().get("/w/seen0").await.expect("get");
    // The snapshot uses the connection that exists. The watch needs a new one.
    proxy.refuse();
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let mut picture = Picture::default();
    picture.update(next(&mut watch).await);
    server.restore(backup);
    server.restart().await;
    put(&writing, "/w/end").await;
    proxy.pass();
    picture.until(&mut watch, "/w/end").await;
    picture.assert_true(&writing, "/w/").await;
}
