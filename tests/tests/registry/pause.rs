//! A paused registration: the instance is not listed, and its owner can resume it.

use std::time::Duration;

use gocore_etcd_core::{Client, DescriptorUpdate, ErrorKind, RegisterOptions, RegistrationState};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{
    KEY, LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client, client_of, register_elsewhere, stored_value_and_lease,
    until_state,
};

async fn until_gone(etcd: &etcd_client::Client) {
    eventually(WAIT_TIMEOUT, "the key is deleted", async || stored_value_and_lease(etcd).await.is_none().then_some(()))
        .await;
}

#[tokio::test]
async fn a_paused_instance_is_gone_and_comes_back_under_its_lease_with_its_newest_descriptor() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let lease = registration.lease_id();
    let mut changes = registration.changes();
    let mut next = async || timeout(WAIT_TIMEOUT, changes.next()).await.expect("a change");
    assert_eq!(next().await, Some(RegistrationState::Registered));
    for address in ["b:2", "c:3"] {
        registration.pause().await.expect("pause");
        registration.pause().await.expect("it is paused");
        assert_eq!((stored_value_and_lease(&etcd).await, next().await), (None, Some(RegistrationState::Paused)));
        let address = DescriptorUpdate { address: Some(address.into()), ..DescriptorUpdate::default() };
        registration.update(address.clone()).await.expect("kept for later");
        assert_eq!((stored_value_and_lease(&etcd).await, registration.state()), (None, RegistrationState::Paused));
        registration.resume().await.expect("resume");
        registration.resume().await.expect("it is not paused");
        let (value, stored_lease) = stored_value_and_lease(&etcd).await.expect("it is back");
        assert!(value.contains(&address.address.expect("one")) && stored_lease == lease, "{value}");
        assert_eq!(next().await, Some(RegistrationState::Registered));
    }
    registration.pause().await.expect("pause");
    registration.deregister().await.expect("deregister");
    let ttl_left = etcd.lease_client().time_to_live(lease, None).await.expect("an answer").ttl();
    assert_eq!((ttl_left, registration.state()), (-1, RegistrationState::Deregistered), "its lease is revoked");
    assert_eq!(registration.resume().await.expect_err("it has ended").kind(), ErrorKind::Closed);
}

#[tokio::test]
async fn whoever_has_taken_the_id_meanwhile_keeps_it() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    registration.pause().await.expect("pause");
    let lease = register_elsewhere(&etcd, "b:2").await;
    registration.pause().await.expect("it does not matter yet");
    let error = registration.resume().await.expect_err("it is taken");
    assert_eq!((error.kind(), error.op(), error.key()), (ErrorKind::Conflict, "registration.resume", Some(KEY)));
    assert!(error.to_string().contains("b:2"), "{error}");
    assert_eq!(registration.state(), RegistrationState::Conflict);
    registration.deregister().await.expect("nothing is left of it");
    assert_eq!(stored_value_and_lease(&etcd).await.expect("the other one").1, lease);
}

#[tokio::test]
async fn late_writes_and_a_new_lease_do_not_restore_a_paused_instance() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let lease = registration.lease_id();
    registration.pause().await.expect("pause");
    // A write of this registration that arrives late.
    let late = etcd_client::PutOptions::new().with_lease(lease);
    etcd.kv_client().put(KEY, "late", Some(late)).await.expect("put");
    until_gone(&etcd).await;
    // The instance's lease is revoked.
    etcd.lease_client().revoke(lease).await.expect("revoke");
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_eq!((stored_value_and_lease(&etcd).await, registration.state()), (None, RegistrationState::Paused));
    registration.resume().await.expect("under a new lease");
    assert_ne!(stored_value_and_lease(&etcd).await.expect("it is back").1, lease);
}

#[tokio::test]
async fn while_etcd_is_unavailable_a_pause_is_remembered() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, etcd) = (client([proxy.endpoint()]).await, server.client().await);
    let registration = ours.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    proxy.reset_and_refuse_connections();
    let soon = Duration::from_millis(300);
    timeout(soon, registration.pause()).await.expect_err("etcd is unavailable");
    assert!(stored_value_and_lease(&etcd).await.is_some());
    proxy.end_fault();
    until_gone(&etcd).await;
    until_state(&registration, RegistrationState::Paused).await;
    ours.close().await.expect("close");
    assert_eq!(registration.state(), RegistrationState::Deregistered);
}

#[tokio::test]
async fn a_registration_can_be_paused_before_it_has_started() {
    let server = Server::plain().await;
    let ours: Client = client_of(&server).await;
    let registration =
        ours.register_in_background(billing_descriptor("a:1"), LONG_TTL, RegisterOptions::default()).expect("valid");
    registration.pause().await.expect("pause");
    let etcd = server.client().await;
    assert_eq!((stored_value_and_lease(&etcd).await, registration.state()), (None, RegistrationState::Paused));
    registration.resume().await.expect("resume");
    assert!(stored_value_and_lease(&etcd).await.is_some());
}
