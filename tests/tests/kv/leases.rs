//! Leases that a user creates.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, LossReason};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::{Proxy, Server, eventually, repeat_if_stalled};
use tokio::time::timeout;

const TTL: Duration = Duration::from_secs(2);

#[tokio::test]
async fn a_lease_is_kept_alive_until_it_is_released_and_takes_its_keys_with_it() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let lease = client.lease(TTL).await.expect("lease");
    // `put_under` attaches the key to the lease.
    client.kv().put_under("/online/me", "v", lease.id()).await.expect("put");
    // A fixed sleep, longer than the TTL.
    tokio::time::sleep(TTL * 2).await;
    assert!(lease.is_alive() && client.kv().get("/online/me").await.expect("get").is_some());
    let loss = lease.loss();
    lease.release().await.expect("release");
    lease.release().await.expect("the first result again");
    assert!(!lease.is_alive() && !loss.await, "released, not lost");
    assert_eq!(lease.loss_reason(), None);
    assert_eq!(client.kv().get("/online/me").await.expect("get"), None);
}

#[tokio::test]
async fn a_revoked_lease_is_lost_and_one_that_is_dropped_or_whose_client_closes_is_revoked() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let no_lease_left = async || etcd.lease_client().leases().await.expect("leases").leases().is_empty().then_some(());
    let lease = client.lease(TTL).await.expect("lease");
    etcd.lease_client().revoke(lease.id()).await.expect("revoke");
    assert_eq!(lease.loss_reason(), None);
    assert!(timeout(WAIT_TIMEOUT, lease.loss()).await.expect("noticed"), "lost");
    assert_eq!(lease.loss_reason(), Some(LossReason::Deleted));
    lease.release().await.expect("it is gone");
    drop(client.lease(Duration::from_secs(60)).await.expect("lease"));
    eventually(WAIT_TIMEOUT, "the dropped one is revoked", no_lease_left).await;
    let lease = client.lease(Duration::from_secs(60)).await.expect("lease");
    client.close().await.expect("close");
    eventually(WAIT_TIMEOUT, "closing has revoked it", no_lease_left).await;
    assert!(!lease.loss().await && !lease.is_alive());
}

/// When etcd is available again, it extends all leases by their TTL, however long it was unavailable.
#[tokio::test]
async fn a_lease_that_ends_in_an_outage_longer_than_its_ttl_is_revoked_afterwards() {
    let mut server = Server::plain().await;
    let config = ClientConfig::new([server.endpoint()]).request_timeout(TTL / 4);
    let client = Client::connect(config).await.expect("connect");
    let lease = client.lease(TTL).await.expect("lease");
    server.kill();
    drop(lease);
    // A fixed sleep, longer than the TTL.
    tokio::time::sleep(TTL * 2).await;
    server.restart().await;
    let revoked = async || (server.metrics().await.requests_of("LeaseRevoke") > 0).then_some(());
    eventually(WAIT_TIMEOUT, "the lease is revoked", revoked).await;
}

#[tokio::test]
async fn a_lease_is_alive_although_its_grant_has_taken_longer_than_its_ttl() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        let proxy = Proxy::start(server.address());
        let config = ClientConfig::new([proxy.endpoint()]).request_timeout(WAIT_TIMEOUT);
        let client = Client::connect(config).await.expect("connect");
        proxy.hold_requests();
        let mut granting = Box::pin(client.lease(TTL));
        timeout(TTL, &mut granting).await.expect_err("etcd has not got the request");
        proxy.end_fault();
        let lease = granting.await.expect("lease");
        assert!(lease.is_alive());
        client.kv().put_under("/online/me", "", lease.id()).await.expect("put");
    })
    .await;
}
