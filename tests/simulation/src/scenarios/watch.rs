//! Watches of keys that change while watches are interrupted. Only a compaction causes a snapshot after the first: the
//! store is never restored to an earlier state, and too few changes wait for a consumer to count as slow.

use std::time::Duration;

use gocore_etcd_core::{Range, WatchUpdate};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use crate::checks::history::{History, WatchCheck};
use crate::checks::staleness::{MAX_UNNOTICED_DELAY, Staleness};
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

pub(super) const PREFIX: &str = "watched/";
/// How long before the end consumers stop causing delays, so that they can read everything.
pub(super) const CATCH_UP_TIME: Duration = Duration::from_secs(50);

pub(super) async fn run(world: World) {
    with_watchers(world, observe).await;
}

/// Watchers, and writers that are not affected by the faults of the watchers' network.
pub(super) async fn with_watchers<F: Future<Output = ()> + Send + 'static>(
    world: World,
    observe: fn(World, String, String, History, Instant) -> F,
) {
    world.cluster.lag(random::number(0..world.cluster.member_count()), random::millis(1..500));
    let history = History::new(&world);
    let clients: Vec<_> = (0..random::number(1..4)).map(|number| format!("client{number}")).collect();
    let fault_duration = random::millis(5_000..60_000);
    // The 60 s allow for the longest fault, the longest backoff, and time to read everything.
    let end = Instant::now() + fault_duration + Duration::from_secs(60);
    let mut running = JoinSet::new();
    for name in &clients {
        for number in 0..random::number(1..4) {
            let observing = observe(world.clone(), name.clone(), format!("{name}/{number}"), history.clone(), end);
            running.spawn(world.process(name).run(observing));
        }
    }
    let writer = world.clone();
    let writing = async {
        let until = Instant::now() + fault_duration;
        while Instant::now() < until {
            sleep(random::millis(1..3000)).await;
            for _ in 0..random::number(1..5) {
                writer.cluster.put_or_delete_key(PREFIX, random::number(0..6), random::happens(0.3));
            }
        }
    };
    tokio::join!(writing, faults::inject(&world, &clients, fault_duration));
    running.join_all().await;
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// The watches of `process` may resume at a member that does not have their last update yet.
pub(super) fn reconnect(world: &World, process: &str) {
    (0..world.cluster.member_count()).for_each(|member| world.cluster.reset_connections(process, member));
}

async fn observe(world: World, process: String, name: String, history: History, end: Instant) {
    let client = world.client(&process).await;
    sleep(random::millis(1..5000)).await;
    let mut watch = client.kv().watch(Range::prefix(PREFIX)).expect("the client is open");
    let mut watch_check = WatchCheck::new(&name, PREFIX, &history);
    let mut staleness = Staleness::new(&name, PREFIX, &history, MAX_UNNOTICED_DELAY);
    loop {
        tokio::select! {
            biased;
            update = watch.next() => match update {
                Ok(WatchUpdate::Snapshot { .. })
                    if watch_check.reported_revision() > 0
                        && !watch_check.may_have_lost_changes(world.cluster.compacted_revision()) =>
                {
                    return report_violation(format!("{name} got a snapshot although etcd has its next changes"));
                }
                Ok(update) => watch_check.update(update),
                Err(error) => trace!("{name}: {error}"),
            },
            () = sleep_until(end) => break,
            () = sleep(Duration::from_millis(250)) => {
                staleness.check(&client.status().watches[0], watch_check.reported_revision());
                continue;
            }
        }
        if random::happens(0.1) {
            sleep(random::millis(1..5000)).await;
        } else if random::happens(0.1) && Instant::now() + CATCH_UP_TIME < end {
            reconnect(&world, &process);
        }
    }
    watch_check.assert_all_reported();
    logins::assert_possible(&world, [&client]).await;
    client.close().await.ok();
}
