//! etcd is restored from a backup while a client with a password runs.

use std::time::Duration;

use tokio::time::sleep;

use crate::checks::logins;
use crate::random;
use crate::world::{World, report_violation};

/// How soon a client has an answer again: it finds that a member is back, that its token gets no answer, and logs in.
const RECOVERY_TIME: Duration = Duration::from_secs(10);
const TTL: Duration = Duration::from_secs(30);

/// The backup has every key and lease, so the client must go on as after a restart.
pub(super) async fn run(world: World) {
    let client = world.client("alice").await;
    let lock = client.lock("x", TTL).await.expect("etcd is healthy");
    sleep(random::millis(1..20_000)).await;
    let outage = random::millis(50..5000);
    world.cluster.restore(outage);
    sleep(outage + random::millis(1..5000)).await;
    if let Err(error) = client.kv().with_timeout(RECOVERY_TIME).get("k").await {
        report_violation(format!("a read gets no answer after a restore: {error}"));
    }
    sleep(TTL).await;
    if !lock.is_held() {
        report_violation(format!("a lock was lost in a restore that has kept it: {:?}", lock.loss_reason()));
    }
    logins::assert_possible(&world, [&client]).await;
    if let Err(error) = client.close().await {
        report_violation(format!("the client cannot close after a restore: {error}"));
    }
}
