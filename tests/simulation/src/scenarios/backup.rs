//! etcd is restored from an older backup while busy programs run, with and without a raised revision.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::busy_programs::BusyPrograms;
use crate::checks::logins;
use crate::checks::stranded::Stranded;
use crate::store::Store;
use crate::world::{World, report_violation};
use crate::{random, trace};

const TTL: Duration = Duration::from_secs(30);
/// How soon after a restore all clients have reconnected, so that a lock has one owner again.
const RECOVERY_TIME: Duration = Duration::from_secs(10);
/// More than the writes of any schedule.
const BUMP: i64 = 1_000_000;

pub(super) async fn run(world: World) {
    let bump = if random::happens(0.6) { BUMP } else { 0 };
    if random::happens(0.1) {
        give_up_before_sending(&world, bump).await;
    } else if let Err(violation) = restore_under_busy_programs(&world, bump).await {
        report_violation(violation);
    }
}

async fn restore_under_busy_programs(world: &World, bump: i64) -> Result<(), String> {
    let clients = vec![world.client("client0").await, world.client("client1").await, world.client("client2").await];
    let rng = fastrand::Rng::with_seed(random::number(0..usize::MAX) as u64);
    let mut programs = BusyPrograms::start(clients.clone(), TTL, rng).await;
    programs.act(random::number(10..50)).await;
    let backup = world.cluster.backup();
    for restores in 1..=random::number(1..3) as i64 {
        programs.act(random::number(5..50)).await;
        let outage = random::millis(300..5000);
        programs.expect_restore(world.cluster.read_store(Store::revision), bump > 0);
        world.cluster.restore_from(&backup, restores * bump, outage);
        tokio::join!(programs.act(random::number(0..20)), sleep(outage));
        programs.act(random::number(0..20)).await;
        sleep(RECOVERY_TIME).await;
        programs.check_owners()?;
    }
    logins::assert_possible(world, &clients).await;
    programs.check_and_drain(&world.client("reader").await, TTL + RECOVERY_TIME).await
}

/// A client calls for more locks than it may request at once, and gives up just after it has reconnected. So some
/// calls have the name of a restored key, but have sent nothing.
async fn give_up_before_sending(world: &World, bump: i64) {
    let (alice, stranded) = (world.client("alice").await, Stranded::default());
    stranded.keep_session(&alice, TTL).await;
    let lock = |number: u32| {
        let alice = alice.clone();
        async move { alice.lock(&number.to_string(), TTL).await }
    };
    let locks = (0..80).map(lock).collect::<JoinSet<_>>().join_all().await;
    let backup = world.cluster.backup();
    drop(locks);
    sleep(Duration::from_secs(1)).await;
    let outage = random::millis(50..500);
    world.cluster.restore_from(&backup, bump, outage);
    world.cluster.slow_writes(Duration::from_millis(30), Duration::from_secs(2));
    let calls: JoinSet<_> = (0..80).map(lock).collect();
    sleep(outage + random::millis(200..2000)).await;
    trace!("alice gives up");
    drop(calls);
    sleep(2 * RECOVERY_TIME).await;
    stranded.assert_none(world);
    logins::assert_possible(world, [&alice]).await;
}
