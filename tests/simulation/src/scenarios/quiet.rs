//! Watches that miss nothing, beside one whose keys change all the time. None may get a snapshot or end: not when its
//! creation is confirmed late, nor when it resumes after a compaction of revisions that it has had time to learn of.

use std::time::Duration;

use gocore_etcd_core::{Range, WatchOptions, WatchUpdate};
use tokio::time::{sleep, timeout};

use super::watch::{PREFIX, reconnect};
use crate::checks::history::{History, WatchCheck};
use crate::checks::logins;
use crate::random;
use crate::world::{World, report_violation};

const BUSY: &str = "busy/";
const PROCESS: &str = "watcher";
/// How soon a connected watch knows the store's revision, or a watch is connected again, with a new token.
const SETTLE_TIME: Duration = Duration::from_secs(12);

pub(super) async fn run(world: World) {
    let (history, client) = (History::new(&world), world.client(PROCESS).await);
    let mut busy = client.kv().watch(Range::prefix(BUSY)).expect("the client is open");
    let keeping_busy = async {
        loop {
            world.cluster.put_or_delete_key(BUSY, 0, false);
            while timeout(random::millis(100..1000), busy.next()).await.is_ok() {}
        }
    };
    let watching = async {
        sleep(SETTLE_TIME).await;
        let delay = if random::happens(0.5) { random::millis(1..12_000) } else { Duration::ZERO };
        (0..world.cluster.member_count()).for_each(|member| world.cluster.delay_watch_creations(member, delay));
        let options = WatchOptions::new().lossless(random::happens(0.3));
        let mut watch = client.kv().watch_with(Range::prefix(PREFIX), options).expect("the client is open");
        let mut watch_check = WatchCheck::new("the quiet watch", PREFIX, &history);
        let mut read_for = async |duration| {
            let reading = async {
                loop {
                    match watch.next().await {
                        Ok(WatchUpdate::Snapshot { .. }) if watch_check.reported_revision() > 0 => {
                            return report_violation("the quiet watch got another snapshot".to_owned());
                        }
                        Ok(update) => watch_check.update(update),
                        Err(error) => return report_violation(format!("the quiet watch has failed: {error}")),
                    }
                }
            };
            // The timeout is the usual end: the loop returns only after a violation.
            let _ = timeout(duration, reading).await;
        };
        read_for(delay).await;
        for _ in 0..3 {
            read_for(SETTLE_TIME).await;
            let known = world.cluster.put_or_delete_key(BUSY, 0, false);
            read_for(SETTLE_TIME).await;
            world.cluster.compact_at(known);
            reconnect(&world, PROCESS);
            world.cluster.put_or_delete_key(PREFIX, 0, random::happens(0.3));
        }
        read_for(SETTLE_TIME).await;
        watch_check.assert_all_reported();
    };
    tokio::select! {
        biased;
        () = watching => {}
        () = keeping_busy => {}
    }
    logins::assert_possible(&world, [&client]).await;
    client.close().await.ok();
}
