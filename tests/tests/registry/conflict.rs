//! Two owners register the same id: the newer registration wins, and the older one waits until the id is free.

use std::time::Duration;

use gocore_etcd_core::{Client, DescriptorUpdate, ErrorKind, HealthCheck, RegisterOptions, RegistrationState};
use gocore_etcd_tests::{Server, eventually};
use tokio::sync::watch;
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
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(revision().await, resumed_at);
    assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, earlier.lease_id());

    later.resume().await.expect("resume");
    until_state(&earlier, RegistrationState::Conflict).await;
    assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, later.lease_id());
}

#[tokio::test]
async fn a_replaced_process_stands_in_during_each_pause_and_gives_the_id_back() {
    let server = Server::plain().await;
    let (old_client, new_client, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let old = old_client.register(billing_descriptor("old:1"), LONG_TTL).await.expect("register");
    let new = new_client.register(billing_descriptor("new:2"), LONG_TTL).await.expect("register");
    let revision = async || etcd.kv_client().get(KEY, None).await.expect("get").header().expect("header").revision();
    for _ in 0..2 {
        until_state(&old, RegistrationState::Conflict).await;
        new.pause().await.expect("pause");
        until_state(&old, RegistrationState::Registered).await;
        let stands_in_since = revision().await;
        // Nothing may happen, also after the registrations have begun to watch their key.
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert_eq!(revision().await, stands_in_since);
        new.resume().await.expect("resume");
        assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, new.lease_id());
    }
}

#[tokio::test]
async fn an_instance_is_listed_again_each_time_its_id_is_free_as_it_was_changed_meanwhile() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let ours = client.register(billing_descriptor("ours:1"), LONG_TTL).await.expect("register");
    for is_paused in [false, true, false] {
        let theirs = register_elsewhere(&etcd, "theirs:2").await;
        until_state(&ours, RegistrationState::Conflict).await;
        let address = format!("ours:{theirs}");
        let change = DescriptorUpdate { address: Some(address.clone()), ..DescriptorUpdate::default() };
        assert_eq!(ours.update(change).await.expect_err("the id is taken").kind(), ErrorKind::Conflict);
        if is_paused {
            assert_eq!(ours.pause().await.expect_err("the id is taken").kind(), ErrorKind::Conflict);
        }
        assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, theirs);
        etcd.lease_client().revoke(theirs).await.expect("revoke");
        if is_paused {
            until_state(&ours, RegistrationState::Paused).await;
            assert_eq!(stored_value_and_lease(&etcd).await, None);
            ours.resume().await.expect("the id is free");
        }
        until_state(&ours, RegistrationState::Registered).await;
        until_registered_with_other_lease(&etcd, &address, theirs).await;
        assert!(client.metrics().contains("missing{kind=\"instance\"} 0"));
    }
}

#[tokio::test]
async fn of_the_processes_that_wait_for_an_id_one_gets_it_and_keeps_it() {
    let server = Server::plain().await;
    let etcd = server.client().await;
    let mut all = Vec::new();
    for _ in 0..4 {
        all.push(client_of(&server).await.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register"));
    }
    while !all.is_empty() {
        let settled = async || {
            let (_, lease) = stored_value_and_lease(&etcd).await?;
            let waiting = all.iter().filter(|each| each.state() == RegistrationState::Conflict).count();
            let holder = all.iter().position(|each| each.lease_id() == lease);
            holder.filter(|_| waiting == all.len() - 1)
        };
        let holder = eventually(WAIT_TIMEOUT, "one holder, and all others wait", settled).await;
        let stored = etcd.kv_client().get(KEY, None).await.expect("get");
        assert_eq!(stored.kvs()[0].version(), if all.len() == 4 { 4 } else { 1 }, "nobody has replaced the holder");
        all.remove(holder).deregister().await.expect("deregister");
    }
}

#[tokio::test]
async fn a_late_check_replaces_the_holder_from_before_the_start_but_not_a_newer_one() {
    for (is_background, has_successor) in [(false, false), (false, true), (true, false), (true, true)] {
        let server = Server::plain().await;
        let (client, etcd) = (client_of(&server).await, server.client().await);
        register_elsewhere(&etcd, "old:1").await;
        let (health, is_healthy) = watch::channel(false);
        let check =
            HealthCheck::new(move || std::future::ready(if *is_healthy.borrow() { Ok(()) } else { Err("down") }));
        let check = check.interval(Duration::from_millis(10)).timeout(LONG_TTL);
        let (descriptor, options) = (billing_descriptor("ours:2"), RegisterOptions::default());
        let reads = async || server.metrics().await.requests_of("Range");
        let before = reads().await;
        let ours = if is_background {
            let ours = client.register_checked_in_background(descriptor, LONG_TTL, options, check);
            eventually(WAIT_TIMEOUT, "it has read the key", async || (reads().await > before).then_some(())).await;
            ours
        } else {
            client.register_checked(descriptor, LONG_TTL, options, check).await
        };
        let ours = ours.expect("register");
        assert_eq!((ours.state(), reads().await - before), (RegistrationState::Paused, is_background.into()));
        let successor = if has_successor { Some(register_elsewhere(&etcd, "new:3").await) } else { None };
        health.send_replace(true);
        if let Some(successor) = successor {
            until_state(&ours, RegistrationState::Conflict).await;
            assert_eq!(stored_value_and_lease(&etcd).await.expect("it is there").1, successor);
            etcd.lease_client().revoke(successor).await.expect("revoke");
        }
        until_registered_with_other_lease(&etcd, "ours:2", 0).await;
    }
}

#[tokio::test]
async fn a_refused_exclusive_start_and_what_its_own_client_has_replaced_do_not_come_back() {
    let server = Server::plain().await;
    let (client, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let register =
        async |client: &Client| client.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let witness = register(&client_of(&server).await).await;
    let replaced_in_conflict = register(&client).await;
    until_state(&witness, RegistrationState::Conflict).await;
    witness.pause().await.expect_err("the id is taken");
    register_elsewhere(&etcd, "theirs:2").await;
    until_state(&replaced_in_conflict, RegistrationState::Conflict).await;
    let replaced = register(&client).await;
    let last = register(&client).await;
    let exclusive = RegisterOptions { exclusive: true, timeout: None };
    let refused = other.register_in_background(billing_descriptor("b:2"), LONG_TTL, exclusive).expect("valid");
    let ended = [replaced_in_conflict, replaced, refused];
    for each in &ended {
        until_state(each, RegistrationState::Conflict).await;
    }
    last.deregister().await.expect("deregister");
    until_state(&witness, RegistrationState::Paused).await;
    witness.resume().await.expect("nobody else has taken the id");
    assert_eq!(ended.each_ref().map(|each| each.state()), [RegistrationState::Conflict; 3]);
}
