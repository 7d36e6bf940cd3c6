//! A quiet client does not wait for etcd's timeout if its member is frozen or has no leader, or if the leader changes.

use std::time::Duration;

use gocore_etcd_core::{Client, Range};
use tokio::time::{sleep, timeout};

use crate::random;
use crate::world::{World, report_violation};

/// Well below etcd's timeout of 7 s.
const MAX_DELAY: Duration = Duration::from_secs(3);
/// How soon a watch continues at another member: `docs/monitoring.md`.
const MAX_WATCH_DELAY: Duration = Duration::from_secs(6);

pub(super) async fn run(world: World) {
    let client = world.client("client").await;
    sleep(random::millis(100..60_000)).await;
    match random::number(0..3) {
        0 => grant_that_the_old_leader_never_answers(&world, &client).await,
        1 => view_at_a_frozen_member(&world, &client).await,
        _ => puts_at_a_member_without_a_leader(&world, &client).await,
    }
}

async fn grant_that_the_old_leader_never_answers(world: &World, client: &Client) {
    let write = Duration::from_millis(200);
    world.cluster.slow_writes(write, write);
    let change = async {
        sleep(write / 2).await;
        world.cluster.move_leader();
    };
    let (granted, ()) = tokio::join!(timeout(MAX_DELAY, client.lease(Duration::from_secs(30))), change);
    if !matches!(granted, Ok(Ok(_))) {
        report_violation(format!("a grant has not reached the new leader: {granted:?}"));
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
