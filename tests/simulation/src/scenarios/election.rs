//! Candidates and observers of an election.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::checks::exclusion::Exclusion;
use crate::checks::stranded::{SETTLING_TIME, Stranded};
use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const KEY: &str = "chair";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Clients that campaign again and again, and one that observes.
pub(super) async fn run(world: World) {
    // Checks that there is at most one leader at a time.
    let exclusion = Exclusion::new(&world);
    let stranded = Stranded::default();
    let clients: Vec<_> = (0..random::number(2..4)).map(|number| format!("client{number}")).collect();
    let ttl = Duration::from_secs(random::number(2..11) as u64);
    let fault_duration = random::millis(5_000..60_000);
    let end = Instant::now() + fault_duration;
    let mut running = JoinSet::new();
    for name in &clients {
        let campaigning = campaign(world.clone(), name.clone(), exclusion.clone(), stranded.clone(), ttl, end);
        running.spawn(world.process(name).run(campaigning));
    }
    let observing = observe(world.clone(), clients[0].clone(), end + Duration::from_secs(60));
    let observer = tokio::spawn(world.process(&clients[0]).run(observing));
    faults::inject(&world, &clients, fault_duration).await;
    let candidates = running.join_all().await;
    sleep(SETTLING_TIME).await;
    stranded.assert_none(&world);
    logins::assert_possible(&world, &candidates).await;
    for client in candidates {
        client.close().await.expect("etcd is healthy");
    }
    observer.await.expect("a panic ends the run");
    leftovers::assert_none_after_ttl(&world).await;
}

async fn campaign(
    world: World,
    name: String,
    exclusion: Exclusion,
    stranded: Stranded,
    ttl: Duration,
    end: Instant,
) -> Client {
    let client = world.client(&name).await;
    while Instant::now() < end {
        let campaign = timeout(random::millis(1000..60_000), client.campaign(KEY, &name, ttl));
        let leadership = match campaign.await {
            Ok(Ok(leadership)) => Arc::new(leadership),
            Ok(Err(error)) => {
                trace!("{name}: {error}");
                sleep(random::millis(10..1000)).await;
                continue;
            }
            Err(_) => continue,
        };
        trace!("{name} leads ({})", leadership.token());
        exclusion.record_owner(&name, &leadership);
        for number in 0..random::number(1..4) {
            tokio::select! {
                () = leadership.lost() => break,
                () = sleep(random::millis(1..5000)) => {}
            }
            exclusion.assert_not_stale_owner(&*leadership);
            let proclaimed =
                assert_returns_within(REQUEST_TIMEOUT, "proclaim", leadership.proclaim(&format!("{name} {number}")))
                    .await;
            trace!("{name} proclaims: {proclaimed:?}");
        }
        let resigned = assert_returns_within(REQUEST_TIMEOUT, "resign", leadership.resign()).await;
        trace!("{name} resigns: {resigned:?}");
        stranded.keep(leadership);
    }
    stranded.keep_session(&client, ttl).await;
    client
}

/// Checks that an observer sees the leaders in the order in which they led, and no leader at the end.
async fn observe(world: World, name: String, end: Instant) {
    let client = world.client(&name).await;
    let mut observation = client.observe(KEY).expect("the client is open");
    let (mut newest, mut has_leader) = ((0, None), false);
    loop {
        let leader = tokio::select! {
            biased;
            leader = observation.next() => leader,
            () = sleep_until(end) => break,
        };
        match leader {
            Ok(leader) => {
                has_leader = leader.is_some();
                // Leaders are ordered by fencing token, then by the number of the proclamation.
                let seen = leader.map_or(newest, |leader| {
                    let number = leader.identity.rsplit_once(' ').and_then(|(_, number)| number.parse::<u32>().ok());
                    (leader.token, number)
                });
                if seen < newest {
                    report_violation(format!("the observer saw the leader {seen:?} after {newest:?}"));
                }
                newest = newest.max(seen);
            }
            Err(error) => trace!("the observer: {error}"),
        }
    }
    if has_leader {
        report_violation(format!("all candidates have gone, but the observer still sees the leader {newest:?}"));
    }
    client.close().await.ok();
}
