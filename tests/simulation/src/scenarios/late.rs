//! Requests that are executed long after the client has abandoned them.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::Leadership;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::checks::exclusion::Exclusion;
use crate::checks::{leftovers, logins};
use crate::network::Direction;
use crate::world::{World, report_violation};
use crate::{random, trace};

const TTL: Duration = Duration::from_secs(10);
/// The last identity that a leader proclaims.
const LAST: u32 = 4;

/// A client tries to get a lock, or proclaims identities, while a member holds its requests back. An abandoned attempt
/// must not own the lock later, although the client's session lives on, and no earlier identity may come back.
pub(super) async fn run(world: World) {
    let exclusion = Exclusion::new(&world);
    let (alice, bob) = (world.client("alice").await, world.client("bob").await);
    // This lock keeps the session of alice alive.
    let session_keeper = alice.lock("other", TTL).await.expect("etcd is healthy");
    let leadership = match random::happens(0.2) {
        true => Some(alice.campaign("chair", "0", TTL).await.expect("etcd is healthy")),
        false => None,
    };
    let (member, duration) = (random::number(0..world.cluster.member_count()), random::millis(1000..9000));
    let resets_connections = false;
    match random::happens(0.5) {
        true => world.cluster.silence("alice", member, Direction::ToMember, duration, resets_connections),
        false => world.cluster.freeze(member, duration),
    }
    let end = Instant::now() + duration + Duration::from_secs(3);
    if let Some(leadership) = leadership {
        proclaim(leadership, end).await;
    }
    // The first lock is released early, while the member still holds back the request. Later ones are held for longer,
    // so that alice owns the lock when the member resumes.
    let mut hold_time = random::millis(1..500);
    while Instant::now() < end {
        match timeout(random::millis(100..6000), alice.lock("x", TTL)).await {
            Ok(Ok(lock)) => {
                trace!("alice owns x ({})", lock.token());
                let lock = Arc::new(lock);
                exclusion.record_owner("alice", &lock);
                sleep(std::mem::replace(&mut hold_time, random::millis(500..8000))).await;
            }
            failed => trace!("alice does not get x: {failed:?}"),
        }
        sleep(random::millis(1..500)).await;
    }
    // This is long enough to withdraw abandoned attempts, and shorter than the lifetime of an idle session.
    sleep(TTL / 2).await;
    let locked = timeout(Duration::from_secs(1), bob.lock("x", TTL)).await;
    if session_keeper.is_held() && !locked.as_ref().is_ok_and(Result::is_ok) {
        report_violation(format!("only bob wants x, but he does not get it: {locked:?}"));
    }
    drop((session_keeper, locked));
    logins::assert_possible(&world, [&alice, &bob]).await;
    let _ = tokio::join!(alice.close(), bob.close());
    leftovers::assert_none_after_ttl(&world).await;
}

/// Proclaims several identities, and checks at the end that none of the earlier ones has come back.
async fn proclaim(leadership: Leadership, end: Instant) {
    for number in 1..=LAST {
        if let Err(error) = leadership.proclaim(&number.to_string()).await {
            return trace!("alice cannot proclaim {number}: {error}");
        }
    }
    sleep_until(end).await;
    if let Ok(Some(leader)) = leadership.leader().await
        && leader.identity != LAST.to_string()
    {
        report_violation(format!("alice has proclaimed {LAST}, but later she is {} again", leader.identity));
    }
}
