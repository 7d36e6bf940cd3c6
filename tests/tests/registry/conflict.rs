//! Two owners register the same id: the newer registration wins, and the older owner is notified.

use gocore_etcd_core::{Client, DescriptorUpdate, ErrorKind, RegisterOptions, RegistrationState};
use gocore_etcd_tests::{Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{
    KEY, LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client_of, register_elsewhere, stored_value_and_lease,
    until_registered_with_other_lease, until_state,
};

#[tokio::test]
async fn the_newer_registration_wins_whatever_program_makes_it() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let older = client.register(billing_descriptor("old:1"), LONG_TTL).await.expect("register");
    let mut changes = older.changes();
    assert_eq!(changes.next().await, Some(RegistrationState::Registered));
    let lease = register_elsewhere(&etcd, "new:2").await;
    assert_eq!(timeout(WAIT_TIMEOUT, changes.next()).await.expect("in time"), Some(RegistrationState::Conflict));
    let change = DescriptorUpdate { address: Some("old:3".into()), ..DescriptorUpdate::default() };
    let error = older.update(change).await.expect_err("the id is the other's");
    assert_eq!(error.kind(), ErrorKind::Conflict, "{error}");
    assert!(error.to_string().contains("new:2"), "it names the other's address: {error}");
    older.deregister().await.expect("nothing is left of it");
    assert_eq!((changes.next().await, changes.next().await), (Some(RegistrationState::Deregistered), None));
    let (value, stored_lease) = stored_value_and_lease(&etcd).await.expect("the newer one is untouched");
    assert!(value.contains("new:2") && stored_lease == lease, "{value}");

    let newest = client.register(billing_descriptor("newest:4"), LONG_TTL).await.expect("register");
    let (value, stored_lease) = stored_value_and_lease(&etcd).await.expect("it is there");
    assert!(value.contains("newest:4") && stored_lease == newest.lease_id(), "{value}");
}

#[tokio::test]
async fn a_key_that_an_operator_has_overwritten_is_restored() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let registration = client.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    for value in ["", "{}", r#"{"id":"b-1","name":"billing","address":"by-hand:7"}"#] {
        // `etcdctl put` replaces the key without a lease, or writes it after a delete.
        etcd.kv_client().put(KEY, value, None).await.expect("put");
        let lease = until_registered_with_other_lease(&etcd, "a:1", 0).await;
        until_state(&registration, RegistrationState::Registered).await;
        assert_eq!(registration.lease_id(), lease);
    }
    registration.deregister().await.expect("deregister");
    assert_eq!(stored_value_and_lease(&etcd).await, None);
}

#[tokio::test]
async fn an_exclusive_registration_succeeds_right_after_the_client_has_dropped_its_own() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let exclusive = RegisterOptions { exclusive: true, timeout: Some(WAIT_TIMEOUT) };
    // With many at once, some revocations are still waiting for their turn when the new keys are written.
    let register_and_drop = async |id: usize| {
        for _ in 0..3 {
            let instance = gocore_etcd_core::Descriptor::new("billing", format!("many-{id}"), "a:1");
            drop(client.register_with(instance, LONG_TTL, exclusive).await.expect("the earlier one was dropped"));
        }
    };
    futures_util::future::join_all((0..50).map(register_and_drop)).await;
    let kept = client.register_with(billing_descriptor("a:1"), LONG_TTL, exclusive).await.expect("register");
    let error =
        client.register_with(billing_descriptor("b:2"), LONG_TTL, exclusive).await.expect_err("that one is still held");
    assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error}");
    assert_eq!(stored_value_and_lease(&etcd).await.map(|(_, lease)| lease), Some(kept.lease_id()));
}

#[tokio::test]
async fn an_instance_that_is_registered_again_after_a_conflict_is_no_longer_missing() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let older = client.register(billing_descriptor("old:1"), LONG_TTL).await.expect("register");
    register_elsewhere(&server.client().await, "other:2").await;
    until_state(&older, RegistrationState::Conflict).await;
    assert!(client.metrics().contains("missing{kind=\"instance\"} 1"));
    let _again = client.register(billing_descriptor("old:1"), LONG_TTL).await.expect("register");
    assert!(client.metrics().contains("missing{kind=\"instance\"} 0"));
}

async fn until_status_lists(client: &Client, state: &str) {
    let is_listed = async || client.status().instances.iter().map(|instance| instance.state).eq([state]).then_some(());
    eventually(WAIT_TIMEOUT, &format!("the status lists one instance, as {state}"), is_listed).await;
}

#[tokio::test]
async fn a_conflict_stays_in_the_status_if_registering_again_fails() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let first = client.register(billing_descriptor("ours:1"), LONG_TTL).await.expect("register");
    register_elsewhere(&etcd, "theirs:2").await;
    until_state(&first, RegistrationState::Conflict).await;
    let exclusive = RegisterOptions { exclusive: true, timeout: None };
    client.register_with(billing_descriptor("ours:1"), LONG_TTL, exclusive).await.expect_err("the id is taken");
    until_status_lists(&client, "conflict").await;
}

#[tokio::test]
async fn a_paused_registration_is_out_of_the_status_only_while_a_later_one_runs() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let usual = client.register(billing_descriptor("usual:1"), LONG_TTL).await.expect("register");
    usual.pause().await.expect("pause");
    let stand_in = client.register(billing_descriptor("stand-in:2"), LONG_TTL).await.expect("register");
    until_status_lists(&client, "registered").await;
    stand_in.deregister().await.expect("deregister");
    until_status_lists(&client, "paused").await;
    usual.resume().await.expect("resume");
    until_status_lists(&client, "registered").await;
}

#[tokio::test]
async fn a_paused_registration_leaves_the_key_to_an_earlier_one_until_it_resumes() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let earlier = client.register(billing_descriptor("earlier:1"), LONG_TTL).await.expect("register");
    earlier.pause().await.expect("pause");
    let later = client.register(billing_descriptor("later:2"), LONG_TTL).await.expect("register");
    later.pause().await.expect("pause");
    earlier.resume().await.expect("resume");

    let revision = async || etcd.kv_client().get(KEY, None).await.expect("get").header().expect("header").revision();
    let resumed_at = revision().await;
    // Nothing may happen, also after the registrations have begun to watch their key.
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    assert_eq!(revision().await, resumed_at);
    assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, earlier.lease_id());

    later.resume().await.expect("resume");
    until_state(&earlier, RegistrationState::Conflict).await;
    assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, later.lease_id());
}
