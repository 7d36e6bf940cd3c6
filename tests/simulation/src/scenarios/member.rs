//! One of three members fails, while the others keep working.

use std::time::Duration;

use gocore_etcd_core::{Client, Range, WatchUpdate};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::checks::{leftovers, logins};
use crate::network::Direction;
use crate::world::{World, report_violation};
use crate::{random, trace};

/// How soon a client leaves a member that does not answer its requests.
const DETECTION_TIME: Duration = Duration::from_secs(2);
/// How long the other members may need to elect a leader.
const ELECTION_TIME: Duration = Duration::from_secs(3);
/// The longest pause between two calls. A client learns of a failure from its own requests, and after two calls it has
/// tried every member. During the next second it may still ask the failed member for a new auth token, and asks another
/// member after `DETECTION_TIME`. All of this must fit into `DETECTION_TIME + ELECTION_TIME`.
const MAX_PAUSE_MS: u64 = 1000;
/// How long a call may take that begins after `DETECTION_TIME + ELECTION_TIME`.
const MAX_LATENCY: Duration = Duration::from_millis(100);
/// How soon a watch resumes at another member, after the client has noticed the failure: a member without a quorum is
/// left after 3 s, and the longest pause before the watch is opened again takes 2 s.
const RESUME_TIME: Duration = Duration::from_secs(5);
/// How soon pings notice the failure: their interval and their timeout.
const PING_DETECTION_TIME: Duration = Duration::from_secs(13);
const TTL: Duration = Duration::from_secs(6);

/// Three clients notice the failure in three ways: by their calls, by the renewals of a lock, and by pings.
pub(super) async fn run(world: World) {
    let (calling_client, renewing_client, watching_client) =
        (world.client("calls").await, world.client("renews").await, world.client("watches").await);
    let lock = renewing_client.lock("x", TTL).await.expect("etcd is healthy");
    let (deadline_sender, failover_deadline) = watch::channel(Instant::now());
    let mut running = JoinSet::new();
    running.spawn(read_and_write(calling_client.clone(), failover_deadline));
    running.spawn(check_watch(world.clone(), calling_client.clone(), "calls", DETECTION_TIME + RESUME_TIME));
    running.spawn(check_watch(
        world.clone(),
        renewing_client.clone(),
        "renews",
        TTL / 3 + DETECTION_TIME + RESUME_TIME,
    ));
    running.spawn(check_watch(world.clone(), watching_client.clone(), "watches", PING_DETECTION_TIME + RESUME_TIME));
    for _ in 0..3 {
        // All members are in use again before the next one fails.
        sleep(Duration::from_secs(15) + random::millis(1..5000)).await;
        let (member, duration) = (random::number(0..world.cluster.member_count()), random::millis(3000..30_000));
        deadline_sender.send_replace(Instant::now() + DETECTION_TIME + ELECTION_TIME);
        match random::number(0..5) {
            0 => world.cluster.freeze(member, duration),
            1 => world.cluster.freeze_and_refuse(member, duration),
            2 => world.cluster.kill(member, duration),
            3 => world.cluster.isolate(member, duration),
            _ => {
                let resets_connections = false;
                for client in ["calls", "renews", "watches"] {
                    world.cluster.silence(client, member, Direction::ToMember, duration, resets_connections);
                    world.cluster.silence(client, member, Direction::ToClient, duration, resets_connections);
                }
            }
        }
        sleep(duration).await;
    }
    if !lock.is_held() {
        report_violation(format!("a lock was lost, although two members were healthy: {:?}", lock.loss_reason()));
    }
    running.shutdown().await;
    logins::assert_possible(&world, [&calling_client, &renewing_client, &watching_client]).await;
    drop(lock);
    let _ = tokio::join!(calling_client.close(), renewing_client.close(), watching_client.close());
    // Members that were frozen may still execute a write that they have received.
    sleep(Duration::from_secs(10)).await;
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// Reads and writes all the time. No read may fail, and no write that begins after `failover_deadline`.
async fn read_and_write(client: Client, failover_deadline: watch::Receiver<Instant>) {
    let mut calls = JoinSet::new();
    loop {
        let (kv, failover_deadline) = (client.kv(), failover_deadline.clone());
        calls.spawn(async move {
            let start_time = Instant::now();
            if let Err(error) = kv.get("k").await {
                report_violation(format!("a read failed, although two members were healthy: {error}"));
            }
            let read = start_time.elapsed();
            let written = kv.put("k", "v").await;
            let total_time = start_time.elapsed();
            if start_time < *failover_deadline.borrow() {
                return;
            }
            if let Err(error) = written {
                report_violation(format!("a write failed, long after the member: {error}"));
            }
            if total_time > MAX_LATENCY {
                report_violation(format!(
                    "a read took {read:.1?} and a write {:.1?}, long after the member failed",
                    total_time - read
                ));
            }
        });
        sleep(random::millis(1..MAX_PAUSE_MS)).await;
        while calls.try_join_next().is_some() {}
    }
}

/// Changes a key again and again. The client's watch must report each change within `max_delay`.
async fn check_watch(world: World, client: Client, name: &'static str, max_delay: Duration) {
    let prefix = format!("{name}/");
    let mut watch = client.kv().watch(Range::prefix(prefix.as_str())).expect("the client is open");
    loop {
        sleep(random::millis(1..5000)).await;
        let (key_number, deletes) = (0, false);
        let (revision, since) = (world.cluster.put_or_delete_key(&prefix, key_number, deletes), Instant::now());
        let reported = async {
            loop {
                match watch.next().await {
                    Ok(WatchUpdate::Changes { revision: at, .. } | WatchUpdate::Snapshot { revision: at, .. })
                        if at >= revision =>
                    {
                        return;
                    }
                    Ok(_) => {}
                    Err(error) => trace!("{name}: {error}"),
                }
            }
        };
        if timeout(max_delay, reported).await.is_err() {
            report_violation(format!(
                "the client that {name} receives no change for {max_delay:.1?}, although two members are healthy"
            ));
        }
        trace!("{name}: received after {:.1?}", since.elapsed());
    }
}
