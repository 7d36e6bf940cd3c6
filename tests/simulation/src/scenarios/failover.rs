//! A quiet client does not wait for etcd's timeout if its member is frozen or has no leader, or if the leader changes.

use std::time::Duration;

use gocore_etcd_core::{Client, Range, Result};
use tokio::time::{sleep, timeout};

use crate::checks::{leftovers, logins};
use crate::random;
use crate::world::{World, report_violation};

const TTL: Duration = Duration::from_secs(30);
/// Well below etcd's timeout of 7 s.
const MAX_DELAY: Duration = Duration::from_secs(3);
/// How soon a watch continues at another member: `docs/monitoring.md`.
const MAX_WATCH_DELAY: Duration = Duration::from_secs(6);

pub(super) async fn run(world: World) {
    let client = world.client("client").await;
    sleep(random::millis(100..60_000)).await;
    match random::number(0..7) {
        0 => while_the_leader_changes(&world, "a grant", client.lease(TTL)).await,
        1 => {
            let _lock = client.lock("job", TTL).await.expect("etcd is healthy");
            return while_the_leader_changes(&world, "closing", client.close()).await;
        }
        2 => view_at_a_frozen_member(&world, &client).await,
        3 => single_renewal_at_a_frozen_member(&world, &client).await,
        4 => return close_beside_a_frozen_member(&world, &client).await,
        5 => put_after_the_leader_has_died(&world, &client).await,
        _ => puts_at_a_member_without_a_leader(&world, &client).await,
    }
    logins::assert_possible(&world, [&client]).await;
}

/// The old leader never answers the write of `call`.
async fn while_the_leader_changes<T>(world: &World, name: &str, call: impl Future<Output = Result<T>>) {
    let write = Duration::from_millis(200);
    world.cluster.slow_writes(write, write);
    let change = async {
        sleep(write / 2).await;
        world.cluster.move_leader();
    };
    let (result, ()) = tokio::join!(timeout(MAX_DELAY, async { call.await.map(drop) }), change);
    if !matches!(result, Ok(Ok(()))) {
        report_violation(format!("{name} has not reached the new leader: {result:?}"));
    }
}

async fn close_beside_a_frozen_member(world: &World, client: &Client) {
    let lock = client.lock("job", TTL).await.expect("etcd is healthy");
    world.cluster.freeze(random::number(0..3), Duration::from_secs(60));
    // A lock that is dropped has a request of its own.
    let _kept = random::happens(0.5).then_some(lock);
    sleep(random::millis(1..500)).await;
    if let Err(error) = client.close().await {
        report_violation(format!("closing has stayed at a frozen member: {error}"));
    }
    leftovers::assert_none(world);
}

/// Only a client that is connected to the leader can know of its death.
async fn put_after_the_leader_has_died(world: &World, client: &Client) {
    let connected = world.cluster.connected_members("client");
    if connected.contains(&world.cluster.kill_leader(Duration::from_secs(60))) {
        sleep(random::millis(10..900)).await;
        if let Err(error) = client.kv().put("k", "").await {
            report_violation(format!("a put was passed to a leader whose death the client had seen: {error}"));
        }
    }
}

async fn puts_at_a_member_without_a_leader(world: &World, client: &Client) {
    world.cluster.isolate(random::number(0..3), Duration::from_secs(60));
    // By then the member knows that it has no leader.
    sleep(random::millis(2000..20_000)).await;
    for _ in 0..3 {
        if let Err(error) = client.kv().with_timeout(MAX_DELAY).put("k", "").await {
            report_violation(format!("a put has stayed at a member without a leader: {error}"));
        }
    }
}

async fn view_at_a_frozen_member(world: &World, client: &Client) {
    let view = client.kv().view(Range::prefix("flags/")).expect("the client is open");
    sleep(random::millis(1000..30_000)).await;
    // The worst moment is right after a message.
    world.cluster.put_or_delete_key("flags/", 0, /* deletes */ false);
    view.wait_synced(1).await.expect("the client is open");
    world.cluster.freeze(super::links::member_of_streams(client), Duration::from_secs(60));
    world.cluster.put_or_delete_key("flags/", 1, /* deletes */ false);
    if timeout(MAX_WATCH_DELAY, view.wait_synced(2)).await.is_err() {
        report_violation(format!("a view is still at a member that has been frozen for {MAX_WATCH_DELAY:?}"));
    }
}

async fn single_renewal_at_a_frozen_member(world: &World, client: &Client) {
    let leases = client.leases();
    let id = leases.grant(TTL).await.expect("etcd is healthy");
    leases.renew(id).await.expect("etcd is healthy");
    world.cluster.freeze(super::links::member_of_streams(client), Duration::from_secs(60));
    if let Err(error) = leases.renew(id).await {
        report_violation(format!("a renewal has stayed at a frozen member: {error}"));
    }
}
