//! Links that are slow but work, and members that answer but do not.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Range, WatchUpdate};
use tokio::time::{sleep, timeout};

use super::fleet::assert_normal_load;
use crate::checks::logins;
use crate::network::Direction;
use crate::random;
use crate::world::{World, report_violation};

const CLIENT: &str = "client";
const FAULT_DURATION: Duration = Duration::from_secs(90);
/// How soon a view leaves a member that applies nothing.
const MAX_LAG: Duration = Duration::from_secs(30);

pub(super) async fn run(world: World) {
    let has_three_members = world.cluster.member_count() == 3;
    let fault = random::number(0..if has_three_members { 6 } else { 4 });
    let mut config = world.config(CLIENT);
    if fault < 4 && random::happens(0.2) {
        world
            .balancers
            .set("lb", (0..world.cluster.member_count()).map(|member| (world.cluster.clone(), member)).collect());
        config = world.with_user(ClientConfig::new([format!("lb.{CLIENT}:2379")]));
    }
    let client = Client::connect(config).await.expect("etcd is healthy");
    let leadership = client.campaign("e", "me", Duration::ZERO).await.expect("etcd is healthy");
    sleep(random::millis(100..30_000)).await;
    match fault {
        0 => long_round_trips(&world, &client).await,
        1 => beside_a_watch(&client, large_snapshot(&world, &client)).await,
        2 => beside_a_watch(&client, large_put(&world, &client)).await,
        3 => put_during_large_events(&world, &client).await,
        4 => member_that_applies_nothing(&world, &client).await,
        _ => member_that_has_long_been_silent(&world, &client).await,
    }
    if !leadership.is_leader() {
        report_violation(format!("a leadership was lost: {:?}", leadership.loss_reason()));
    }
    sleep(FAULT_DURATION + Duration::from_secs(20)).await;
    assert_normal_load(1).await;
    logins::assert_possible(&world, [&client]).await;
}

async fn long_round_trips(world: &World, client: &Client) {
    let view = client.kv().view(Range::prefix("flags/")).expect("the client is open");
    sleep(Duration::from_secs(1)).await;
    let round_trip = Duration::from_millis(3001) - random::millis(1..2500);
    for member in 0..world.cluster.member_count() {
        world.cluster.delay(CLIENT, member, round_trip / 2, FAULT_DURATION);
    }
    sleep(FAULT_DURATION / 2).await;
    // By now the client has adapted.
    for number in 1..=4 {
        let written = client.kv().put(format!("flags/{number}"), "").await;
        sleep(Duration::from_secs(5)).await;
        if written.is_err() || view.len().ok() != Some(number) || !view.age().is_zero() {
            report_violation(format!("with round trips of {round_trip:.1?}: {written:?}, {:?}", client.status()));
        }
    }
}

/// Limits the bandwidth so that `bytes` take longer than the timeouts of requests and pings. Returns how long.
fn throttle(world: &World, bytes: u32) -> Duration {
    let duration = random::millis(9000..25_000);
    world.cluster.throttle(CLIENT, duration / bytes);
    duration
}

/// The heartbeats of a watch may wait behind `transfer`, which is no disconnection.
async fn beside_a_watch(client: &Client, transfer: impl Future<Output = ()>) {
    let mut watch = client.kv().watch("quiet").expect("the client is open");
    while watch.next().await.expect("etcd is healthy") != WatchUpdate::Connected(true) {}
    tokio::select! {
        () = transfer => {}
        update = watch.next() => report_violation(format!("a large message has disturbed a watch: {update:?}")),
    }
}

/// Another client writes 500,000 bytes.
async fn write_routes(world: &World) {
    let writer = world.client("writer").await;
    for number in 0..10 {
        writer.kv().put(format!("routes/{number}"), vec![0; 50_000]).await.expect("etcd is healthy");
    }
}

async fn put_during_large_events(world: &World, client: &Client) {
    let view = client.kv().view(Range::prefix("routes/")).expect("the client is open");
    sleep(Duration::from_secs(15)).await;
    throttle(world, 500_000);
    write_routes(world).await;
    view.wait_synced(1).await.expect("the client is open");
    sleep(Duration::from_millis(200)).await;
    if let Err(error) = client.kv().with_timeout(Duration::from_secs(1)).put("k", "").await {
        report_violation(format!("a put has waited behind the events of a watch: {error}"));
    }
}

async fn large_snapshot(world: &World, client: &Client) {
    write_routes(world).await;
    let duration = throttle(world, 500_000);
    let view = client.kv().view(Range::prefix("routes/")).expect("the client is open");
    if timeout(duration + Duration::from_secs(5), view.wait_synced(10)).await.is_err() {
        report_violation(format!("a view has not got a snapshot that takes {duration:.1?}"));
    }
}

async fn large_put(world: &World, client: &Client) {
    let duration = throttle(world, 500_000);
    if let Err(error) = client.kv().with_timeout(2 * duration).put("large", vec![0; 500_000]).await {
        report_violation(format!("a put that takes {duration:.1?} has failed: {error}"));
    }
}

pub(super) fn member_of_streams(client: &Client) -> usize {
    client.status().endpoints.iter().position(|endpoint| endpoint.in_use).expect("the client has streams")
}

async fn member_that_applies_nothing(world: &World, client: &Client) {
    let view = client.kv().view(Range::prefix("flags/")).expect("the client is open");
    sleep(random::millis(1000..20_000)).await;
    let member = member_of_streams(client);
    world.cluster.lag(member, FAULT_DURATION);
    world.cluster.put_or_delete_key("flags/", 0, /* deletes */ false);
    if timeout(MAX_LAG, view.wait_synced(1)).await.is_err() {
        report_violation(format!("a view is still at a member that has applied nothing for {MAX_LAG:?}"));
    }
    world.cluster.lag(member, Duration::ZERO);
}

async fn member_that_has_long_been_silent(world: &World, client: &Client) {
    let write_to_all = async || {
        for _ in 0..60 {
            if let Err(error) = client.kv().put("k", "").await {
                report_violation(format!("a write has gone to a member that has long been silent: {error}"));
            }
        }
    };
    write_to_all().await;
    let member = (member_of_streams(client) + 1) % 3;
    for direction in [Direction::ToMember, Direction::ToClient] {
        world.cluster.silence(CLIENT, member, direction, FAULT_DURATION, /* breaks */ true);
    }
    sleep(random::millis(13_000..60_000)).await;
    write_to_all().await;
}
