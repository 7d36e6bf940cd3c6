//! A leader closes its client while its work is in a long computation, its writes are in flight, and another client
//! waits.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use gocore_etcd_core::{Client, ErrorKind, Leadership, Lock};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::lock::CLOSE_TIMEOUT;
use crate::checks::stranded::SETTLING_TIME;
use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const KEY: &str = "chair";
const LAST_STATE: &str = "/state/";
/// How long a handover takes without faults.
const HANDOVER_TIME: Duration = Duration::from_millis(500);

/// The next leader begins after the work has ended. If `close` cannot wait so long, the leadership is lost as in an
/// outage: the work is told, and has the time that was left of its lease. A lock without work is released at once.
pub(super) async fn run(world: World) {
    let ttl = Duration::from_secs(random::number(2..16) as u64);
    let (alice, bob) = (world.client("alice").await, world.client("bob").await);
    // It shares its lease with the leadership.
    let plain_lock = alice.lock("x", ttl).await.expect("etcd is healthy");
    // A process of its own stands for the thread of the work. The client's tasks run on while that is frozen.
    let (thread, (sender, mut leaderships)) = (world.process("alice's work"), mpsc::unbounded_channel());
    let leading = tokio::spawn(thread.clone().run(lead(alice.clone(), ttl, sender)));
    let leadership = leaderships.recv().await.expect("etcd is healthy");
    let (loss, is_told) = (leadership.loss(), Arc::new(AtomicBool::new(false)));
    let told = Arc::clone(&is_told);
    tokio::spawn(async move { told.store(loss.await, Ordering::Relaxed) });
    let successor = tokio::spawn(succeed(bob.clone(), ttl, is_told));

    sleep(random::millis(1..10_000)).await;
    let computation = random::millis(200..30_000);
    trace!("the work of alice computes for {computation:.1?}");
    let work_end = Instant::now() + computation;
    tokio::spawn(thread.freeze(computation));
    let has_faults = random::happens(0.5);
    if has_faults {
        faults::hold_back_messages(&world, "alice");
    }
    sleep(random::millis(1..200)).await;

    let lease_end = Instant::now() + leadership.remaining();
    let closing = async {
        for _ in 0..random::number(1..3) {
            let closed = assert_returns_within(CLOSE_TIMEOUT, "close", alice.close()).await;
            trace!("alice has closed her client: {closed:?}");
            if closed.is_err() && !has_faults {
                report_violation(format!("etcd is healthy, but close has failed: {closed:?}"));
            }
        }
    };
    tokio::join!(biased; write_last_state(&world, &alice, &plain_lock, has_faults), closing);
    if !has_faults && !matches!(timeout(HANDOVER_TIME, bob.lock("x", ttl)).await, Ok(Ok(_))) {
        report_violation("alice has closed her client, but her lock without work is not free".to_owned());
    }
    if plain_lock.loss().await && !has_faults {
        report_violation("close has released a lock without work, but its handler of a loss runs".to_owned());
    }

    let (began, was_told) = successor.await.expect("no panic");
    if began < work_end && (began < lease_end || !was_told) {
        let left = lease_end.saturating_duration_since(began);
        report_violation(format!("bob leads beside the work of alice (told: {was_told}, time left: {left:.1?})"));
    }
    let ended = leading.await.expect("no panic");
    if ended != Err(ErrorKind::Closed) {
        report_violation(format!("the client was closed before the work returned, but the run ends with {ended:?}"));
    }
    sleep(SETTLING_TIME).await;
    logins::assert_possible(&world, [&bob]).await;
    world.cluster.delete_below(LAST_STATE);
    bob.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(&world).await;
}

/// Begins writes at its first poll, which closing lets finish. The write that follows them is refused.
async fn write_last_state(world: &World, client: &Client, lock: &Lock, has_faults: bool) {
    let (kv, key) = (client.kv(), |name: &str| format!("{LAST_STATE}{name}"));
    let writes = async { tokio::join!(biased; kv.put(key("plain"), "1"), lock.put(key("guarded"), "1")) };
    let (plain, guarded) = assert_returns_within(CLOSE_TIMEOUT, "a write before close", writes).await;
    trace!("the last writes of alice have ended: {plain:?}, {guarded:?}");
    for (name, result) in [("plain", plain), ("guarded", guarded)] {
        let is_stored = world.cluster.version(&key(name)) > 0;
        let is_right = match &result {
            Ok(_) => is_stored,
            Err(error) => has_faults && (error.maybe_applied() || !is_stored),
        };
        if !is_right {
            report_violation(format!(
                "the {name} write began before close, but ends with {result:?} (stored: {is_stored})"
            ));
        }
    }
    // Closing has begun by now, also if both have failed at once.
    sleep(Duration::from_millis(1)).await;
    let late = kv.put(key("late"), "1").await;
    if !late.as_ref().is_err_and(|error| error.kind() == ErrorKind::Closed && !error.maybe_applied()) {
        report_violation(format!("a write began after close, but ends with {late:?}"));
    }
}

/// Leads with work that returns when it sees that it must stop.
async fn lead(client: Client, ttl: Duration, begun: mpsc::UnboundedSender<Arc<Leadership>>) -> Result<(), ErrorKind> {
    let work = |leadership: Arc<Leadership>| {
        begun.send(Arc::clone(&leadership)).expect("the scenario runs");
        async move {
            leadership.lost().await;
            ControlFlow::Break(())
        }
    };
    client.run_as_leader(KEY, "alice", ttl, work).await.map_err(|error| error.kind())
}

/// Returns when the client began to lead, and whether the earlier leader was told of its loss by then.
async fn succeed(client: Client, ttl: Duration, is_told: Arc<AtomicBool>) -> (Instant, bool) {
    loop {
        if let Ok(leadership) = client.campaign(KEY, "bob", ttl).await {
            trace!("bob leads ({})", leadership.token());
            return (Instant::now(), is_told.load(Ordering::Relaxed));
        }
    }
}
