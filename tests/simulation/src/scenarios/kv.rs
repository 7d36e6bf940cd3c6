//! Writes and reads of keys.

use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::leftovers;
use crate::checks::timeouts::assert_returns_within;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// The outcome of a write, as the client reported it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Written,
    NotWritten,
    Unknown,
}

/// Clients that write each key once.
pub(super) async fn run(world: World) {
    let clients: Vec<_> = (0..random::number(1..4)).map(|number| format!("client{number}")).collect();
    let fault_duration = random::millis(5_000..60_000);
    let mut running = JoinSet::new();
    for name in &clients {
        let client = world.client(name).await;
        for number in 0..random::number(1..5) {
            let writing = write(client.clone(), format!("{name}/{number}"), Instant::now() + fault_duration);
            running.spawn(world.process(name).run(writing));
        }
    }
    faults::inject(&world, &clients, fault_duration).await;
    let written = running.join_all().await;
    // Members that were frozen execute now what they had received.
    sleep(Duration::from_secs(30)).await;
    for (key, outcome) in written.into_iter().flatten() {
        let version = world.cluster.version(&key);
        match outcome {
            Outcome::Written if version == 0 => report_violation(format!("{key} was written, but it is not there")),
            Outcome::NotWritten if version > 0 => {
                report_violation(format!("{key} is there, but the error said that it was not written"))
            }
            _ if version > 1 => report_violation(format!("{key} was written {version} times by one call")),
            _ => {}
        }
    }
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

async fn write(client: Client, name: String, end: Instant) -> Vec<(String, Outcome)> {
    let mut written = Vec::new();
    while Instant::now() < end {
        let key = format!("{name}/{}", written.len());
        let call_timeout = if random::happens(0.2) { random::millis(10..5000) } else { REQUEST_TIMEOUT };
        let kv = client.kv().with_timeout(call_timeout);
        let outcome = match assert_returns_within(call_timeout, "put", kv.put(key.as_str(), "once")).await {
            Ok(_) => Outcome::Written,
            Err(error) => {
                trace!("{key}: {error}");
                if error.maybe_applied() { Outcome::Unknown } else { Outcome::NotWritten }
            }
        };
        if outcome == Outcome::Written {
            match assert_returns_within(call_timeout, "get", kv.get(key.as_str())).await {
                Ok(None) => report_violation(format!("{key} was written, but the same client does not see it")),
                Ok(Some(_)) => {}
                Err(error) => trace!("{key}: {error}"),
            }
        }
        written.push((key, outcome));
        sleep(random::millis(1..2000)).await;
    }
    assert_returns_within(Duration::from_secs(6), "close", client.close()).await.ok();
    written
}
