//! Health checks: an instance is listed only while its check passes.

use std::future::pending;
use std::time::Duration;

use gocore_etcd_core::{Client, ErrorKind, HealthCheck, RegisterOptions, Registration, RegistrationState, Result};
use gocore_etcd_tests::Server;
use tokio::sync::{mpsc, oneshot};

use crate::fixtures::{
    LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client_of, register_elsewhere, stored_value_and_lease,
    until_registered_with_other_lease, until_state,
};

const INTERVAL: Duration = Duration::from_millis(1);
const NO_LEASE: i64 = 0;

/// The channel through which the test gives the result of one health check.
type ResultSender = oneshot::Sender<std::result::Result<(), &'static str>>;

/// A health check whose results the test supplies. It panics if the test drops a `ResultSender`.
fn scripted_check() -> (HealthCheck, mpsc::UnboundedReceiver<ResultSender>) {
    let (requests_tx, requests) = mpsc::unbounded_channel();
    let check = HealthCheck::new(move || {
        let (answer, answered) = oneshot::channel();
        drop(requests_tx.send(answer));
        async { answered.await.expect("the test lets this check panic") }
    });
    (check.interval(INTERVAL).timeout(LONG_TTL), requests)
}

fn constant_check(outcome: std::result::Result<(), &'static str>) -> HealthCheck {
    HealthCheck::new(move || async move { outcome })
}

async fn register(client: &Client, exclusive: bool, timeout: Duration, check: HealthCheck) -> Result<Registration> {
    client
        .register_checked(
            billing_descriptor("a:1"),
            LONG_TTL,
            RegisterOptions { exclusive, timeout: Some(timeout) },
            check,
        )
        .await
}

#[tokio::test]
async fn an_instance_is_listed_from_its_first_passing_check_until_enough_have_failed() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let (check, mut requests) = scripted_check();
    let options = RegisterOptions::default();
    let registration = ours
        .register_checked_in_background(billing_descriptor("a:1"), LONG_TTL, options, check.failure_threshold(2))
        .expect("register");
    let mut next_check = async || requests.recv().await.expect("another check");
    let first = next_check().await;
    assert_eq!((stored_value_and_lease(&etcd).await, registration.state()), (None, RegistrationState::Recovering));
    first.send(Err("starting")).expect("in time");
    until_state(&registration, RegistrationState::Paused).await;
    next_check().await.send(Ok(())).expect("in time");
    until_registered_with_other_lease(&etcd, "a:1", NO_LEASE).await;

    next_check().await.send(Err("busy")).expect("in time");
    let second = next_check().await;
    registration.resume().await.expect("etcd has the newest state");
    assert!(stored_value_and_lease(&etcd).await.is_some(), "one failure is not enough");
    drop(second); // The check panics, which is the second failure.
    until_state(&registration, RegistrationState::Paused).await;
    registration.resume().await.expect("resume");
    assert_eq!(stored_value_and_lease(&etcd).await, None, "the check fails");

    registration.pause().await.expect("pause");
    next_check().await.send(Ok(())).expect("in time");
    let mut running = next_check().await;
    registration.pause().await.expect("etcd has the newest state");
    assert_eq!(stored_value_and_lease(&etcd).await, None, "the owner has paused it");
    registration.resume().await.expect("resume");
    assert!(stored_value_and_lease(&etcd).await.is_some());

    registration.deregister().await.expect("deregister");
    running.closed().await;
    assert!(requests.recv().await.is_none(), "the checks end with the registration");
}

#[tokio::test]
async fn a_check_that_hangs_has_failed() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let mut is_first = true;
    let check = HealthCheck::new(move || {
        let passes = std::mem::take(&mut is_first);
        async move { if passes { Ok::<_, String>(()) } else { pending().await } }
    });
    let registration =
        register(&ours, false, WAIT_TIMEOUT, check.interval(Duration::from_millis(500))).await.expect("register");
    until_state(&registration, RegistrationState::Paused).await;
    assert_eq!(stored_value_and_lease(&etcd).await, None);
    let hangs = HealthCheck::new(pending::<std::result::Result<(), String>>).timeout(LONG_TTL);
    let registration = register(&ours, false, Duration::from_secs(4), hangs).await.expect("it returns in time");
    assert_eq!(registration.state(), RegistrationState::Paused);
}

#[tokio::test]
async fn the_errors_of_registering_do_not_depend_on_the_check() {
    let mut server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let error = register(&ours, false, WAIT_TIMEOUT, constant_check(Ok(())).interval(Duration::ZERO))
        .await
        .expect_err("no interval");
    assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("check.interval"), "{error}");
    let lease = register_elsewhere(&etcd, "other:2").await;
    for outcome in [Ok(()), Err("down")] {
        let error = register(&ours, true, WAIT_TIMEOUT, constant_check(outcome)).await.expect_err("the id is taken");
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error}");
    }
    let unhealthy = register(&ours, false, WAIT_TIMEOUT, constant_check(Err("down"))).await.expect("register");
    assert_eq!(unhealthy.state(), RegistrationState::Paused);
    assert_eq!(
        stored_value_and_lease(&etcd).await.map(|(_, lease)| lease),
        Some(lease),
        "it replaces no instance before it is healthy"
    );
    let healthy = register(&ours, false, WAIT_TIMEOUT, constant_check(Ok(()))).await.expect("register");
    assert_eq!(stored_value_and_lease(&etcd).await.map(|(_, lease)| lease), Some(healthy.lease_id()));
    server.kill();
    for outcome in [Ok(()), Err("down")] {
        let error =
            register(&ours, false, Duration::from_millis(200), constant_check(outcome)).await.expect_err("no etcd");
        assert_eq!(error.kind(), ErrorKind::DeadlineExceeded, "{error}");
    }
}
