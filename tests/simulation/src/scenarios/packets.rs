//! All paths to a client lose large packets. Each new watch stream confirms its watches, and falls silent at the same
//! large change. The age of a view says so, and is zero again when the packets pass.

use std::time::Duration;

use gocore_etcd_core::{Client, KvView, Range};
use tokio::time::{Instant, sleep};

use crate::checks::logins;
use crate::checks::staleness::{MAX_SILENCE, TRANSIT_TIME};
use crate::random;
use crate::world::{World, report_violation};

const CLIENT: &str = "client";
/// How soon after the first lost change the age stays right: two streams have fallen silent by then.
const MAX_DETECTION_TIME: Duration = MAX_SILENCE.saturating_mul(2);
/// How soon a view is current when the packets pass again.
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(7);

pub(super) async fn run(world: World) {
    let mut config = world.config(CLIENT);
    if random::happens(0.3) {
        // Pings close the connection before the heartbeat of its stream is overdue.
        config = config.keep_alive(Duration::from_secs(5), Duration::from_millis(100));
    }
    let client = Client::connect(config).await.expect("etcd is healthy");
    let writer = world.client("writer").await;
    let _lock = match random::happens(0.5) {
        true => Some(client.lock("job", Duration::ZERO).await.expect("etcd is healthy")),
        false => None,
    };
    let views = ["large/", "small/"].map(|prefix| client.kv().view(Range::prefix(prefix)).expect("the client is open"));
    for keys in 1..=2 {
        sleep(random::millis(1000..30_000)).await;
        let duration = random::millis(15_000..90_000);
        let end = Instant::now() + duration;
        world.cluster.lose_large_packets(CLIENT, duration);
        writer.kv().put(format!("large/{keys}"), vec![0; 3000]).await.expect("etcd is healthy");
        writer.kv().put(format!("small/{keys}"), "").await.expect("etcd is healthy");
        let written_at = Instant::now();
        sleep(MAX_DETECTION_TIME).await;
        while Instant::now() < end {
            views.iter().for_each(|view| check_age(view, keys, written_at));
            sleep(TRANSIT_TIME).await;
        }
        sleep(MAX_RECOVERY_TIME).await;
        if views.iter().any(|view| view.len().unwrap_or(0) < keys || !view.age().is_zero()) {
            report_violation(format!("large packets pass again, but the status is {:?}", client.status()));
        }
    }
    logins::assert_possible(&world, [&client]).await;
}

/// etcd has had `keys` keys for the view since `written_at`.
fn check_age(view: &KvView, keys: usize, written_at: Instant) {
    let (age, missed) = (view.age(), written_at.elapsed());
    if view.len().unwrap_or(0) < keys && age + TRANSIT_TIME < missed {
        report_violation(format!("a view has an age of {age:.1?}, but lacks a change that is {missed:.1?} old"));
    }
}
