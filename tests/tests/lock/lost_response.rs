//! Requests whose response is lost, or that are abandoned, leave nothing behind and do not affect the session:
//! the lease that the locks of one client with the same TTL share.

use std::time::Duration;

use etcd_client::Permission;
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::{sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, client, client_of, client_with_short_timeout};
use crate::lock_or_election::{Kind, acquisition_result, for_lock_and_election};

const TTL: Duration = Duration::from_secs(20);
/// How long responses are held back: longer than the client waits for the response to a write before it finds out in
/// another way what happened, and shorter than the request timeout.
const RESPONSE_DELAY: Duration = Duration::from_secs(2);

#[tokio::test]
async fn acquire_and_release_succeed_despite_lost_responses_and_abandoned_attempts_leave_no_contender() {
    let server = Server::plain().await;
    let (other, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        let proxy = Proxy::start(server.address());
        let ours = client([proxy.endpoint()]).await;
        let neighbour = kind.acquire(&ours, "neighbour", TTL).await.expect("free");
        let released = kind.acquire(&ours, "released", TTL).await.expect("free");

        proxy.hold_responses();
        let releasing = tokio::spawn(async move { released.release().await });
        let [acquires, gives_up] = ["free", "abandoned"].map(|key| kind.spawn_acquire(&ours, key, TTL));
        for (key, count) in [("released", 0), ("free", 1), ("abandoned", 1)] {
            kind.until_contenders(&etcd, key, count).await;
        }
        gives_up.abort();
        sleep(RESPONSE_DELAY).await;
        // The responses never arrive, because their connections are dropped.
        proxy.drop_connections();
        proxy.end_fault();

        let owned = acquisition_result(acquires).await.expect("it finds out that it is the owner");
        assert_eq!(kind.contenders(&etcd, "free").await.len(), 1, "one contender, not a second one");
        owned.release().await.expect("release");
        let released = timeout(WAIT_TIMEOUT, releasing).await.expect("ended").expect("no panic");
        released.expect("it finds out that it has released it");
        for key in ["released", "free", "abandoned"] {
            kind.until_free(&other, key, TTL).await;
        }
        neighbour.put("/data", "mine").await.expect("the session and its other lock or leadership are still held");
    })
    .await;
}

#[tokio::test]
async fn an_attempt_that_joins_a_failing_session_keeps_its_own_timeout() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let request_timeout = Duration::from_secs(3);
    let ours = client_with_short_timeout(&proxy, request_timeout).await;
    proxy.reset_and_refuse_connections();
    let first = Kind::Lock.spawn_acquire(&ours, "k", TTL);
    // A fixed sleep, so that the second attempt joins a session that soon fails to begin.
    sleep(request_timeout / 2).await;
    let second = Kind::Election.spawn_acquire(&ours, "k", TTL);
    acquisition_result(first).await.expect_err("etcd was unavailable for its whole time");
    proxy.end_fault();
    assert!(acquisition_result(second).await.expect("etcd is back within its time").is_held());
}

#[tokio::test]
async fn an_attempt_whose_lease_expires_while_its_session_starts_gets_another_session() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let ours = client([proxy.endpoint()]).await;
    let (before, now) = (server.metrics().await, async || server.metrics().await);
    // The put of the session's own key (its record) arrives two delays after the grant, when its lease has expired.
    proxy.delay(Duration::from_millis(1600));
    let attempt = Kind::Lock.spawn_acquire(&ours, "k", Duration::from_secs(2));
    let put = async || (now().await.requests_of("Put") > before.requests_of("Put")).then_some(());
    eventually(WAIT_TIMEOUT, "etcd has received the put of the session's key", put).await;
    proxy.end_fault();
    assert!(acquisition_result(attempt).await.expect("in another session").is_held());
    assert!(now().await.requests_of("LeaseGrant") > before.requests_of("LeaseGrant") + 1);
}

/// etcd refuses to delete the key, but still renews its lease.
#[tokio::test]
async fn a_key_that_cannot_be_deleted_ends_the_session_rather_than_being_kept_alive() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write("/go-core/locks/").with_prefix()).await;
    let ours = client_of_user(&server).await;
    let ttl = Duration::from_secs(4);
    let (kept, neighbour) = (ours.lock("kept", ttl).await.expect("lock"), ours.lock("k", ttl).await.expect("lock"));
    // Write permission is enough to renew the lease. The delete has a condition, so it also needs read permission.
    server.grant_permission(Permission::write("/go-core/locks/").with_prefix()).await;
    drop(kept);
    assert!(timeout(ttl / 2, neighbour.lost()).await.is_err(), "it is tried for a TTL");
    timeout(WAIT_TIMEOUT, neighbour.lost()).await.expect("then the session is abandoned");
    let why = neighbour.put("x", "").await.expect_err("lost").to_string();
    assert!(why.contains("could not be deleted within the TTL"), "{why}");
    Kind::Lock.until_contenders(&server.client().await, "kept", 0).await;
}
