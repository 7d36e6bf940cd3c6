//! An owner writes checkpoints under its guard. It gives up calls that members hold back, and these arrive late.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, Cmp, Compare, ErrorKind, Lock, LossReason, Op, OpResult, PutOptions, Result, Txn};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::checks::guarded_writes::{GuardedWrites, KEY};
use crate::checks::stranded::SETTLING_TIME;
use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const OWNER: &str = "alice";
const TTL: Duration = Duration::from_secs(15);
/// A key that never exists.
const MARKER: &str = "marker";
/// The value of a branch that must not run.
const WRONG: &str = "wrong";

pub(super) async fn run(world: World) {
    let writes = GuardedWrites::new(&world);
    let client = world.client(OWNER).await;
    let duration = random::millis(10_000..30_000);
    let end = Instant::now() + duration;
    let owning = world.process(OWNER).run(own_repeatedly(world.clone(), client.clone(), writes.clone(), end));
    let holding_back = async {
        while Instant::now() < end {
            sleep(random::millis(500..8000)).await;
            faults::hold_back_messages(&world, OWNER);
        }
    };
    let other_faults = async {
        if random::happens(0.3) {
            faults::inject(&world, &[OWNER.to_owned()], duration).await;
        }
    };
    tokio::join!(owning, holding_back, other_faults);
    sleep(SETTLING_TIME).await;
    let lock = client.lock("x", TTL).await.expect("etcd is healthy");
    lock.put(KEY, writes.begin(lock.token()).to_string()).await.expect("etcd is healthy");
    logins::assert_possible(&world, [&client]).await;
    client.close().await.expect("etcd is healthy");
    world.cluster.delete(KEY);
    leftovers::assert_none_after_ttl(&world).await;
}

/// Takes the lock several times, so that later owners use the session and the fence of earlier ones.
async fn own_repeatedly(world: World, client: Client, writes: GuardedWrites, end: Instant) {
    while Instant::now() < end {
        let Ok(lock) = client.lock("x", TTL).await.map(Arc::new) else {
            sleep(random::millis(10..1000)).await;
            continue;
        };
        trace!("{OWNER} owns x ({})", lock.token());
        let earlier_losses = count_losses(&client);
        let handler = tokio::spawn(lock.loss());
        let until = end.min(Instant::now() + random::millis(1000..30_000));
        let mut writers = JoinSet::new();
        for _ in 0..random::number(1..4) {
            let writing = write_until(client.clone(), Arc::clone(&lock), writes.clone(), until);
            writers.spawn(world.process(OWNER).run(writing));
        }
        writers.join_all().await;
        if random::happens(0.3) {
            trace!("an operator deletes the key of {OWNER}");
            world.cluster.delete_by_create_revision(lock.token());
            for _ in 0..random::number(0..3) {
                write(&client, &lock, &writes).await;
            }
        }
        let is_lost = match lock.unlock().await {
            Ok(()) => false,
            Err(error) if error.kind() == ErrorKind::Lost => true,
            Err(_) => continue,
        };
        let has_run = handler.await.expect("no panic");
        // A task of the client counts a loss.
        sleep(Duration::from_millis(1)).await;
        let counted = count_losses(&client) - earlier_losses;
        if has_run != is_lost || counted != u64::from(is_lost) {
            report_violation(format!("unlock reports a loss: {is_lost}, the handler: {has_run}, metrics: {counted}"));
        }
    }
}

/// How many lost locks the client's metrics show.
fn count_losses(client: &Client) -> u64 {
    let metrics = client.metrics();
    let lines = metrics.lines().filter(|line| line.starts_with(r#"gocore_etcd_losses_total{kind="lock""#));
    lines.filter_map(|line| line.rsplit_once(' ')?.1.parse::<u64>().ok()).sum()
}

async fn write_until(client: Client, lock: Arc<Lock>, writes: GuardedWrites, until: Instant) {
    while Instant::now() < until && lock.is_held() {
        write(&client, &lock, &writes).await;
        sleep(random::millis(50..1500)).await;
    }
}

/// One guarded write, which may time out or be cancelled. Its result must say what has happened.
async fn write(client: &Client, lock: &Lock, writes: &GuardedWrites) {
    let number = writes.begin(lock.token());
    let limit = random::millis(20..4000);
    let patience = if random::happens(0.3) { random::millis(1..1000) } else { Duration::MAX };
    let sending = assert_returns_within(limit, "a guarded write", send(client, lock, number, limit));
    let written = timeout(patience, sending).await;
    writes.end(number);
    let error = match written {
        Err(_) => return trace!("the write {number} is cancelled"),
        Ok(Ok(true)) if writes.is_applied(number) => return,
        Ok(Ok(false)) if !writes.is_applied(number) && writes.is_owner_gone(lock.token()) => return,
        Ok(Ok(held)) => {
            return report_violation(format!("the write {number} wrongly says that its guard held: {held}"));
        }
        Ok(Err(error)) => error,
    };
    trace!("the write {number}: {error}");
    writes.record_error(number, &error);
    let has_expired = lock.loss_reason() == Some(LossReason::Expired);
    if error.kind() == ErrorKind::Lost && !has_expired && !writes.is_owner_gone(lock.token()) {
        report_violation(format!("the owner's key exists, but the guarded write {number} fails: {error}"));
    }
}

/// Writes `number` in one of the ways that a guard protects. The conditions always select the branch with that write.
/// Returns whether the guard held: the loss of a nested one is no error.
async fn send(client: &Client, lock: &Lock, number: usize, limit: Duration) -> Result<bool> {
    let (put, guarded) = (Op::put(KEY, number.to_string()), Txn::new().guarded_by(lock));
    let (holds, fails) = (Compare::absent(MARKER), Compare::version(MARKER, Cmp::Greater, 0));
    let (txn, succeeds) = match random::number(0..7) {
        0 => (guarded.then(put), true),
        1 => (guarded.when(holds).then(put), true),
        2 => (guarded.when(holds).then(put).otherwise(Op::get(MARKER)), true),
        3 => (guarded.when(holds).then(put).otherwise(Op::put(KEY, WRONG)), true),
        4 => (guarded.when(fails).then(Op::put(KEY, WRONG)).otherwise(put), false),
        5 => (Txn::new().when(fails).otherwise(Op::Txn(guarded.then(put))), false),
        _ => {
            let options = PutOptions { timeout: Some(limit), ..PutOptions::default() };
            return lock.put_with(KEY, number.to_string(), options).await.map(|_| true);
        }
    };
    let result = client.kv().with_timeout(limit).commit(txn).await?;
    if result.succeeded != succeeds {
        report_violation(format!("the guarded write {number} reports the opposite of its own condition"));
    }
    Ok(!matches!(&result.results[..], [OpResult::Txn(nested)] if !nested.succeeded))
}
