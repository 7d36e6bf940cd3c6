//! etcd falls silent behind a proxy that answers pings itself, and `Client::status` reports that in time.

use std::time::Duration;

use gocore_etcd_core::{Client, Range};
use tokio::time::{Instant, sleep};

use crate::checks::history::{History, WatchCheck};
use crate::checks::staleness::{Staleness, TRANSIT_TIME};
use crate::checks::{leftovers, logins};
use crate::network::Direction;
use crate::world::{World, report_violation};
use crate::{random, trace};

const PREFIX: &str = "watched/";
const NO_PINGS: Duration = Duration::from_secs(24 * 3600);
/// How soon a client that sends nothing is no longer `connected`: `docs/monitoring.md`.
const MAX_DISCONNECT_DELAY: Duration = Duration::from_secs(15);
/// How long a client may need to recover: the longest backoff and the timeout of a probe, and the same for a watch
/// stream.
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(20);

/// One client has only a watch, and another one is idle.
pub(super) async fn run(world: World) {
    let history = History::new(&world);
    let connect = async |name| Client::connect(world.config(name).keep_alive(NO_PINGS, NO_PINGS)).await;
    let (watcher, idle) =
        (connect("watcher").await.expect("etcd is healthy"), connect("idle").await.expect("etcd is healthy"));
    let mut watch = watcher.kv().watch(Range::prefix(PREFIX)).expect("the client is open");
    let mut watch_check = WatchCheck::new("the watch", PREFIX, &history);
    let mut staleness = Staleness::new("the watch", PREFIX, &history, TRANSIT_TIME);
    let watching = async {
        loop {
            tokio::select! {
                biased;
                update = watch.next() => watch_check.update(update.expect("the user may read")),
                () = sleep(TRANSIT_TIME) => staleness.check(&watcher.status().watches[0], watch_check.reported_revision()),
            }
        }
    };
    let inject_faults = async {
        for _ in 0..2 {
            assert_no_failure(&[&watcher, &idle], random::millis(100..15_000)).await;
            let (duration, since) = (random::millis(2000..40_000), Instant::now());
            let all_silent = silence(&world, duration);
            sleep(random::millis(1..2000)).await;
            let deletes = false;
            world.cluster.put_or_delete_key(PREFIX, random::number(0..3), deletes);
            if all_silent && duration > MAX_DISCONNECT_DELAY {
                sleep(MAX_DISCONNECT_DELAY - since.elapsed()).await;
                if idle.status().connected || watcher.status().connected {
                    report_violation(format!(
                        "a client is connected, but etcd has been silent for {MAX_DISCONNECT_DELAY:?}"
                    ));
                }
            }
            sleep(duration + MAX_RECOVERY_TIME - since.elapsed()).await;
        }
        assert_no_failure(&[&watcher, &idle], Duration::from_secs(1)).await;
    };
    tokio::select! {
        biased;
        () = inject_faults => {}
        () = watching => {}
    }
    watch_check.assert_all_reported();
    logins::assert_possible(&world, [&watcher, &idle]).await;
    for client in [watcher, idle] {
        client.close().await.expect("etcd is healthy");
        if client.status().connected {
            report_violation("a client is connected after it was closed".to_owned());
        }
    }
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// Holds back the traffic of one member or of all, in one direction. Returns whether all members are affected.
fn silence(world: &World, duration: Duration) -> bool {
    let members = world.cluster.member_count();
    let silent: Vec<_> = if random::happens(0.5) { (0..members).collect() } else { vec![random::number(0..members)] };
    let direction = if random::happens(0.5) { Direction::ToClient } else { Direction::ToMember };
    for (client, member) in
        ["watcher", "idle"].into_iter().flat_map(|client| silent.iter().map(move |member| (client, *member)))
    {
        let resets_connections = false;
        world.cluster.silence(client, member, direction, duration, resets_connections);
    }
    silent.len() == members
}

/// Waits, and checks that no client reports a failure meanwhile.
async fn assert_no_failure(clients: &[&Client], duration: Duration) {
    trace!("nothing happens for {duration:.1?}");
    let end = Instant::now() + duration;
    while Instant::now() < end {
        sleep(TRANSIT_TIME).await;
        for status in clients.iter().map(|client| client.status()) {
            if !status.connected || status.watches.iter().any(|watch| watch.state != "current") {
                return report_violation(format!("etcd is healthy, but the status is {status:?}"));
            }
        }
    }
}
