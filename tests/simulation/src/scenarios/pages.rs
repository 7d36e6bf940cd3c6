//! Ranges that are read in several pages (one request each) and change meanwhile.

use std::time::Duration;

use gocore_etcd_core::{ErrorKind, Range, WatchUpdate};
use tokio::time::sleep;

use crate::checks::history::{History, WatchCheck};
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{random, trace};

const PREFIX: &str = "/go-core/config/app/";

/// A watch's snapshot and a loaded configuration document each contain the keys of one revision, also if that is
/// compacted between two pages.
pub(super) async fn run(world: World) {
    let history = History::new(&world);
    let keys = random::number(1001..1200);
    for number in 0..keys {
        world.cluster.put_or_delete_key(PREFIX, number, /* deletes */ false);
    }
    let client = world.client("reader").await;
    let changing = async {
        loop {
            sleep(Duration::from_millis(1)).await;
            // Keys are sorted as strings, so key 0 is on the first page and key 999 on a later one.
            for number in [0, 999, random::number(0..keys)] {
                world.cluster.put_or_delete_key(PREFIX, number, random::happens(0.2));
            }
            if random::happens(0.05) {
                world.cluster.compact().await;
            }
        }
    };
    let reading = async {
        let mut watch = client.kv().watch(Range::prefix(PREFIX)).expect("the client is open");
        let snapshot = watch.next().await.expect("etcd is healthy");
        assert!(matches!(snapshot, WatchUpdate::Snapshot { .. }), "{snapshot:?}");
        WatchCheck::new("the watch", PREFIX, &history).update(snapshot);
        drop(watch);
        match client.config_source("app").expect("the client is open").load().await {
            Ok(document) => {
                let read = document.flat().into_iter().map(|(path, value)| {
                    (
                        format!("{PREFIX}{path}").into_bytes(),
                        value.as_i64().unwrap_or_default().to_string().into_bytes(),
                    )
                });
                if history.state(PREFIX, document.revision()) != read.collect() {
                    report_violation(format!("a document was loaded that etcd never had, at {}", document.revision()));
                }
            }
            Err(error) if error.kind() == ErrorKind::Compacted => trace!("{error}"),
            Err(error) => report_violation(format!("etcd is healthy, but a load fails: {error}")),
        }
    };
    tokio::select! {
        biased;
        () = reading => {}
        () = changing => {}
    }
    logins::assert_possible(&world, [&client]).await;
    client.close().await.expect("etcd is healthy");
    world.cluster.delete_all();
    leftovers::assert_none(&world);
}
