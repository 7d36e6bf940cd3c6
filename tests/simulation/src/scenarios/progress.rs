//! Calls that must succeed soon: for a free lock, for a free permit, and for a job that was claimed.

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{Client, JobState, LockOptions, OnceOptions};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::checks::leftovers;
use crate::network::Direction;
use crate::world::{World, report_violation};
use crate::{random, trace};

const TTL: Duration = Duration::from_secs(30);
/// Longer than any schedule.
const FOREVER: Duration = Duration::from_secs(3600);
/// How long a few requests take on a fast network.
const OP_TIMEOUT: Duration = Duration::from_millis(200);
/// For a free lock: one to enter the queue, and two to wait for the calls that the client has started before.
const MAX_ROUND_TRIPS: u32 = 3;

pub(super) async fn run(world: World) {
    let (alice, bob) = (world.client("alice").await, world.client("bob").await);
    // This lock keeps the session of alice alive.
    let session_keeper = alice.lock("other", TTL).await.expect("etcd is healthy");
    match random::number(0..3) {
        0 => lock_among_impatient_callers(&world, &alice, &bob).await,
        1 => take_free_permits(&alice, &bob).await,
        _ => run_job_with_lost_responses(&world, &alice, &bob).await,
    }
    drop(session_keeper);
    let _ = tokio::join!(alice.close(), bob.close());
    leftovers::assert_none_after_ttl(&world).await;
}

/// On a slow network, alice gets free locks while her other calls keep timing out. These leave nothing behind.
async fn lock_among_impatient_callers(world: &World, alice: &Client, bob: &Client) {
    let round_trip = random::millis(100..800);
    slow_down(world, round_trip);
    // Sometimes there are more than may enter their queues at the same time.
    let callers = if random::happens(0.2) { random::number(33..40) } else { random::number(1..4) };
    trace!("{callers} callers of alice give up before the response arrives");
    let mut impatient = JoinSet::new();
    for _ in 0..callers {
        let (alice, patience) = (alice.clone(), round_trip * random::number(4..10) as u32 / 10);
        impatient.spawn(async move { while timeout(patience, alice.lock("polled", TTL)).await.is_err() {} });
    }
    for _ in 0..2 {
        sleep(round_trip * random::number(1..20) as u32 / 10).await;
        let locked = timeout(MAX_ROUND_TRIPS * round_trip + OP_TIMEOUT, alice.lock("free", TTL)).await;
        let Ok(Ok(lock)) = locked else {
            return report_violation(format!("alice does not get a free lock in {MAX_ROUND_TRIPS} round trips"));
        };
        lock.unlock().await.expect("etcd is healthy");
    }
    impatient.shutdown().await;
    // To withdraw an attempt, alice raises its fence, reads its key and deletes it.
    if timeout(4 * round_trip + 5 * OP_TIMEOUT, bob.lock("polled", TTL)).await.is_err() {
        report_violation("alice has given up all her calls, but bob does not get the lock".to_owned());
    }
}

/// Whichever holder of a semaphore releases its permit, the first waiter takes it.
async fn take_free_permits(alice: &Client, bob: &Client) {
    // With a limit above 32, a waiter watches the whole queue.
    let limit = if random::happens(0.1) { 33 } else { random::number(2..6) };
    let options = LockOptions::new().limit(limit as u32);
    let mut waiters = Vec::new();
    for _ in 0..limit + random::number(1..5) {
        let client = if random::happens(0.5) { alice.clone() } else { bob.clone() };
        waiters.push(tokio::spawn(async move { client.lock_with("permits", TTL, options).await }));
        sleep(OP_TIMEOUT).await;
    }
    let mut holders = Vec::new();
    for waiter in waiters {
        if holders.len() == limit {
            let released = random::number(0..limit);
            trace!("holder {released} of {limit} releases its permit");
            drop(holders.remove(released));
        }
        match timeout(OP_TIMEOUT, waiter).await {
            Ok(permit) => holders.push(permit.expect("no panic").expect("etcd is healthy")),
            Err(_) => return report_violation("a permit is free, but the first waiter does not take it".to_owned()),
        }
    }
}

/// A job starts although the response to its claim is lost, and its result is recorded after an outage.
async fn run_job_with_lost_responses(world: &World, alice: &Client, bob: &Client) {
    let delay = random::millis(20..200);
    slow_down(world, 2 * delay);
    let record = alice.key([".gocore", "jobs", "job"]);
    let lose_response = async {
        while world.cluster.version(&record) == 0 {
            sleep(delay / 4).await;
        }
        let (duration, resets_at_end) = (random::millis(1..3000), true);
        for member in 0..world.cluster.member_count() {
            world.cluster.silence("alice", member, Direction::ToClient, duration, resets_at_end);
        }
    };
    let (started, ()) = tokio::join!(alice.once_with("job", OnceOptions::due(UNIX_EPOCH).ttl(TTL)), lose_response);
    let Ok(Some(run)) = started else {
        return report_violation(format!("the claim of alice was applied, but her job does not start: {started:?}"));
    };

    // The lock outlasts this, also if its last renewal was a third of the TTL ago.
    let (outage, resets_at_end) = (random::millis(2000..12_000), true);
    for member in 0..world.cluster.member_count() {
        world.cluster.silence("alice", member, Direction::ToMember, outage, resets_at_end);
    }
    let finished = timeout(random::millis(100..10_000), run.finish()).await;
    trace!("alice finishes her run: {finished:?}");
    drop(run);
    sleep(TTL).await;
    let state = bob.jobs().await.expect("etcd is healthy")[0].state;
    if state != JobState::Succeeded {
        report_violation(format!("alice has finished her run during a short outage, but it is {state:?}"));
    }
    world.cluster.delete(&record);
}

/// Slows down the network between alice and all members.
fn slow_down(world: &World, round_trip: Duration) {
    for member in 0..world.cluster.member_count() {
        world.cluster.delay("alice", member, round_trip / 2, FOREVER);
    }
}
