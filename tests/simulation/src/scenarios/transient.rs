//! A fault that has ended, or that only one member has, does not spoil a client's next calls.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, RegisterOptions};
use tokio::time::{Instant, sleep};

use crate::checks::logins;
use crate::network::Direction;
use crate::random;
use crate::world::{World, report_violation};

const CLIENT: &str = "client";
const MINUTE: Duration = Duration::from_secs(60);
const MAX_FAILOVER_TIME: Duration = Duration::from_secs(2);

pub(super) async fn run(world: World) {
    let client = world.client(CLIENT).await;
    match random::number(0..4) {
        0 => lease_during_an_outage(&world, &client).await,
        1 => failover_after_a_slow_period(&world, &client).await,
        2 => write_at_a_member_that_is_far_behind(&world, &client).await,
        _ => refused_registration_after_a_conflict(&world, &client).await,
    }
    logins::assert_possible(&world, [&client]).await;
}

async fn lease_during_an_outage(world: &World, client: &Client) {
    let ttl = Duration::from_secs(2);
    world.cluster.cut_off(CLIENT, ttl + random::millis(1..2000));
    let lease = client.lease(ttl).await.expect("etcd is back in time");
    sleep(3 * ttl).await;
    if !lease.is_alive() {
        report_violation("a lease that was granted after an outage is lost".to_owned());
    }
}

async fn failover_after_a_slow_period(world: &World, client: &Client) {
    let (cluster, delay) = (&world.cluster, random::millis(1000..1500));
    (0..cluster.member_count()).for_each(|member| cluster.delay(CLIENT, member, delay, MINUTE / 3));
    slowest_get(client, MINUTE).await;
    let member = cluster.connected_members(CLIENT)[0];
    cluster.silence(CLIENT, member, Direction::ToClient, MINUTE, /* breaks */ true);
    let slowest = slowest_get(client, 2 * MAX_FAILOVER_TIME).await;
    if slowest > MAX_FAILOVER_TIME {
        report_violation(format!("long after a slow period, a read has left a silent member after {slowest:.1?}"));
    }
}

/// Keeps the client busy for `duration`.
async fn slowest_get(client: &Client, duration: Duration) -> Duration {
    let (end, mut slowest) = (Instant::now() + duration, Duration::ZERO);
    while Instant::now() < end {
        let start = Instant::now();
        client.kv().with_timeout(MINUTE).get("k").await.expect("a member answers");
        slowest = slowest.max(start.elapsed());
        sleep(Duration::from_millis(100)).await;
    }
    slowest
}

async fn write_at_a_member_that_is_far_behind(world: &World, client: &Client) {
    // A quiet client keeps only one connection.
    sleep(MINUTE + random::millis(1..10_000)).await;
    world.cluster.refuse_writes(world.cluster.connected_members(CLIENT)[0]);
    if let Err(error) = client.kv().with_timeout(MAX_FAILOVER_TIME).put("k", "").await {
        report_violation(format!("a write has stayed at the one member that refuses it: {error}"));
    }
}

async fn refused_registration_after_a_conflict(world: &World, client: &Client) {
    let (instance, other) = (|address| Descriptor::new("api", "1", address), world.client("other").await);
    let _ours = client.register(instance("ours:80"), MINUTE).await.expect("etcd is healthy");
    let _theirs = other.register(instance("theirs:80"), MINUTE).await.expect("etcd is healthy");
    sleep(random::millis(1..5000)).await;
    let exclusive = RegisterOptions { exclusive: true, timeout: None };
    client.register_with(instance("ours:80"), MINUTE, exclusive).await.expect_err("the id is taken");
    sleep(Duration::from_secs(1)).await;
    let states: Vec<_> = client.status().instances.iter().map(|instance| instance.state).collect();
    if states != ["conflict"] {
        report_violation(format!("another process has taken an instance's id, but the status lists {states:?}"));
    }
}
