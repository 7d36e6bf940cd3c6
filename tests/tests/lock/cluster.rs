//! Members of a cluster that fail or lag behind: lock holders and waiters use the other members, and nothing is lost.
//! Requests that a frozen member executes late are tested in simulated time (`tests/simulation/src/scenarios/late.rs`).

use std::time::Duration;

use gocore_etcd_core::Client;
use gocore_etcd_tests::fixtures::without_timers;
use gocore_etcd_tests::{Cluster, eventually, needs};
use tokio::time::{Instant, sleep_until};

use crate::fixtures::{WAIT_TIMEOUT, assert_still_owns, client};
use crate::lock_or_election::{KINDS, Kind, acquisition_result};

const TTL: Duration = Duration::from_secs(10);

#[tokio::test]
async fn owners_and_waiters_outlive_every_member_and_every_leader_for_longer_than_the_ttl() {
    let mut cluster = Cluster::start(3).await;
    let (holder, waiting_client) = (client(cluster.endpoints()).await, client(cluster.endpoints()).await);
    let start_time = Instant::now();
    let (mut ownerships, mut waiters) = (Vec::new(), Vec::new());
    for kind in KINDS {
        let owned = kind.acquire(&holder, "k", TTL).await.expect("free");
        ownerships.push((owned.token(), owned));
        waiters.push(kind.spawn_acquire(&waiting_client, "k", TTL));
        kind.until_contenders(&cluster.client(0).await, "k", 2).await;
    }
    let assert_all_still_owned = async || {
        for (token, owned) in &ownerships {
            assert_still_owns(owned, *token).await;
        }
    };
    // Each member is killed once, including the leader and those that serve the clients.
    for member in 0..cluster.size() {
        let was_leader = cluster.leader().await == member;
        cluster.kill(member);
        if was_leader {
            cluster.leader_other_than(member).await;
        }
        assert_all_still_owned().await;
        cluster.restart(member).await;
    }
    sleep_until(start_time + TTL + TTL / 5).await;
    assert_all_still_owned().await;
    for ((token, owned), waiter) in ownerships.iter().zip(waiters) {
        assert!(!waiter.is_finished(), "the waiter does not wait: {:?}", acquisition_result(waiter).await);
        owned.release().await.expect("release");
        let next = acquisition_result(waiter).await.expect("the waiter has kept its place");
        assert!(next.is_held() && next.token() > *token);
    }
}

/// Returns when the client's requests alternate between its two members, and the next one does not go to `other`.
async fn until_just_asked(cluster: &Cluster, ours: &Client, other: usize) {
    let reads = async || cluster.server(other).metrics().await.requests_of("Range");
    let mut went_to_other = Vec::new();
    while !went_to_other.ends_with(&[true, false, true, false, true]) {
        let before = reads().await;
        ours.kv().get("/whatever").await.expect("get");
        went_to_other.push(reads().await > before);
    }
}

/// That member would be asked next, but it does not know of the release.
#[tokio::test]
async fn a_member_that_lags_behind_is_not_asked_whose_turn_it_is() {
    needs!(Linux);
    let cluster = Cluster::start(3).await;
    let (leader, lagging) = (cluster.leader().await, cluster.follower().await);
    let (holder, etcd) = (client([cluster.endpoints()[leader].clone()]).await, cluster.client(leader).await);
    let ttl = Duration::from_secs(600);
    let held = holder.lock("k", ttl).await.expect("lock");
    // The waiter's streams can only go to the leader.
    cluster.proxy(lagging).refuse();
    let waiting_client = client([leader, lagging].map(|member| cluster.endpoints()[member].clone())).await;
    let waiter = Kind::Lock.spawn_acquire(&waiting_client, "k", ttl);
    Kind::Lock.until_contenders(&etcd, "k", 2).await;
    let metrics = async |member| cluster.server(member).metrics().await;
    // Each client watches the record of its session, the holder its own key, and the waiter its predecessor.
    eventually(WAIT_TIMEOUT, "all watches exist", async || (metrics(leader).await.watchers() == 4).then_some(())).await;
    cluster.proxy(lagging).end_fault();
    let are_healthy = async || waiting_client.status().endpoints.iter().all(|it| it.state == "healthy").then_some(());
    eventually(WAIT_TIMEOUT, "both members are used", are_healthy).await;

    // A read that takes a second would rightly be sent to the other member too.
    without_timers(async {
        until_just_asked(&cluster, &waiting_client, leader).await;
        let before = metrics(lagging).await;

        cluster.isolate(lagging);
        held.unlock().await.expect("unlock");
        // The lock is kept, because its withdrawal would be a transaction too.
        let lock = acquisition_result(waiter).await.expect("its turn");
        assert_eq!(metrics(lagging).await.requests_of("Txn"), before.requests_of("Txn"));
        assert!(lock.is_held());
    })
    .await;
}
