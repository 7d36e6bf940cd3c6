//! The events of a watch on a service: none is missing or repeated, and together they result in the actual instances.

use std::time::Duration;

use etcd_client::Permission;
use gocore_etcd_core::{ErrorKind, ServiceEvent, ServiceEventKind};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{Churn, KnownInstances, WAIT_TIMEOUT, client, client_of, delete, instance, next, put, put_raw};

#[tokio::test]
async fn a_watch_reports_existing_instances_then_each_change_and_ignores_longer_names() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let (one, two, moved) = (instance("a", "1", "h:1"), instance("a", "2", "h:2"), instance("a", "1", "h:9"));
    let revisions = [put(&client, &two).await, put(&client, &one).await];
    put(&client, &instance("a/b", "3", "h:3")).await;
    let mut watch = client.watch_service("/a").expect("watch");
    let event = |kind, info: &_, revision| ServiceEvent { kind, info: Clone::clone(info), previous: None, revision };
    assert_eq!(next(&mut watch).await, event(ServiceEventKind::Added, &two, revisions[0]));
    assert_eq!(next(&mut watch).await, event(ServiceEventKind::Added, &one, revisions[1]));

    put(&client, &instance("a/b", "4", "h:4")).await;
    put(&client, &one).await;
    let revision = put(&client, &moved).await;
    let modified = ServiceEvent { previous: Some(one), ..event(ServiceEventKind::Modified, &moved, revision) };
    assert_eq!(next(&mut watch).await, modified, "rewriting an unchanged instance causes no event");
    delete(&client, "a/1").await;
    assert_eq!(next(&mut watch).await, event(ServiceEventKind::Removed, &moved, revision + 1));
    let revision = put_raw(&client, "a/2", "{").await;
    assert_eq!(next(&mut watch).await, event(ServiceEventKind::Removed, &two, revision), "it cannot be read any more");
    put_raw(&client, "a/2", "x".repeat(1_000_000)).await;
    let revision = put(&client, &two).await;
    assert_eq!(next(&mut watch).await, event(ServiceEventKind::Added, &two, revision), "it is readable again");
    assert!(timeout(Duration::from_millis(100), watch.next()).await.is_err(), "nothing else has happened");
}

#[tokio::test]
async fn a_watch_and_a_view_stay_correct_amid_500_changes_a_second_over_lost_connections_a_restart_and_a_compaction() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let stays = instance("a", "stays", "h");
    put(&other, &stays).await;
    let churn = Churn::begin(&other);
    let (mut watch, view) = (ours.watch_service("a").expect("watch"), ours.service_view("a").expect("view"));
    timeout(WAIT_TIMEOUT, view.wait_synced(1)).await.expect("synced").expect("open");
    let mut known = KnownInstances::default();
    for fault in ["lost connections", "restart", "compaction"] {
        for _ in 0..50 {
            known.apply(next(&mut watch).await);
            let instances = view.instances().expect("loaded");
            assert!(instances.contains(&stays) && instances.is_sorted_by(|a, b| a.id < b.id));
        }
        match fault {
            "lost connections" => proxy.drop_connections(),
            "restart" => server.restart().await,
            _ => {
                // The changes from here on are compacted before the watch can read them.
                proxy.reset_and_refuse_connections();
                let etcd = server.client().await;
                let compact = async || {
                    let revision = other.kv().put("/noise", "").await.ok()?;
                    etcd.clone().compact(revision, None).await.ok()
                };
                eventually(WAIT_TIMEOUT, "compacted", compact).await;
                proxy.end_fault();
            }
        }
    }
    churn.stop_and_add_end_instance(&other).await;
    known.apply_until_churn_ends(&mut watch, &other).await;
    let stored = other.discover("a").await.expect("discover").instances;
    assert_eq!(known.instances.into_values().collect::<Vec<_>>(), stored);
    eventually(WAIT_TIMEOUT, "the view is up to date", async || {
        (view.instances().expect("loaded") == stored).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_watch_without_permission_reports_that_once_and_starts_when_it_is_granted() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let (mut watch, view) = (client.watch_service("a").expect("watch"), client.service_view("a").expect("view"));
    let mut changes = view.changes();
    let reported = [
        (timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect_err("no permission"), "discovery.watch"),
        (
            timeout(WAIT_TIMEOUT, view.wait_synced(0)).await.expect("in time").expect_err("no permission"),
            "discovery.view",
        ),
        (timeout(WAIT_TIMEOUT, changes.next()).await.expect("in time").expect_err("no permission"), "discovery.view"),
    ];
    for (error, op) in reported {
        assert_eq!((error.kind(), error.op()), (ErrorKind::PermissionDenied, op), "{error}");
    }
    let again = async { tokio::join!(watch.next(), changes.next()) };
    assert!(timeout(Duration::from_millis(300), again).await.is_err(), "reported once");

    server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    let one = instance("a", "1", "h");
    eventually(WAIT_TIMEOUT, "it may write", async || client.kv().put("/go-core/noise", "").await.ok()).await;
    put(&client, &one).await;
    assert_eq!(next(&mut watch).await.info, one);
    let synced = async || view.wait_synced(1).await.ok();
    eventually(WAIT_TIMEOUT, "the view may read too", synced).await;
    assert_eq!(view.instances().expect("loaded"), [one]);
}

#[tokio::test]
async fn closing_ends_a_watch_and_bad_names_are_refused() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let error = client.watch_service(" ").expect_err("blank");
    assert!(error.to_string().starts_with("discovery.watch: invalid argument: name: "), "{error}");
    let mut watch = client.watch_service("a").expect("watch");
    let waiting = tokio::spawn(async move { watch.next().await.expect_err("nothing happens") });
    let watched = async || (server.metrics().await.watchers() > 0).then_some(());
    eventually(WAIT_TIMEOUT, "it waits", watched).await;
    client.close().await.expect("close");
    assert_eq!(timeout(WAIT_TIMEOUT, waiting).await.expect("ended").expect("no panic").kind(), ErrorKind::Closed);
    assert_eq!(client.watch_service("a").expect_err("closed").kind(), ErrorKind::Closed);
}
