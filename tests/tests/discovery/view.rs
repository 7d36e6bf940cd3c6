//! The live view of a service: it follows all changes, and keeps the last instances while etcd is unavailable.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, ErrorKind, PickOptions, ServiceView, ViewOptions};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of, delete, instance, put};

/// A view of the service `a` that has at least `instances` instances.
async fn view_of(client: &Client, instances: usize) -> ServiceView {
    let view = client.service_view("a").expect("view");
    timeout(WAIT_TIMEOUT, view.wait_synced(instances)).await.expect("synced").expect("open");
    view
}

/// Waits until `age()`, the time for which the view may have missed changes, is zero.
async fn until_current(view: &ServiceView) {
    eventually(WAIT_TIMEOUT, "the view is current", async || view.age().is_zero().then_some(())).await;
}

#[tokio::test]
async fn a_view_waits_for_its_instances_and_follows_them() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    put(&client, &instance("a/b", "0", "h")).await;
    let view = view_of(&client, 0).await;
    assert_eq!((view.instances().expect("loaded"), view.pick()), (vec![], None));
    let revision = view.revision();

    let two = tokio::spawn({
        let view = view.clone();
        async move { view.wait_synced(2).await.map(|()| view.instances().expect("loaded")) }
    });
    let mut changes = view.changes();
    let mut next = async || timeout(WAIT_TIMEOUT, changes.next()).await.expect("a change").expect("open");
    assert_eq!(next().await, [], "first what is there");
    let [one, other, moved] = [("1", "h:1"), ("2", "h:2"), ("1", "h:9")].map(|(id, at)| instance("a", id, at));
    put(&client, &other).await;
    assert_eq!(next().await, std::slice::from_ref(&other));
    put(&client, &one).await;
    assert_eq!(next().await, [one.clone(), other.clone()], "by id");
    assert_eq!(timeout(WAIT_TIMEOUT, two).await.expect("soon").expect("no panic").expect("open"), [one, other.clone()]);
    // Neither of these changes the instances.
    put(&client, &instance("a/b", "1", "h")).await;
    put(&client, &other).await;
    put(&client, &moved).await;
    assert_eq!(next().await, [moved, other.clone()]);
    delete(&client, "a/1").await;
    assert_eq!(next().await, [other]);
    assert!(view.revision() > revision);
}

#[tokio::test]
async fn while_etcd_is_unavailable_the_last_instances_stay_and_age() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let (one, two) = (instance("a", "1", "h:1"), instance("a", "2", "h:2"));
    put(&other, &one).await;
    let view = view_of(&ours, 1).await;
    until_current(&view).await;
    proxy.reset_and_refuse_connections();
    put(&other, &two).await;
    let aged = async || (view.age() > Duration::from_millis(200)).then_some(());
    eventually(WAIT_TIMEOUT, "its age increases", aged).await;
    assert_eq!((view.instances().expect("loaded"), view.pick()), (vec![one.clone()], Some(one.clone())));
    assert!(timeout(WAIT_TIMEOUT, view.wait_synced(1)).await.expect("at once").is_ok(), "it has what it needs");
    proxy.end_fault();
    timeout(WAIT_TIMEOUT, view.wait_synced(2)).await.expect("back").expect("open");
    assert_eq!(view.instances().expect("loaded"), [one, two]);
    until_current(&view).await;
}

#[tokio::test]
async fn a_view_ends_with_its_last_clone() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let view = view_of(&client, 0).await;
    until_current(&view).await;
    let changes = view.changes();
    let clone = view.clone();
    drop(view);
    put(&client, &instance("a", "1", "h")).await;
    timeout(WAIT_TIMEOUT, clone.wait_synced(1)).await.expect("it continues").expect("open");
    drop(clone);
    assert_eq!(server.metrics().await.watchers(), 1, "somebody listens");
    drop(changes);
    let unwatched = async || (server.metrics().await.watchers() == 0).then_some(());
    eventually(WAIT_TIMEOUT, "the watch is cancelled", unwatched).await;
}

#[tokio::test]
async fn a_view_keeps_its_client_alive_and_closing_wakes_its_waiters() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    assert_eq!(client.service_view("/").expect_err("blank").kind(), ErrorKind::InvalidArgument);
    let view_of_dropped_client = client_of(&server).await.service_view("a").expect("view");
    let view = client.service_view("a").expect("view");
    timeout(WAIT_TIMEOUT, view.wait_synced(0)).await.expect("synced").expect("open");
    let one = instance("a", "1", "h");
    put(&client, &one).await;
    timeout(WAIT_TIMEOUT, view.wait_synced(1)).await.expect("synced").expect("open");
    timeout(WAIT_TIMEOUT, view_of_dropped_client.wait_synced(1))
        .await
        .expect("synced")
        .expect("nothing else refers to its client");

    let mut changes = view.changes();
    timeout(WAIT_TIMEOUT, changes.next()).await.expect("what is there").expect("open");
    let waiting = [
        tokio::spawn({
            let view = view.clone();
            async move { view.wait_synced(2).await.map(|()| Vec::<Descriptor>::new()) }
        }),
        tokio::spawn(async move { changes.next().await }),
    ];
    client.close().await.expect("close");
    for waiting in waiting {
        let error = timeout(WAIT_TIMEOUT, waiting).await.expect("ended").expect("no panic").expect_err("closed");
        assert_eq!((error.kind(), error.op()), (ErrorKind::Closed, "discovery.view"));
    }
    assert_eq!(client.service_view("a").expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(view.instances().expect("loaded"), [one], "what was known last");
    eventually(WAIT_TIMEOUT, "its age increases", async || (!view.age().is_zero()).then_some(())).await;
}

#[tokio::test]
async fn when_all_instances_lose_etcd_a_view_keeps_them_for_the_configured_time() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let all = ["1", "2", "3"].map(|id| instance("a", id, "h"));
    for one in &all {
        put(&client, one).await;
    }
    // `keep_last`: how long the view still lists the last instances after all have left etcd.
    let options = ViewOptions { keep_last: Duration::from_millis(500) };
    let view = client.service_view_with("a", options).expect("view");
    timeout(WAIT_TIMEOUT, view.wait_synced(3)).await.expect("synced").expect("open");
    let mut changes = view.changes();
    for one in &all {
        delete(&client, &format!("a/{}", one.id)).await;
    }
    eventually(WAIT_TIMEOUT, "all have gone", async || view.keeps_last().then_some(())).await;
    assert_eq!(view.instances().expect("loaded"), all);
    while !timeout(WAIT_TIMEOUT, changes.next()).await.expect("the end of it").expect("open").is_empty() {}
    assert!(!view.keeps_last() && view.pick().is_none());
}

#[tokio::test]
async fn an_instance_reported_as_failed_is_picked_again_after_a_success_or_at_another_address() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let [one, two, moved] = [("1", "h:1"), ("2", "h:2"), ("1", "h:3")].map(|(id, at)| instance("a", id, at));
    put(&client, &one).await;
    put(&client, &two).await;
    let view = view_of(&client, 2).await;
    let picked = || {
        let mut picked = [(); 6].map(|()| view.pick().expect("an instance").address);
        picked.sort();
        picked.join(" ")
    };
    assert_eq!(picked(), "h:1 h:1 h:1 h:2 h:2 h:2");
    view.clone().report_failure(&one);
    view.report_failure(&instance("a", "0", "h:1"));
    view.report_failure(&instance("a", "2", "h:old"));
    assert_eq!(picked(), "h:2 h:2 h:2 h:2 h:2 h:2", "clones share the reports, and others do not count");
    assert_eq!(view.pick_with(&PickOptions::new().filter(&|instance| instance.id == "1")), Some(one.clone()));
    view.report_success(&one);
    assert_eq!(picked(), "h:1 h:1 h:1 h:2 h:2 h:2");
    view.report_failure(&one);
    put(&client, &moved).await;
    eventually(WAIT_TIMEOUT, "it has moved", async || view.instances().expect("loaded").contains(&moved).then_some(()))
        .await;
    view.report_failure(&one);
    assert_eq!(picked(), "h:2 h:2 h:2 h:3 h:3 h:3", "a late report of the old address");
    // The filter may use the view.
    let filter = |instance: &Descriptor| view.instances().expect("loaded").contains(instance) && view.pick().is_some();
    assert!(view.pick_with(&PickOptions::new().filter(&filter)).is_some());
}

#[tokio::test]
async fn a_call_that_fails_after_a_restart_does_not_hide_the_new_process() {
    const TTL: Duration = Duration::from_secs(60);
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let restarted = instance("a", "1", "h:1");
    put(&client, &restarted).await;
    let view = view_of(&client, 1).await;
    let before = view.call(&PickOptions::new()).expect("an instance");
    // The same descriptor, with another lease.
    let _registration = client.register(restarted.clone(), TTL).await.expect("register");
    put(&client, &instance("a", "2", "h:2")).await;
    timeout(WAIT_TIMEOUT, view.wait_synced(2)).await.expect("synced").expect("open");
    let is_picked = || (0..2).any(|_| view.pick().as_ref() == Some(&restarted));
    before.failed();
    assert!(is_picked());
    view.call(&PickOptions::new().filter(&|it: &Descriptor| *it == restarted)).expect("an instance").failed();
    assert!(!is_picked(), "a call to the new process counts");
}

#[tokio::test]
async fn a_call_without_an_instance_logs_once_why_the_view_may_lack_one() {
    let (server, restricted) = (Server::plain().await, Server::with_restricted_user().await);
    let log = Log::capture("warn");
    let warnings = |view: &ServiceView, cause| {
        assert!((0..2).all(|_| view.call(&PickOptions::new()).is_none()));
        log.lines(&["a call gets no instance", cause]).len()
    };
    let client = client_of(&server).await;
    assert_eq!(warnings(&view_of(&client, 0).await, ""), 0, "the service has none");
    for name in ["a", "b"] {
        assert_eq!(warnings(&client.service_view(name).expect("view"), "wait_synced"), 1);
    }

    let denied = client_of_user(&restricted).await.service_view("a").expect("view");
    denied.wait_synced(0).await.expect_err("no permission");
    assert_eq!(warnings(&denied, "permission denied"), 1);

    let proxy = Proxy::start(server.address());
    proxy.black_hole();
    let client = Client::connect(ClientConfig::new([proxy.endpoint()]).lazy(true)).await.expect("lazy");
    let view = client.service_view("a").expect("view");
    eventually(WAIT_TIMEOUT, "a warning", async || (warnings(&view, "cannot reach etcd") == 1).then_some(())).await;
}
