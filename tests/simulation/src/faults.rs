//! Injects random faults, which the simulation's seed determines.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use gocore_etcd_core::simulation;
use tokio::time::{Instant, advance, sleep};

use crate::network::Direction;
use crate::world::World;
use crate::{random, trace};

thread_local! {
    /// When the last suspension ended.
    static SUSPENSION_END: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Whether the machine was suspended, or this process was frozen, after `time`. Calls may then be late.
pub(crate) fn was_suspended(time: Instant) -> bool {
    SUSPENSION_END.get().is_some_and(|end| end > time) || simulation::was_frozen(time)
}

/// Injects faults for `duration`, into the network of `clients` and into the cluster. Some faults last
/// a little longer.
pub async fn inject(world: &World, clients: &[String], duration: Duration) {
    let end = Instant::now() + duration;
    // Each run has only some kinds of faults, so that these coincide more often.
    let mut kinds: Vec<_> = (0..FAULT_KINDS).filter(|_| random::happens(0.4)).collect();
    kinds.push(random::number(0..FAULT_KINDS));
    let max_pause_ms = random::millis(200..8000).as_millis() as u64;
    while Instant::now() < end {
        sleep(random::millis(20..max_pause_ms)).await;
        let kind = kinds[random::number(0..kinds.len())];
        inject_one(world, &clients[random::number(0..clients.len())], kind).await;
    }
    trace!("no more faults");
}

/// The number of kinds of faults.
const FAULT_KINDS: usize = 17;

async fn inject_one(world: &World, client: &str, kind: usize) {
    let cluster = &world.cluster;
    let member = random::number(0..cluster.member_count());
    let duration = random::millis(50..12_000);
    match kind {
        0 => cluster.freeze(member, duration),
        1 => cluster.kill(member, duration),
        2 => cluster.isolate(member, duration),
        3 => cluster.lag(member, if random::happens(0.5) { Duration::ZERO } else { random::millis(1..500) }),
        4 => cluster.slow_writes(random::millis(5..300), duration),
        5 => cluster.reset_connections(client, member),
        6 | 7 => {
            // The requests are executed, but their responses are lost or late.
            for member in 0..cluster.member_count() {
                let resets_at_end = random::happens(0.5);
                cluster.silence(client, member, Direction::ToClient, duration, resets_at_end);
            }
        }
        8 => cluster.silence(client, member, Direction::ToMember, duration, random::happens(0.5)),
        9 => cluster.cut_off(client, duration),
        10 => cluster.delay(client, member, random::millis(5..3000), duration),
        11 => cluster.compact().await,
        12 => cluster.move_leader(),
        // The store is full, so writes are refused.
        13 => cluster.fill_store(duration),
        14 if cluster.has_users() && random::happens(0.3) => cluster.restore(duration),
        14 => cluster.change_users(),
        15 => {
            trace!("the process of {client} is frozen for {duration:.1?}");
            tokio::spawn(world.process(client).freeze(duration));
        }
        _ => {
            trace!("the machine of all clients is suspended for {duration:.1?}");
            suspend(duration).await;
        }
    }
}

/// Holds back messages between a client and one member for some seconds. They then arrive.
pub(crate) fn hold_back_messages(world: &World, client: &str) {
    let (member, duration) = (random::number(0..world.cluster.member_count()), random::millis(1000..9000));
    match random::number(0..4) {
        0 => world.cluster.freeze(member, duration),
        1 => world.cluster.silence(client, member, Direction::ToClient, duration, /* breaks */ false),
        _ => world.cluster.silence(client, member, Direction::ToMember, duration, /* breaks */ false),
    }
}

/// Suspends the machine of all clients. The caller is the first to run afterwards.
pub(crate) async fn suspend(duration: Duration) {
    SUSPENSION_END.set(Some(Instant::now() + duration));
    let mut advance = pin!(advance(duration));
    // The first poll advances the clock. A second poll is left out, because other tasks would run before it.
    poll_fn(|cx| Poll::Ready(advance.as_mut().poll(cx).is_ready())).await;
}
