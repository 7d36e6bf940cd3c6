//! Hundreds of instances of a service that must be registered again after an outage.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::checks::{leftovers, logins};
use crate::log::RequestCount;
use crate::world::{World, report_violation};
use crate::{log, random, trace};

const NAME: &str = "billing";
/// A new instance grants a lease, writes its key and watches it.
const FIRST_REQUESTS: u64 = 3;
/// How many requests an instance may need to register again: to grant a lease, to write its key, and to watch it. The
/// fourth is a snapshot, or a second watch if the first was not at the member that now gets the renewals.
const REQUESTS_TO_REGISTER: u64 = 4;
/// Each group of resumed watches that etcd confirms is followed by a progress request.
const INSTANCES_PER_PROGRESS_REQUEST: u64 = 10;
/// How many requests a lock may need: to write its key, again if the auth token had expired, and to watch it.
const REQUESTS_TO_LOCK: u64 = 3;
/// How many requests an instance may need to deregister: to revoke its lease, again if the auth token had expired, and
/// to cancel its watch.
const REQUESTS_TO_DEREGISTER: u64 = 3;
/// Requests that do not depend on the number of instances.
const OTHER_REQUESTS: u64 = 100;

/// One outage of the whole cluster, after which etcd is slow, and every instance must come back.
pub(super) async fn run(world: World) {
    let ttl = Duration::from_secs(random::number(2..16) as u64);
    let instances = if random::happens(0.05) { 1000 } else { random::millis(1..150).as_millis() as usize };
    let client = world.client("server").await;
    let at_start = log::requests();
    let mut registering = JoinSet::new();
    for number in 0..instances {
        let (client, instance) = (client.clone(), Descriptor::new(NAME, format!("{number:04}"), "10.0.0.5:80"));
        registering.spawn(async move { client.register(instance, ttl).await.expect("etcd is healthy") });
    }
    let registrations = registering.join_all().await;
    let view = client.service_view(NAME).expect("the client is open");
    sleep(random::millis(1..10_000)).await;

    let outage = random::millis(1000..60_000);
    trace!("{instances} instances with a TTL of {ttl:?}, and an outage of {outage:.1?}");
    if random::happens(0.5) {
        // The leases expire meanwhile.
        world.cluster.cut_off("server", outage);
    } else {
        for member in 0..world.cluster.member_count() {
            match random::happens(0.5) {
                true => world.cluster.freeze(member, outage),
                false => world.cluster.kill(member, outage),
            }
        }
    }
    sleep(outage).await;
    world.cluster.slow_writes(random::millis(1..20), Duration::from_secs(30));
    let (count, since) = (RequestCount::start(), Instant::now());
    // The outage may have held back watches of the first registrations. They arrive now, but are no part of the recovery.
    let held_back = (at_start + FIRST_REQUESTS * instances as u64).saturating_sub(log::requests());
    // This allows for the election of a new leader, the client's longest backoff, and the writes themselves.
    let max_delay = Duration::from_secs(20) + Duration::from_millis(20) * 4 * instances as u32;
    let listed = || view.instances().map_or(0, |instances| instances.len());
    let all_back = async {
        while world.cluster.count("/go-core/services/") < instances || listed() < instances {
            sleep(Duration::from_millis(50)).await;
        }
    };
    // Leases that outlive the outage expire later if they are not renewed.
    sleep(2 * ttl).await;
    if timeout(max_delay, all_back).await.is_err() {
        let registered = world.cluster.count("/go-core/services/");
        report_violation(format!(
            "{registered} of {instances} instances are back {max_delay:.1?} after an outage, the view has {}",
            listed()
        ));
    }
    let requests = count.without_allowed_probes().saturating_sub(held_back);
    trace!("all are back after {:.1?} and {requests} requests", since.elapsed());
    let progress_requests = instances as u64 / INSTANCES_PER_PROGRESS_REQUEST;
    if requests > REQUESTS_TO_REGISTER * instances as u64 + progress_requests + OTHER_REQUESTS {
        report_violation(format!("{instances} instances needed {requests} requests to register again"));
    }
    let count = RequestCount::start();
    drop(registrations);
    // Closing has a timeout of its own, which is too short for many instances while etcd is slow.
    sleep(Duration::from_secs(30)).await;
    let requests = count.without_allowed_probes();
    if requests > REQUESTS_TO_DEREGISTER * instances as u64 + OTHER_REQUESTS {
        report_violation(format!("{instances} instances needed {requests} requests to deregister"));
    }
    take_locks(&world, &client, instances).await;
    logins::assert_possible(&world, [&client]).await;
    client.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(&world).await;
}

/// Takes many locks at once while etcd is slow, as after an outage.
async fn take_locks(world: &World, client: &Client, count: usize) {
    world.cluster.slow_writes(random::millis(1..20), Duration::from_secs(30));
    let requests = RequestCount::start();
    let mut locking = JoinSet::new();
    for number in 0..count {
        let client = client.clone();
        locking.spawn(async move { client.lock(&format!("order/{number}"), Duration::from_secs(10)).await });
    }
    let locks = locking.join_all().await;
    let requests = requests.without_allowed_probes();
    if let Some(error) = locks.iter().find_map(|lock| lock.as_ref().err()) {
        report_violation(format!("one of {count} locks was not taken in a slow etcd: {error}"));
    }
    if requests > REQUESTS_TO_LOCK * count as u64 + OTHER_REQUESTS {
        report_violation(format!("{count} locks needed {requests} requests"));
    }
    for lock in locks.into_iter().flatten() {
        lock.unlock().await.expect("etcd is slow, but healthy");
    }
}
