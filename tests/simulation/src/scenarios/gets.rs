//! Gets that overlap, as those of many threads do. Each one sees every write that had ended when it began.

use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep};

use crate::checks::logins;
use crate::checks::timeouts::assert_returns_within;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const PREFIX: &str = "read/";
const KEYS: usize = 3;

pub(super) async fn run(world: World) {
    let client = world.client("reader").await;
    let fault_duration = random::millis(5_000..20_000);
    let end = Instant::now() + fault_duration;
    let mut running = JoinSet::new();
    let reading = async {
        while Instant::now() < end {
            for _ in 0..random::number(1..40) {
                // A get begins while earlier ones are in flight, before or after a write.
                if random::happens(0.3) {
                    world.cluster.put_or_delete_key(PREFIX, random::number(0..KEYS), false);
                }
                running.spawn(world.process("reader").run(get(world.clone(), client.clone())));
                match random::happens(0.2) {
                    true => sleep(random::millis(1..3)).await,
                    false => yield_now().await,
                }
            }
            sleep(random::millis(100..2000)).await;
        }
    };
    let clients = ["reader".to_owned()];
    tokio::join!(reading, faults::inject(&world, &clients, fault_duration));
    running.join_all().await;
    logins::assert_possible(&world, [&client]).await;
    assert_returns_within(Duration::from_secs(6), "close", client.close()).await.ok();
}

async fn get(world: World, client: Client) {
    let key = format!("{PREFIX}{}", random::number(0..KEYS));
    let (written, timeout) = (world.cluster.version(&key), random::millis(10..8000));
    match assert_returns_within(timeout, "get", client.kv().with_timeout(timeout).get(key.as_str())).await {
        Ok(Some(kv)) if kv.key != key.as_bytes() => report_violation(format!("a get of {key} has another key")),
        Ok(found) => {
            let version = found.map_or(0, |kv| kv.version);
            if version < written {
                report_violation(format!("a get has version {version} of {key}, although it began after {written}"));
            }
        }
        Err(error) => trace!("{key}: {error}"),
    }
}
