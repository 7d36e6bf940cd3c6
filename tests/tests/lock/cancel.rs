//! A call that is dropped at any await leaves nothing behind, and other clients can acquire the lock or leadership.

use std::time::Duration;

use gocore_etcd_core::{Client, Range};
use gocore_etcd_tests::fixtures::{dropped_at_every_await, poll_at_most};
use gocore_etcd_tests::{Proxy, Server};
use tokio::time::timeout;

use crate::fixtures::{SHORT_WAIT, WAIT_TIMEOUT, client, client_of};
use crate::lock_or_election::{Kind, for_lock_and_election};

const TTL: Duration = Duration::from_secs(20);

#[tokio::test]
async fn an_attempt_or_a_waiter_dropped_at_any_await_leaves_nothing_behind() {
    let server = Server::plain().await;
    let (other, etcd, warm) = (client_of(&server).await, server.client().await, client_of(&server).await);
    // With this lock, `warm` already has a session. A "cold" client is new and must create one first.
    let _neighbour = warm.lock("neighbour", TTL).await.expect("lock");
    for_lock_and_election(async |kind| {
        let nothing_is_left = async || {
            kind.until_contenders(&etcd, "k", 0).await;
            kind.until_free(&other, "k", TTL).await;
        };
        let acquire = async |client: Client| kind.acquire(&client, "k", TTL).await.expect("free");
        drop(dropped_at_every_await("cold", async || client_of(&server).await, acquire, nothing_is_left).await);
        nothing_is_left().await;

        let held = kind.acquire(&other, "held", TTL).await.expect("free");
        for polls in 0..8 {
            let waited = poll_at_most(kind.acquire(&warm, "held", TTL), polls, SHORT_WAIT).await;
            assert!(waited.is_none(), "it is held by another");
            kind.until_contenders(&etcd, "held", 1).await;
        }
        assert!(held.is_held());
    })
    .await;
}

#[tokio::test]
async fn a_release_dropped_at_any_await_is_finished_in_the_background() {
    let server = Server::plain().await;
    let (etcd, client) = (server.client().await, client_of(&server).await);
    for_lock_and_election(async |kind| {
        for polls in 0..6 {
            let owned = kind.acquire(&client, "k", TTL).await.expect("free");
            let released = poll_at_most(owned.release(), polls, SHORT_WAIT).await;
            assert!(polls == 0 || !owned.is_held(), "from the beginning of the call on it is not held");
            drop(owned);
            kind.until_contenders(&etcd, "k", 0).await;
            released.unwrap_or(Ok(())).expect("release");

            let owned = kind.acquire(&client, "k", TTL).await.expect("free");
            drop(poll_at_most(owned.release(), polls, SHORT_WAIT).await);
            if polls > 0 {
                // The key is deleted although `release` is not called again and `owned` is not dropped.
                kind.until_contenders(&etcd, "k", 0).await;
            }
            owned.release().await.expect("called again");
            assert_eq!(kind.contenders(&etcd, "k").await, Vec::<String>::new());
        }
    })
    .await;
}

#[tokio::test]
async fn calls_that_time_out_on_a_slow_network_do_not_keep_others_from_a_free_lock() {
    let server = Server::plain().await;
    let (proxy, etcd) = (Proxy::start(server.address()), server.client().await);
    let ours = client([proxy.endpoint()]).await;
    let _neighbour = ours.lock("neighbour", TTL).await.expect("lock");
    let delay = Duration::from_millis(100);
    proxy.delay(delay);
    let impatient = async {
        loop {
            timeout(delay, ours.lock("polled", TTL)).await.expect_err("a round trip takes longer");
        }
    };
    let patient = for_lock_and_election(async |kind| {
        for _ in 0..3 {
            let owned = timeout(WAIT_TIMEOUT, kind.acquire(&ours, "free", TTL)).await.expect("in time");
            owned.expect("free").release().await.expect("release");
        }
    });
    tokio::select! { () = impatient => {}, () = patient => {} }
    Kind::Lock.until_contenders(&etcd, "polled", 0).await;
}

#[tokio::test]
async fn calls_that_time_out_one_after_another_use_the_same_fence() {
    let server = Server::plain().await;
    let (proxy, other) = (Proxy::start(server.address()), client_of(&server).await);
    let (ours, etcd) = (client([proxy.endpoint()]).await, server.client().await);
    let _neighbour = ours.lock("neighbour", TTL).await.expect("lock");
    for _ in 0..3 {
        proxy.hold_responses();
        tokio::select! {
            locked = ours.lock("k", TTL) => panic!("no response arrives: {locked:?}"),
            _ = Kind::Lock.until_contenders(&etcd, "k", 1) => {}
        }
        proxy.end_fault();
        let lock = ours.try_lock("k", TTL).await.expect("it waits for the withdrawal").expect("free");
        lock.unlock().await.expect("unlock");
    }
    let keys = other.kv().list(Range::prefix("/go-core/.gocore/sessions/")).await.expect("list").kvs;
    assert_eq!(keys.iter().map(|kv| kv.version).collect::<Vec<_>>(), [1, 3], "the record and one fence");
}
