//! Savers and readers of a configuration.

use std::time::Duration;

use gocore_etcd_core::config::{Map, Value};
use gocore_etcd_core::{Document, ErrorKind};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const NAME: &str = "app";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Clients load, watch and save a document. All its values are the same number, which each save increments.
pub(super) async fn run(world: World) {
    let clients: Vec<_> = (0..random::number(2..4)).map(|number| format!("client{number}")).collect();
    // Some documents need several pages, or more conditions than a transaction may have.
    let value_count = if random::happens(0.03) { 1100 } else { random::millis(1..130).as_millis() as usize };
    let fault_duration = random::millis(5_000..40_000);
    let mut running = JoinSet::new();
    for name in &clients {
        let end = Instant::now() + fault_duration;
        running.spawn(world.process(name).run(save(world.clone(), name.clone(), value_count, end)));
        running.spawn(world.process(name).run(read(world.clone(), name.clone(), value_count, end)));
    }
    faults::inject(&world, &clients, fault_duration).await;
    running.join_all().await;
    sleep(Duration::from_secs(13)).await;
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// A document with `value_count` entries, each of which is `number`.
fn document(value_count: usize, number: i64) -> Document {
    Document::new((0..value_count).map(|at| (format!("v{at:04}"), Value::Int(number))).collect::<Map>())
}

/// Returns the number in a document, and checks that the document is complete and that all its values are equal.
fn number_of(name: &str, document: &Document, value_count: usize) -> i64 {
    let found: Vec<_> = document.nested().values().collect();
    let Some(Value::Int(number)) = found.first() else { return 0 };
    if found.len() != value_count || found.iter().any(|value| **value != Value::Int(*number)) {
        report_violation(format!("{name} got {} of {value_count} values, not all of one document", found.len()));
    }
    *number
}

/// Increments the document's number with conditional saves. No save may overwrite a newer document.
async fn save(world: World, name: String, value_count: usize, end: Instant) {
    let client = world.client(&name).await;
    let source = client.config_source(NAME).expect("the client is open");
    while Instant::now() < end {
        sleep(random::millis(1..2000)).await;
        let load = Box::pin(source.load());
        let (number, revision) = match assert_returns_within(2 * REQUEST_TIMEOUT, "load", load).await {
            Ok(document) => (number_of(&name, &document, value_count), document.revision()),
            Err(error) if error.kind() == ErrorKind::NotFound => (0, 0),
            Err(error) => {
                trace!("{name}: {error}");
                continue;
            }
        };
        sleep(random::millis(1..200)).await;
        let next = document(value_count, number + 1);
        match assert_returns_within(2 * REQUEST_TIMEOUT, "save_if", source.save_if(&next, revision)).await {
            Ok(saved) => {
                trace!("{name} saves {} at {saved}, after {revision}", number + 1);
                if world.cluster.changed_between("/go-core/config/", revision, saved) {
                    report_violation(format!("{name} saved at {saved} over a document that was newer than {revision}"));
                }
            }
            Err(error) => trace!("{name}: {error}"),
        }
    }
    assert_returns_within(Duration::from_secs(6), "close", client.close()).await.ok();
}

async fn read(world: World, name: String, value_count: usize, end: Instant) {
    let client = world.client(&name).await;
    let mut watch = client.config_source(NAME).expect("the client is open").watch().expect("the client is open");
    let mut newest = 0;
    while let Ok(change) = timeout(end.saturating_duration_since(Instant::now()), watch.next()).await {
        match change {
            Ok(change) => {
                let number = change.document.map_or(newest, |document| number_of(&name, &document, value_count));
                if number < newest {
                    report_violation(format!("{name} received the document {number} after {newest}"));
                }
                newest = number;
            }
            Err(error) => trace!("{name}: {error}"),
        }
    }
    logins::assert_possible(&world, [&client]).await;
    client.close().await.ok();
}
