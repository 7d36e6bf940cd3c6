//! Lossless watches with slow consumers. They report every change, and end only if etcd has compacted the next ones.

use gocore_etcd_core::{ErrorKind, Range, WatchOptions, WatchUpdate};
use tokio::time::{Instant, sleep, timeout_at};

use super::watch::{CATCH_UP_TIME, PREFIX, reconnect, with_watchers};
use crate::checks::history::{History, WatchCheck};
use crate::checks::logins;
use crate::world::{World, report_violation};
use crate::{random, trace};

pub(super) async fn run(world: World) {
    with_watchers(world, consume).await;
}

async fn consume(world: World, process: String, name: String, history: History, end: Instant) {
    let client = world.client(&process).await;
    let start = || client.kv().watch_with(Range::prefix(PREFIX), WatchOptions::new().lossless(true));
    let mut watch = start().expect("the client is open");
    let mut watch_check = WatchCheck::new(&name, PREFIX, &history);
    let mut may_be_snapshot = true;
    while let Ok(update) = timeout_at(end, watch.next()).await {
        match update {
            Ok(WatchUpdate::Snapshot { .. }) if !std::mem::take(&mut may_be_snapshot) => {
                report_violation(format!("{name} got a snapshot in place of changes"));
            }
            Ok(WatchUpdate::Changes { coalesced: true, .. }) => {
                report_violation(format!("{name} got coalesced changes"))
            }
            Ok(update) => watch_check.update(update),
            Err(error) if error.kind() == ErrorKind::Compacted => {
                let is_cause = |at| at <= world.cluster.compacted_revision() && watch_check.may_have_lost_changes(at);
                if !error.compact_revision().is_some_and(is_cause) {
                    report_violation(format!("{name} has ended although etcd has its next changes: {error}"));
                }
                (watch, may_be_snapshot) = (start().expect("the client is open"), true);
            }
            Err(error) => trace!("{name}: {error}"),
        }
        match random::number(0..10) {
            _ if Instant::now() + CATCH_UP_TIME > end => {}
            0 => sleep(random::millis(1..15_000)).await,
            1 | 2 => reconnect(&world, &process),
            _ => {}
        }
    }
    watch_check.assert_all_reported();
    logins::assert_possible(&world, [&client]).await;
    client.close().await.ok();
}
