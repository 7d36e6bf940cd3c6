//! How a registration ends: deregistered, dropped, closed with its client, cancelled, or while etcd is unavailable.

use std::time::{Duration, Instant};

use etcd_client::Permission;
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, RegistrationState};
use gocore_etcd_tests::fixtures::{as_user, dropped_at_every_await};
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::fixtures::{KEY, LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client, client_of, stored_value_and_lease};

#[tokio::test]
async fn dropping_a_registration_or_closing_its_client_deregisters() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    drop(ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register"));
    eventually(WAIT_TIMEOUT, "it is gone", async || stored_value_and_lease(&etcd).await.is_none().then_some(())).await;
    let registration = ours.register(billing_descriptor("a:2"), LONG_TTL).await.expect("register");
    ours.close().await.expect("close");
    assert_eq!(stored_value_and_lease(&etcd).await, None, "gone by the time that closing ends");
    assert_eq!(registration.state(), RegistrationState::Deregistered);
    assert_eq!(etcd.lease_client().leases().await.expect("leases").leases().len(), 0);
    registration.deregister().await.expect("it is gone already");
}

#[tokio::test]
async fn while_etcd_is_unavailable_deregistering_times_out_and_reports_that_the_lease_will_expire() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let config = ClientConfig::new([proxy.endpoint()]).request_timeout(Duration::from_secs(1));
    let ours = Client::connect(config).await.expect("connect");
    let registration = ours.register(billing_descriptor("a:1"), Duration::from_secs(3)).await.expect("register");
    proxy.black_hole();
    let start_time = Instant::now();
    let error = registration.deregister().await.expect_err("etcd is unavailable");
    assert!(start_time.elapsed() < Duration::from_secs(5), "{:?}", start_time.elapsed());
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded);
    assert!(error.to_string().contains("the lease expires") && error.maybe_applied(), "{error}");
    assert_eq!(registration.deregister().await.expect_err("the first result").to_string(), error.to_string());
    let etcd = server.client().await;
    eventually(WAIT_TIMEOUT, "it has ended by itself", async || {
        stored_value_and_lease(&etcd).await.is_none().then_some(())
    })
    .await;
}

#[tokio::test]
async fn an_attempt_that_is_dropped_at_any_await_leaves_nothing_behind() {
    let server = Server::plain().await;
    let etcd = server.client().await;
    let registration = dropped_at_every_await(
        "register",
        async || client([server.endpoint()]).await,
        async |client| client.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register"),
        async || {
            let nothing_is_left = async || {
                let leases = etcd.lease_client().leases().await.expect("leases").leases().len();
                (stored_value_and_lease(&etcd).await.is_none() && leases == 0).then_some(())
            };
            eventually(WAIT_TIMEOUT, "no key and no lease", nothing_is_left).await;
        },
    );
    registration.await.deregister().await.expect("deregister");
}

#[tokio::test]
async fn a_denied_removal_names_the_denial_and_its_key() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    let config = as_user([server.endpoint()], server.auth().expect("a user")).request_timeout(Duration::from_secs(4));
    let ours = Client::connect(config).await.expect("connect");
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let publication = ours.kv().publish("/go-core/colour", "green", LONG_TTL).await.expect("publish");
    let lease = ours.lease(LONG_TTL).await.expect("lease");
    ours.kv().put_under("/go-core/leased", "", lease.id()).await.expect("put");
    server.grant_permission(Permission::read("/go-core/").with_prefix()).await;

    let results = tokio::join!(registration.deregister(), publication.unpublish(), lease.release());
    for (result, key) in [(results.0, Some(KEY)), (results.1, Some("/go-core/colour")), (results.2, None)] {
        let error = result.expect_err("denied");
        assert_eq!((error.kind(), error.key()), (ErrorKind::DeadlineExceeded, key), "{error}");
        let message = error.to_string();
        assert!(message.contains("permission denied") && !message.contains("unavailable"), "{error}");
    }
}

#[tokio::test]
async fn a_write_that_closing_ends_may_have_been_applied_only_if_it_was_sent() {
    let server = Server::plain().await;
    let (proxy, etcd) = (Proxy::start(server.address()), server.client().await);
    let ours = client([proxy.endpoint()]).await;
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let publication = ours.kv().publish("/colour", "green", LONG_TTL).await.expect("publish");
    proxy.hold_responses();
    let close_once_applied = async {
        let are_applied = async || {
            let found = etcd.kv_client().get("/colour", None).await.expect("get");
            (found.kvs()[0].value() == b"red" && stored_value_and_lease(&etcd).await.is_none()).then_some(())
        };
        eventually(WAIT_TIMEOUT, "both writes are applied", are_applied).await;
        ours.close_within(Duration::ZERO).await.expect_err("no answer");
    };
    let (paused, updated, ()) = tokio::join!(registration.pause(), publication.update("red"), close_once_applied);
    for error in [paused.expect_err("closed"), updated.expect_err("closed")] {
        assert_eq!((error.kind(), error.maybe_applied()), (ErrorKind::Closed, true), "{error}");
    }
    for late in [registration.pause().await, publication.update("red").await, publication.update("blue").await] {
        let error = late.expect_err("closed");
        assert_eq!((error.kind(), error.maybe_applied()), (ErrorKind::Closed, false), "{error}");
    }
}
