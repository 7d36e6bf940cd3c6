//! Hundreds of leases with a short TTL behind etcd's gRPC proxy, which answers twice a second, however many renewals it
//! has. No watch shows the client that it is a proxy.

use std::time::Duration;

use tokio::time::sleep;

use crate::checks::leftovers;
use crate::random;
use crate::world::{World, report_violation};

const TTL: Duration = Duration::from_secs(5);

pub(super) async fn run(world: World) {
    let client = world.client("client").await;
    let pause = random::millis(1..20);
    let mut leases = Vec::new();
    for _ in 0..random::number(100..600) {
        leases.push(client.lease(TTL).await.expect("etcd is healthy"));
        sleep(pause).await;
    }
    sleep(3 * TTL).await;
    let lost = leases.iter().filter(|lease| !lease.is_alive()).count();
    if lost > 0 {
        report_violation(format!("{lost} of {} leases are lost behind the gRPC proxy", leases.len()));
    }
    client.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(&world).await;
}
