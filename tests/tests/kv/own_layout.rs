//! Keys that the user names, outside the library's key layout: publishing (keeping a key in etcd under a lease),
//! viewing (a local copy that a watch keeps current), creating and awaiting them.

use std::time::Duration;

use futures_util::future::join_all;
use gocore_etcd_core::{ErrorKind, KvView, PublishOptions, Range, RegistrationState};
use gocore_etcd_tests::fixtures::{client, client_of_user};
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::fixtures::{WAIT_TIMEOUT, client_of, expect_error, key_names, put_keys, server_and_client};

const LONG_TTL: Duration = Duration::from_secs(60);

async fn wait_for_view_keys(view: &KvView, wanted: &[&str]) {
    let has_them = async || view.list().ok().filter(|listing| key_names(listing) == wanted);
    eventually(WAIT_TIMEOUT, "the keys of the view", has_them).await;
}

#[tokio::test]
async fn of_two_publications_of_one_client_the_later_keeps_the_key() {
    let (_server, client) = server_and_client().await;
    let (kv, background) = (client.kv(), PublishOptions::new().background(true));
    let publish_twice = async |number: usize| {
        let key = format!("/key/{number}");
        let earlier = kv.publish_with(key.as_str(), "earlier", LONG_TTL, background).await.expect("publish");
        // A paused publication writes the key for the first time when it is resumed, after the later one.
        let is_late = number.is_multiple_of(2);
        if is_late {
            earlier.pause().await.expect("pause");
        }
        let later = kv.publish(key.as_str(), "later", LONG_TTL).await.expect("publish");
        if is_late {
            earlier.resume().await.expect_err("the later one has the key");
        }
        let has_ended = async || (earlier.state() == RegistrationState::Conflict).then_some(());
        eventually(WAIT_TIMEOUT, "the earlier one gives way", has_ended).await;
        let error = earlier.update("again").await.expect_err("it has ended").to_string();
        assert!(error.contains("this client has published the key again"), "{error}");
        earlier.unpublish().await.expect("unpublish");
        let stored = kv.get(key).await.expect("get").expect("it exists");
        assert_eq!((stored.value.as_slice(), stored.lease), (&b"later"[..], later.lease_id()));
    };
    join_all((0..40).map(publish_twice)).await;
}

#[tokio::test]
async fn a_published_key_comes_back_after_an_outage_with_its_newest_value() {
    let (server, other) = server_and_client().await;
    let proxy = Proxy::start(server.address());
    let (ours, key) = (client([proxy.endpoint()]).await, b"/workers/\xff\0".to_vec());
    let worker = ours.kv().publish(key.clone(), "idle", LONG_TTL).await.expect("publish");
    assert_eq!((worker.key(), worker.state()), (key.as_slice(), RegistrationState::Registered));
    proxy.reset_and_refuse_connections();
    other.leases().revoke(worker.lease_id()).await.expect("as if it had expired");
    let (updated, ()) = tokio::join!(worker.update("busy"), async { proxy.end_fault() });
    drop(updated);
    assert_eq!(other.kv().wait_for(key.clone(), WAIT_TIMEOUT).await.expect("it is back").value, b"busy");
    ours.close().await.expect("close");
    assert_eq!((other.kv().get(key).await.expect("get"), worker.state()), (None, RegistrationState::Deregistered));
}

#[tokio::test]
async fn the_newer_publication_wins_unless_it_is_exclusive_and_no_error_reveals_a_value() {
    let (server, ours) = server_and_client().await;
    let (other, exclusive) = (client_of(&server).await.kv(), PublishOptions::new().exclusive(true));
    let older = ours.kv().publish("/a", "s3cret", LONG_TTL).await.expect("publish");
    let refused = other.publish_with("/a", "other", LONG_TTL, exclusive).await.expect_err("the key exists");
    let newer = other.publish("/a", "s3cret too", LONG_TTL).await.expect("publish");
    eventually(WAIT_TIMEOUT, "the conflict", async || (older.state() == RegistrationState::Conflict).then_some(()))
        .await;
    let lost = older.update("mine").await.expect_err("the key is the other's");
    assert_eq!([refused.kind(), lost.kind()], [ErrorKind::AlreadyExists, ErrorKind::Conflict]);
    assert!(!format!("{refused} {lost} {newer:?}").contains("s3cret"));
    older.unpublish().await.expect("unpublish");
    assert_eq!(other.get("/a").await.expect("get").map(|kv| kv.lease), Some(newer.lease_id()));
    expect_error(ErrorKind::InvalidArgument, newer.update(vec![0; (1 << 20) + 1]).await);
    drop(newer);
    drop(other.publish_with("/a", "again", LONG_TTL, exclusive).await.expect("the client has dropped its own"));
}

#[tokio::test]
async fn a_view_keeps_its_keys_during_an_outage_and_catches_up_after_a_compaction() {
    let (server, other) = server_and_client().await;
    let proxy = Proxy::start(server.address());
    let ours = client([proxy.endpoint()]).await;
    put_keys(&other, &["/w/1", "/w/2", "/x"]).await;
    let view = ours.kv().view(Range::prefix("/w/")).expect("view");
    let min_keys = 2;
    view.wait_synced(min_keys).await.expect("synced");
    let mut changes = view.changes();
    assert_eq!(changes.next().await.expect("the first read"), view.revision());
    let revision = other.kv().put("/w/1", "new").await.expect("put");
    assert_eq!(changes.next().await.expect("a change"), revision);
    assert_eq!(view.get("/w/1").expect("loaded").expect("shown").value, b"new");
    assert_eq!((view.get("/x").expect("loaded"), view.len().expect("loaded")), (None, 2));

    proxy.reset_and_refuse_connections();
    // The age is how long changes may have been missing from the view.
    eventually(WAIT_TIMEOUT, "the age grows", async || (!view.age().is_zero()).then_some(())).await;
    other.kv().delete("/w/1").await.expect("delete");
    let last = put_keys(&other, &["/w/3", "/x"]).await[1];
    server.client().await.kv_client().compact(last, None).await.expect("compact");
    assert_eq!(key_names(&view.list().expect("loaded")), ["/w/1", "/w/2"]);
    proxy.end_fault();
    wait_for_view_keys(&view, &["/w/2", "/w/3"]).await;
    eventually(WAIT_TIMEOUT, "it is current", async || view.age().is_zero().then_some(())).await;
    expect_error(ErrorKind::InvalidArgument, ours.kv().view(Range::prefix("/w/").limit(1)));
    ours.close().await.expect("close");
    expect_error(ErrorKind::Closed, view.wait_synced(5).await);
    assert_eq!(view.len().expect("loaded"), 2);
}

#[tokio::test]
async fn of_many_who_create_a_key_one_succeeds_and_those_who_wait_get_its_value() {
    let (_server, ours) = server_and_client().await;
    let kv = ours.kv();
    for timeout in [Duration::ZERO, Duration::from_millis(20)] {
        let error = kv.wait_for("/ready", timeout).await.expect_err("it does not exist");
        assert_eq!((error.kind(), error.key()), (ErrorKind::DeadlineExceeded, Some("/ready")), "{error}");
    }
    let lease = ours.lease(LONG_TTL).await.expect("lease");
    let creating = async {
        eventually(WAIT_TIMEOUT, "the watch", async || (!ours.status().watches.is_empty()).then_some(())).await;
        join_all((0..10).map(|n| kv.put_if_absent("/ready", n.to_string(), lease.id()))).await
    };
    let (awaited, created) = tokio::join!(kv.wait_for("/ready", Duration::MAX), creating);
    let awaited = awaited.expect("it has appeared");
    let revisions: Vec<i64> = created.into_iter().filter_map(|result| result.expect("no error")).collect();
    assert_eq!((revisions, awaited.lease), (vec![awaited.mod_revision], lease.id()));
    assert_eq!(kv.wait_for("/ready", WAIT_TIMEOUT).await.expect("it exists"), awaited);
    let (closed, _) = tokio::join!(kv.wait_for("/never", Duration::MAX), ours.close());
    expect_error(ErrorKind::Closed, closed);
}

#[tokio::test]
async fn waiting_for_keys_without_permission_fails() {
    let server = Server::with_restricted_user().await;
    let kv = client_of_user(&server).await.kv();
    expect_error(ErrorKind::PermissionDenied, kv.wait_for("/foreign", WAIT_TIMEOUT).await);
    expect_error(ErrorKind::PermissionDenied, kv.view("/foreign").expect("view").wait_synced(0).await);
    assert_eq!(kv.publish("/foreign", "", LONG_TTL).await.expect_err("denied").kind(), ErrorKind::PermissionDenied);
}

#[tokio::test]
async fn a_view_answers_only_after_its_first_read_unless_its_client_is_lazy() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    put_keys(&client, &["/w/1"]).await;
    // This runtime has one thread, so the views' tasks cannot run before the next await.
    let (keys, service) = (client.kv().view("/w/1").expect("view"), client.service_view("api").expect("view"));
    let errors = [keys.get("/w/1").err(), keys.list().err(), keys.len().err(), keys.is_empty().err()];
    for error in errors.into_iter().chain([service.instances().err()]) {
        let error = error.expect("it has not loaded");
        assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("wait_synced"), "{error}");
    }
    keys.wait_synced(0).await.expect("synced");
    assert_eq!(keys.len().expect("loaded"), 1);

    let config = gocore_etcd_core::ClientConfig::new([server.endpoint()]).lazy(true);
    let lazy = gocore_etcd_core::Client::connect(config).await.expect("lazy");
    assert!(lazy.kv().view("/w/1").expect("view").is_empty().expect("a lazy client starts without etcd"));
}
