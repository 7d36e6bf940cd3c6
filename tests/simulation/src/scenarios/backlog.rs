//! A load balancer that serves its open connections, but takes no new one. No lock, leadership, lease or instance may be
//! lost while the connection for requests works, and watches must deliver.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, Lease};
use tokio::time::sleep;

use crate::balancer::Listener;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{random, trace};

const CLIENT: &str = "client";
const KEY: &str = "large";
/// Many times the renewals that may be in flight on a stream.
const MANY_LEASES: usize = 300;
/// Two streams wait in the backlog before the third borrows a connection.
const MAX_WATCH_DELAY: Duration = Duration::from_secs(20);

pub(super) async fn run(world: World) {
    let members: Vec<_> = (0..world.cluster.member_count()).map(|member| (world.cluster.clone(), member)).collect();
    world.balancers.set("lb", members.clone());
    let config = world.with_user(ClientConfig::new([format!("lb.{CLIENT}:2379")]));
    let client = Client::connect(config).await.expect("etcd is healthy");
    let ttl = Duration::from_secs(random::number(10..31) as u64);
    // Without an earlier lease, the renewals have no connection yet.
    let earlier = if random::happens(0.5) { Some(client.lock("x", ttl).await.expect("etcd is healthy")) } else { None };
    sleep(random::millis(1..20_000)).await;

    let is_full = random::happens(0.5);
    trace!("the balancer takes no new connection; it is full: {is_full}");
    world.balancers.set_listener("lb", if is_full { Listener::Full } else { Listener::Closed });
    let connected_since = client.status().since;
    let lease = client.lease(ttl).await.expect("a connection is open");
    let mut further_leases = Vec::new();
    for _ in 0..if random::happens(0.2) { MANY_LEASES } else { 0 } {
        further_leases.push(client.lease(ttl).await.expect("a connection is open"));
    }
    // Once renewals have failed, the first watch tries to get a connection of its own.
    sleep(random::millis(1..15_000)).await;
    let view = client.service_view("api").expect("the client is open");
    let leadership = client.campaign("leader", CLIENT, Duration::ZERO).await.expect("a connection is open");
    let instance = client.register(Descriptor::new("api", CLIENT, "10.0.0.5:80"), Duration::ZERO).await;
    let instance = instance.expect("a connection is open");
    let first_lease = instance.lease_id();
    for _ in 0..random::number(2..8) {
        sleep(random::millis(1..40_000)).await;
        // More than 32 kB make the shared socket busy, so that requests try to leave it.
        let value = vec![0; if random::happens(0.5) { 40_000 } else { 10 }];
        if let Err(error) = leadership.put(KEY, value).await {
            report_violation(format!("a put fails, although the connection for requests works: {error}"));
        }
    }
    sleep(MAX_WATCH_DELAY).await;
    if !view.instances().is_ok_and(|instances| instances.len() == 1) || !view.age().is_zero() {
        report_violation("a view is behind, although the connection for requests works".to_owned());
    }
    if !is_full && client.status().since != connected_since {
        report_violation("the client counted as disconnected, although the connection for requests works".to_owned());
    }
    let held = [
        ("lock", earlier.as_ref().is_none_or(|lock| lock.is_held())),
        ("leadership", leadership.is_leader()),
        ("lease", lease.is_alive() && further_leases.iter().all(Lease::is_alive)),
        ("instance", instance.lease_id() == first_lease && world.cluster.count("/go-core/services/") == 1),
    ];
    if let Some((name, _)) = held.iter().find(|(_, is_held)| !is_held) {
        report_violation(format!("the {name} is lost, although the connection for requests works"));
    }

    world.balancers.set("lb", members);
    logins::assert_possible(&world, [&client]).await;
    client.close().await.expect("etcd is healthy");
    world.cluster.delete(KEY);
    leftovers::assert_none_after_ttl(&world).await;
}
