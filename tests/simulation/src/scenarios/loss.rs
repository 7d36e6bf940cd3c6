//! An owner that is cut off, suspended or frozen for longer than the TTL, while another client waits.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::time::sleep;

use crate::checks::exclusion::Exclusion;
use crate::checks::{leftovers, logins};
use crate::faults::suspend;
use crate::world::{World, report_violation};
use crate::{random, trace};

/// The lock must be lost before etcd gives it to the other client, however late the last renewals were answered.
pub(super) async fn run(world: World) {
    let exclusion = Exclusion::new(&world);
    let ttl = Duration::from_secs(random::number(2..11) as u64);
    let (alice, bob) = (world.client("alice").await, world.client("bob").await);
    let alices_lock = Arc::new(alice.lock("x", ttl).await.expect("etcd is healthy"));
    exclusion.record_owner("alice", &alices_lock);
    let bobs_exclusion = exclusion.clone();
    let bobs_wait = tokio::spawn(async move {
        loop {
            // The call fails if bob was suspended too and has lost his place in the queue.
            if let Ok(next) = bob.lock("x", ttl).await {
                // At once: alice may lose the lock before the outage, in which bob then loses it too.
                let next = Arc::new(next);
                bobs_exclusion.record_owner("bob", &next);
                return (next, bob);
            }
        }
    });
    sleep(random::millis(1..20_000)).await;
    if random::happens(0.5) {
        delay_alice(&world, random::millis(1..ttl.as_millis() as u64 / 4));
        sleep(ttl.mul_f64(0.7)).await;
    }
    let outage = 2 * ttl + random::millis(1..5000);
    if random::happens(0.5) {
        world.cluster.cut_off("alice", outage);
        sleep(outage).await;
    } else {
        let lock_loop = lock_repeatedly(alice.clone(), exclusion.clone(), ttl);
        let lock_loop_task = tokio::spawn(world.process("alice").run(lock_loop));
        sleep(random::millis(2..20)).await;
        if random::happens(0.5) {
            trace!("the machine of both clients is suspended for {outage:.1?}, while alice gets other locks");
            suspend(outage).await;
        } else {
            trace!("the process of alice is frozen for {outage:.1?}, while she gets other locks");
            world.process("alice").freeze(outage).await;
        }
        // No other task has run since the outage, so `is_held` must detect the loss from the clock alone.
        if alices_lock.is_held() {
            report_violation(
                "alice did not run for longer than the TTL, and still believes that she owns x".to_owned(),
            );
        }
        sleep(Duration::from_millis(50)).await;
        lock_loop_task.abort();
    }
    let (next, bob) = bobs_wait.await.expect("no panic");
    drop((next, alices_lock));
    // The simulated tokens last only for seconds. On a slow path, they may expire before any client can use them.
    delay_alice(&world, Duration::ZERO);
    sleep(ttl).await;
    logins::assert_possible(&world, [&alice, &bob]).await;
    // Errors only say that etcd was unavailable.
    let _ = tokio::join!(alice.close(), bob.close());
    leftovers::assert_none_after_ttl(&world).await;
}

/// Sets how long the messages between alice and each member take from now on.
fn delay_alice(world: &World, delay: Duration) {
    for member in 0..world.cluster.member_count() {
        world.cluster.delay("alice", member, delay, Duration::from_secs(3600));
    }
}

/// Acquires and releases a lock in a loop, so that a request is in flight at any moment.
async fn lock_repeatedly(client: Client, exclusion: Exclusion, ttl: Duration) {
    loop {
        if let Ok(lock) = client.lock("y", ttl).await {
            exclusion.record_owner("alice", &Arc::new(lock));
        }
    }
}
