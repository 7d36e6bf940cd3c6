//! A client reconnects over a narrow link, and one of its views has missed large changes. No view has the age 0 before
//! it has its changes, and each has it soon afterwards, also if a new watch keeps etcd from reporting its progress.

use std::time::Duration;

use gocore_etcd_core::{KvView, Range, WatchOptions};
use tokio::time::{Instant, sleep};

use crate::checks::logins;
use crate::network::{NewConnections, OpenConnections};
use crate::random;
use crate::world::{World, report_violation};

const CLIENT: &str = "client";
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How soon after the last missed change all views are current.
const MAX_DELAY: Duration = Duration::from_millis(500);

pub(super) async fn run(world: World) {
    let (client, writer) = (world.client(CLIENT).await, world.client("writer").await);
    let view = |prefix: &str| client.kv().view(Range::prefix(prefix)).expect("the client is open");
    let (changed, quiet) = (view("changed/"), view("quiet/"));
    sleep(random::millis(1000..10_000)).await;

    let outage = random::millis(500..5000);
    for member in 0..world.cluster.member_count() {
        world.cluster.begin_outage(CLIENT, member, (OpenConnections::Reset, NewConnections::Refused), outage);
    }
    world.cluster.throttle(CLIENT, Duration::from_micros(2));
    let mut missed = 0;
    for _ in 0..random::number(1..20) {
        missed = writer.kv().put("changed/key", vec![0; 50_000]).await.expect("etcd is healthy");
    }
    // No event reaches the store's revision then.
    let last = if random::happens(0.5) { writer.kv().put("other", "").await.expect("etcd is healthy") } else { missed };
    // It starts after the store's revision.
    let _newer = random::happens(0.5).then(|| {
        let options = WatchOptions::new().lossless(true).start_revision(last + 1);
        client.kv().watch_with("newer", options).expect("the client is open")
    });

    while changed.revision() < missed {
        if changed.age().is_zero() {
            return report_violation("a view has the age 0, but lacks changes from before its reconnection".to_owned());
        }
        sleep(POLL_INTERVAL).await;
    }
    let caught_up_at = Instant::now();
    while ![&changed, &quiet].map(KvView::age).iter().all(Duration::is_zero) {
        if caught_up_at.elapsed() > MAX_DELAY {
            return report_violation(format!("all changes have arrived, but the status is {:?}", client.status()));
        }
        sleep(POLL_INTERVAL).await;
    }
    logins::assert_possible(&world, [&client]).await;
}
