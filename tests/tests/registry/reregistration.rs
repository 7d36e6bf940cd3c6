//! An instance that was not removed by its owner is registered again.

use std::pin::pin;
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, DescriptorUpdate, ErrorKind, RegisterOptions, RegistrationState};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{
    KEY, LONG_TTL, WAIT_TIMEOUT, billing_descriptor, client, client_of, stored_value_and_lease,
    until_registered_with_other_lease, until_state,
};

#[tokio::test]
async fn an_instance_whose_key_is_deleted_or_whose_lease_is_revoked_is_back_under_a_new_lease() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (our_client, etcd) = (client([proxy.endpoint()]).await, server.client().await);
    let registration = our_client.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let mut lease = registration.lease_id();
    for change in ["revoked", "deleted", "deleted and compacted"] {
        match change {
            "revoked" => drop(etcd.lease_client().revoke(lease).await.expect("revoke")),
            "deleted" => drop(etcd.kv_client().delete(KEY, None).await.expect("delete")),
            _ => {
                // Cuts the connection, so that the watch of the key misses the deletion.
                proxy.reset_and_refuse_connections();
                etcd.kv_client().delete(KEY, None).await.expect("delete");
                let put = etcd.kv_client().put("/other", "", None).await.expect("put");
                etcd.kv_client().compact(put.header().expect("a header").revision(), None).await.expect("compact");
                proxy.end_fault();
            }
        }
        let new = until_registered_with_other_lease(&etcd, "a:1", lease).await;
        eventually(WAIT_TIMEOUT, "its owner knows", async || (registration.lease_id() == new).then_some(())).await;
        until_state(&registration, RegistrationState::Registered).await;
        lease = new;
    }
    registration.deregister().await.expect("deregister");
    assert_eq!(stored_value_and_lease(&etcd).await, None);
    let no_lease_left = async || etcd.lease_client().leases().await.expect("leases").leases().is_empty().then_some(());
    eventually(WAIT_TIMEOUT, "no lease is left behind", no_lease_left).await;
}

#[tokio::test]
async fn an_instance_that_expired_during_an_outage_is_back_with_its_newest_descriptor() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let config = ClientConfig::new([proxy.endpoint()]).request_timeout(Duration::from_secs(8));
    let (our_client, etcd) = (Client::connect(config).await.expect("connect"), server.client().await);
    let registration = our_client.register(billing_descriptor("a:1"), Duration::from_secs(2)).await.expect("register");
    let lease = registration.lease_id();
    let mut changes = registration.changes();
    let mut next = async || timeout(WAIT_TIMEOUT, changes.next()).await.expect("in time");
    assert_eq!(next().await, Some(RegistrationState::Registered));
    proxy.black_hole();
    let change = DescriptorUpdate { address: Some("b:2".into()), ..DescriptorUpdate::default() };
    let mut updating = pin!(registration.update(change));
    let reported = async {
        // `Suspect`: a renewal of the lease is overdue.
        assert_eq!(next().await, Some(RegistrationState::Suspect));
        assert_eq!(next().await, Some(RegistrationState::Recovering));
    };
    tokio::select! {
        updated = &mut updating => panic!("the outage was not reported while an update waited: {updated:?}"),
        () = reported => {}
    }
    let error = updating.await.expect_err("etcd is unavailable");
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded, "{error}");
    assert_eq!(registration.info().address, "b:2", "kept for later");
    eventually(WAIT_TIMEOUT, "it has expired", async || stored_value_and_lease(&etcd).await.is_none().then_some(()))
        .await;
    proxy.end_fault();
    until_registered_with_other_lease(&etcd, "b:2", lease).await;
    assert_eq!(next().await, Some(RegistrationState::Registered));
}

#[tokio::test]
async fn an_instance_whose_lease_has_survived_a_restart_is_not_written_again() {
    let mut server = Server::plain().await;
    let our_client = client_of(&server).await;
    let registration = our_client.register(billing_descriptor("a:1"), LONG_TTL).await.expect("register");
    let before = stored_value_and_lease(&server.client().await).await;
    server.restart().await;
    let watched = async || (server.metrics().await.watchers() > 0).then_some(());
    eventually(WAIT_TIMEOUT, "its key is watched again", watched).await;
    until_state(&registration, RegistrationState::Registered).await;
    assert_eq!(stored_value_and_lease(&server.client().await).await, before);
    let metrics = server.metrics().await;
    assert_eq!(["LeaseGrant", "Txn", "Put"].map(|method| metrics.requests_of(method)), [0; 3]);
}

#[tokio::test]
async fn a_registration_whose_response_was_lost_succeeds_within_its_timeout_and_leaves_one_lease() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (our_client, etcd) = (client([proxy.endpoint()]).await, server.client().await);
    for exclusive in [false, true] {
        proxy.hold_responses();
        let before = server.metrics().await.proposals();
        let registering = {
            let our_client = our_client.clone();
            let options = RegisterOptions { exclusive, timeout: Some(WAIT_TIMEOUT) };
            tokio::spawn(async move { our_client.register_with(billing_descriptor("a:1"), LONG_TTL, options).await })
        };
        // The grant was applied, but its response is lost with the connection.
        let granted = async || (server.metrics().await.proposals() > before).then_some(());
        eventually(WAIT_TIMEOUT, "a request was applied", granted).await;
        proxy.drop_connections();
        proxy.end_fault();
        let registration = registering.await.expect("no panic").expect("registered");
        assert_eq!(stored_value_and_lease(&etcd).await.map(|(_, lease)| lease), Some(registration.lease_id()));
        registration.deregister().await.expect("deregister");
        assert_eq!(stored_value_and_lease(&etcd).await, None);
    }
}
