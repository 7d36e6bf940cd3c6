//! What a client holds survives if etcd answers again within half of the TTL. Each schedule has one client for each kind
//! of outage, which begins at a random phase between two renewals.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, Range};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::checks::{leftovers, logins};
use crate::network::{NewConnections, OpenConnections};
use crate::world::{World, report_violation};
use crate::{random, trace};

const OPEN: [OpenConnections; 4] =
    [OpenConnections::Served, OpenConnections::Reset, OpenConnections::Frozen, OpenConnections::Dead];
const TTL_SECONDS: [u64; 3] = [10, 15, 30];
/// How long a client may need to find the one address that answers. `docs/locks.md` counts that as a part of the outage.
const MAX_SEARCH_TIME: Duration = Duration::from_secs(3);

/// The addresses of a client. The outage begins at all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Addresses {
    One,
    Three,
    /// The other two stay away until the leases would have expired.
    ThreeOfWhichOneReturns,
}

pub(super) async fn run(world: World) {
    let mut clients = JoinSet::new();
    let addresses = [Addresses::One, Addresses::Three, Addresses::ThreeOfWhichOneReturns][random::number(0..3)];
    for open in OPEN {
        let failing = [NewConnections::Refused, NewConnections::Unanswered];
        for new in failing.into_iter().chain(OPEN.map(NewConnections::Accepted)) {
            let name = format!("client{}", clients.len());
            clients.spawn(survive(world.clone(), name, addresses, (open, new)));
        }
    }
    let (clients, losses): (Vec<_>, Vec<_>) = clients.join_all().await.into_iter().unzip();
    if let Some(loss) = losses.into_iter().flatten().next() {
        return report_violation(loss);
    }
    logins::assert_possible(&world, &clients).await;
    for client in clients {
        client.close().await.expect("etcd is healthy");
    }
    leftovers::assert_none_after_ttl(&world).await;
}

/// Returns the client, and what it has lost.
async fn survive(
    world: World,
    name: String,
    addresses: Addresses,
    kind: (OpenConnections, NewConnections),
) -> (Client, Option<String>) {
    let members = if addresses == Addresses::One { 1 } else { 3 };
    let config = ClientConfig::new((0..members).map(|member| format!("m{member}.{name}:2379")));
    let client = Client::connect(world.with_user(config)).await.expect("etcd is healthy");
    let ttl = Duration::from_secs(TTL_SECONDS[random::number(0..TTL_SECONDS.len())]);
    let lease = client.lease(ttl).await.expect("etcd is healthy");
    // These have watches, which probe too, and which share the connection for requests.
    let mut watched = None;
    if random::happens(0.5) {
        let leadership = client.campaign(&name, &name, ttl).await.expect("etcd is healthy");
        let instance = client.register(Descriptor::new("api", &name, "10.0.0.5:80"), ttl).await;
        let instance = instance.expect("etcd is healthy");
        let view = client.kv().view(Range::prefix("routes/")).expect("the client is open");
        watched = Some((leadership, instance.lease_id(), instance, view));
    }

    // Half of the outages are the worst case: they begin just before a renewal, and are as long as they may be.
    let (phase, length) = if random::happens(0.5) { (0.95 + 0.1 * fraction(), 1.0) } else { (fraction(), fraction()) };
    sleep((ttl / 3).mul_f64(random::number(0..2) as f64 + phase)).await;
    let search = if addresses == Addresses::ThreeOfWhichOneReturns { MAX_SEARCH_TIME } else { Duration::ZERO };
    let duration = (ttl / 2 - search).mul_f64(length);
    let returning = random::number(0..members);
    for member in 0..members {
        let stays_away = addresses == Addresses::ThreeOfWhichOneReturns && member != returning;
        world.cluster.begin_outage(&name, member, kind, if stays_away { ttl } else { duration });
    }
    sleep(2 * ttl).await;

    let is_kept = watched.is_none_or(|(leadership, first_lease, instance, _view)| {
        leadership.is_leader() && instance.lease_id() == first_lease
    });
    let loss = (!is_kept || !lease.is_alive()).then(|| {
        format!(
            "{name} has lost a lease with a TTL of {ttl:?} in an outage of {duration:.1?} at the phase {phase:.2}; \
             addresses: {addresses:?}, open and new connections: {kind:?}"
        )
    });
    loss.iter().for_each(|loss| trace!("{loss}"));
    (client, loss)
}

/// A number from 0 to 1.
fn fraction() -> f64 {
    random::number(0..1001) as f64 / 1000.0
}
