//! After the cluster was restored or replaced, old revisions are invalid, so a watch starts again with a snapshot.

use gocore_etcd_core::{Client, ErrorKind, KvWatch, Op, Range, Txn, WatchOptions, WatchUpdate};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::{Replica, WAIT_TIMEOUT, client, client_of, next};

async fn put(client: &Client, key: &str) -> i64 {
    eventually(WAIT_TIMEOUT, "etcd takes writes", async || client.kv().put(key, "").await.ok()).await
}

/// A watch that has seen five changes, its state, and the revision of the last change.
async fn watch_after_five_changes(watching: &Client, writing: &Client) -> (KvWatch, Replica, i64) {
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let mut replica = Replica::default();
    replica.update(next(&mut watch).await);
    let mut last = 0;
    for n in 0..5 {
        last = put(writing, &format!("/w/seen{n}")).await;
    }
    replica.apply_until_key_exists(&mut watch, "/w/seen4").await;
    (watch, replica, last)
}

/// After the restore, the same revisions belong to other changes, even if the store has passed the watch's revision.
#[tokio::test]
async fn a_restore_causes_a_snapshot_also_when_the_store_has_overtaken_the_watch() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    writing.kv().put("/w/kept", "").await.expect("put");
    let backup = server.back_up();
    // Each start begins a new raft term.
    server.restart().await;
    server.restart().await;
    let (mut watch, mut replica, seen) = watch_after_five_changes(&watching, &writing).await;
    proxy.reset_and_refuse_connections();
    server.restore(backup);
    server.restart().await;
    while put(&writing, "/w/new").await <= seen {}
    proxy.end_fault();
    put(&writing, "/w/end").await;
    replica.apply_until_key_exists(&mut watch, "/w/end").await;
    replica.assert_matches_etcd(&writing, "/w/").await;
    assert_eq!(replica.snapshots, 2);
}

#[tokio::test]
async fn a_watch_restarts_in_another_cluster_also_if_its_revisions_are_higher() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let (mut watch, mut replica, seen) = watch_after_five_changes(&watching, &writing).await;
    proxy.reset_and_refuse_connections();
    server.reset_as_new_cluster();
    server.restart().await;
    put(&writing, "/w/unseen").await;
    while put(&writing, "/noise").await < seen + 5 {}
    proxy.end_fault();
    let update = next(&mut watch).await;
    assert!(matches!(update, WatchUpdate::Snapshot { .. }), "{update:?}");
    replica.update(update);
    put(&writing, "/w/end").await;
    replica.apply_until_key_exists(&mut watch, "/w/end").await;
    replica.assert_matches_etcd(&writing, "/w/").await;
}

/// The new cluster has the old id, and the watch has no response yet that it could compare with.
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
    // Refuses only new connections. The snapshot uses the connection that exists. The watch needs a new one.
    proxy.refuse();
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let mut replica = Replica::default();
    replica.update(next(&mut watch).await);
    server.restore(backup);
    server.restart().await;
    put(&writing, "/w/end").await;
    proxy.end_fault();
    replica.apply_until_key_exists(&mut watch, "/w/end").await;
    replica.assert_matches_etcd(&writing, "/w/").await;
}

/// The store is back at its revision and raft term, and only a snapshot has shown a put.
#[tokio::test]
async fn all_watches_of_a_client_notice_a_restore_that_has_undone_the_put_in_a_snapshot() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    put(&writing, "/deleted/k").await;
    let backup = server.back_up();
    server.restart().await;
    let undone = put(&writing, "/undone/k").await;
    let seen = writing.kv().commit(Txn::new().then(Op::delete("/deleted/k"))).await.expect("delete").revision;
    let views = ["/undone/", "/deleted/"].map(|prefix| watching.kv().view(Range::prefix(prefix)).expect("view"));
    let every_change = WatchOptions::new().start_revision(seen + 1).lossless(true);
    let mut lossless = watching.kv().watch_with("/log", every_change).expect("watch");
    views[0].wait_synced(1).await.expect("synced");
    eventually(WAIT_TIMEOUT, "all watch", async || (server.metrics().await.watchers() == 3).then_some(())).await;

    proxy.reset_and_refuse_connections();
    server.restore(backup);
    server.restart().await;
    while put(&writing, "/noise").await < undone + 5 {}
    server.restart().await;
    proxy.end_fault();
    let are_right = async || (views.each_ref().map(|view| view.len().ok()) == [Some(0), Some(1)]).then_some(());
    eventually(WAIT_TIMEOUT, "the views show the backup", are_right).await;
    let ended = loop {
        if let Err(error) = timeout(WAIT_TIMEOUT, lossless.next()).await.expect("in time") {
            break error;
        }
    };
    assert_eq!(ended.kind(), ErrorKind::Compacted, "{ended}");

    // The restore is not found again at the next outage.
    let (mut watch, mut replica, _) = watch_after_five_changes(&watching, &writing).await;
    proxy.drop_connections();
    put(&writing, "/w/end").await;
    replica.apply_until_key_exists(&mut watch, "/w/end").await;
    assert_eq!(replica.snapshots, 1);
}

/// The store is back at its revision and raft term, and only a change in another range has shown a put.
#[tokio::test]
async fn a_view_notices_a_restore_that_has_undone_the_put_in_a_change_of_another_watch() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    put(&writing, "/deleted/k").await;
    let backup = server.back_up();
    server.restart().await;
    let view = watching.kv().view(Range::prefix("/deleted/")).expect("view");
    view.wait_synced(1).await.expect("synced");
    let (_watch, _, undone) = watch_after_five_changes(&watching, &writing).await;
    writing.kv().delete("/deleted/k").await.expect("delete");
    eventually(WAIT_TIMEOUT, "the view shows the deletion", async || view.is_empty().ok()?.then_some(())).await;

    proxy.reset_and_refuse_connections();
    server.restore(backup);
    server.restart().await;
    while put(&writing, "/noise").await < undone + 5 {}
    server.restart().await;
    proxy.end_fault();
    eventually(WAIT_TIMEOUT, "the view shows the backup", async || (view.len().ok()? == 1).then_some(())).await;
}

/// The store is back at its revision and raft term, and has the newest put.
#[tokio::test]
async fn a_watch_notices_a_restore_that_has_undone_only_a_delete() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    put(&writing, "/w/deleted").await;
    let backup = server.back_up();
    server.restart().await;
    let mut watch = watching.kv().watch(Range::prefix("/w/")).expect("watch");
    let mut replica = Replica::default();
    replica.update(next(&mut watch).await);
    writing.kv().delete("/w/deleted").await.expect("delete");
    replica.update(next(&mut watch).await);
    assert!(replica.keys.is_empty());

    proxy.reset_and_refuse_connections();
    server.restore(backup);
    server.restart().await;
    while put(&writing, "/noise").await < replica.revision + 5 {}
    server.restart().await;
    proxy.end_fault();
    replica.apply_until_key_exists(&mut watch, "/w/deleted").await;
}

#[tokio::test]
async fn a_delete_does_not_make_a_restart_look_like_a_restore() {
    let mut server = Server::plain().await;
    let client = client_of(&server).await;
    let options = WatchOptions::new().lossless(true).start_revision(put(&client, "/w/k").await + 1);
    let mut watch = client.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
    let put_then_delete = Txn::new().then(Op::put("/w/new", "")).then(Op::delete("/w/k"));
    for txn in [put_then_delete, Txn::new().then(Op::delete("/w/new"))] {
        client.kv().commit(txn).await.expect("commit");
        assert!(matches!(next(&mut watch).await, WatchUpdate::Changes { .. }));
    }
    server.restart().await;
    for key in ["/w/k", "/w/new"] {
        put(&client, key).await;
        assert!(matches!(next(&mut watch).await, WatchUpdate::Changes { .. }));
    }
}

#[tokio::test]
async fn a_put_that_its_own_transaction_deletes_does_not_make_a_restart_look_like_a_restore() {
    let mut server = Server::plain().await;
    let client = client_of(&server).await;
    let options = WatchOptions::new().lossless(true).start_revision(put(&client, "/noise").await + 1);
    let mut watch = client.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
    let nested = |op| Op::Txn(Txn::new().then(op));
    let txn = Txn::new().then(nested(Op::put("/w/brief", ""))).then(nested(Op::delete("/w/brief")));
    client.kv().commit(txn).await.expect("etcd does not compare nested transactions");
    assert!(matches!(next(&mut watch).await, WatchUpdate::Changes { changes, .. } if changes.len() == 2));
    server.restart().await;
    put(&client, "/w/end").await;
    assert!(matches!(next(&mut watch).await, WatchUpdate::Changes { .. }));
}
