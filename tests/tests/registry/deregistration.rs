//! How a registration ends: deregistered, dropped, closed with its client, cancelled, or while etcd is unavailable.

use std::time::{Duration, Instant};

use gocore_etcd_core::{ClientConfig, ErrorKind, RegistrationState};
use gocore_etcd_tests::fixtures::dropped_at_every_await;
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::fixtures::{LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client, client_of, stored_value_and_lease};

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
    let ours = gocore_etcd_core::Client::connect(config).await.expect("connect");
    let registration = ours.register(billing_descriptor("a:1"), Duration::from_secs(3)).await.expect("register");
    proxy.black_hole();
    let start_time = Instant::now();
    let error = registration.deregister().await.expect_err("etcd is unavailable");
    assert!(start_time.elapsed() < Duration::from_secs(5), "{:?}", start_time.elapsed());
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded);
    assert!(error.to_string().contains("the lease expires"), "{error}");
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
