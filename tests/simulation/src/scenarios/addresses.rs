//! Addresses that do not always reach a working member of our cluster: a load balancer with a member that fails, a
//! learner or a stray cluster behind it, and a member with its own address that comes back as its own cluster. A stray
//! cluster is a working etcd with another cluster id.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, Range, WatchUpdate};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::balancer::Backend;
use crate::checks::{leftovers, logins};
use crate::cluster::{Cluster, Settings};
use crate::store::Store;
use crate::world::{World, report_violation};
use crate::{random, trace};

/// "balanced" connects through the load balancer `lb`. "named" has one address per member; `m0` is that of member 0.
const CLIENTS: [&str; 2] = ["balanced", "named"];
/// The revision of the stray cluster. Ours never reaches it, so a revision shows which cluster has responded.
const STRAY_REVISION: i64 = 1000;
/// How soon a watch reports a change. Each connection to a frozen member costs it several seconds.
const MAX_WATCH_DELAY: Duration = Duration::from_secs(90);

/// One member fails or is replaced at a time. Locks and registered service instances with the default TTL must survive,
/// and the stray cluster must never be used.
pub(super) async fn run(world: World) {
    let ours =
        |members: &[usize]| members.iter().map(|member| (world.cluster.clone(), *member)).collect::<Vec<Backend>>();
    let settings = Settings { members: 1, ..world.cluster.settings().clone() };
    let learner = Cluster::start(Settings { is_learner: true, ..settings.clone() });
    let stray = Cluster::start(Settings {
        id: 2,
        auth_token_ttl: settings.auth_token_ttl.filter(|_| random::happens(0.5)),
        ..settings
    });
    while stray.put_or_delete_key("news/", 0, /* deletes */ false) < STRAY_REVISION {}
    let backends_with = |bad: &Cluster, good: &[usize]| [ours(good), vec![(bad.clone(), 0)]].concat();

    // A client with a single address cannot detect a stray member when it starts, so the balancer has none yet. A
    // client with one address per member follows the majority.
    world
        .balancers
        .set("lb", if random::happens(0.5) { backends_with(&learner, &[0, 1, 2]) } else { ours(&[0, 1, 2]) });
    world.balancers.set("m0", if random::happens(0.5) { backends_with(&stray, &[]) } else { ours(&[0]) });
    let configs = [world.with_user(ClientConfig::new(["lb.balanced:2379"])), world.config("named")];
    let (mut held, mut running) = (Vec::new(), JoinSet::new());
    for (name, config) in CLIENTS.into_iter().zip(configs) {
        let client = Client::connect(config).await.expect("most members are healthy");
        let lock = client.lock(name, Duration::ZERO).await.expect("most members are healthy");
        let instance = client.register(Descriptor::new("api", name, "10.0.0.5:80"), Duration::ZERO).await;
        let instance = instance.expect("most members are healthy");
        running.spawn(read_and_write(client.clone(), name));
        running.spawn(change_and_watch(world.clone(), client.clone(), name));
        held.push((name, instance.lease_id(), instance, lock, client));
    }

    for _ in 0..3 {
        world.balancers.set("lb", ours(&[0, 1, 2]));
        world.balancers.set("m0", ours(&[0]));
        reset_client_connections(&learner, 0);
        reset_client_connections(&stray, 0);
        sleep(Duration::from_secs(15) + random::millis(1..5000)).await;
        let (member, duration) = (random::number(0..3), random::millis(10_000..60_000));
        match random::number(0..5) {
            0 => world.cluster.freeze(member, duration),
            1 => world.cluster.kill(member, duration),
            2 => world.cluster.isolate(member, duration),
            kind => {
                let bad = if kind == 3 { &learner } else { &stray };
                trace!("{} takes the place of member 0 for {duration:.1?}", bad.describe(0));
                world.balancers.set("lb", backends_with(bad, &[1, 2]));
                world.balancers.set("m0", backends_with(bad, &[]));
                reset_client_connections(&world.cluster, 0);
            }
        }
        sleep(duration).await;
        for (name, lease, instance, lock, _) in &held {
            if !lock.is_held() || instance.lease_id() != *lease {
                report_violation(format!(
                    "the client {name} has lost its lock or its instance, although two members were healthy"
                ));
            }
        }
        if stray.read_store(|store| store.revision() > STRAY_REVISION || Store::lease_ids(store).count() > 0) {
            report_violation("a client has written to the stray cluster".to_owned());
        }
    }
    running.shutdown().await;
    world.balancers.set("lb", ours(&[0, 1, 2]));
    logins::assert_possible(&world, held.iter().map(|(.., client)| client).collect::<Vec<_>>()).await;
    for (.., client) in held {
        client.close().await.unwrap_or_else(|error| trace!("{error}"));
    }
    // Members that were frozen may still execute a write that they have received.
    sleep(Duration::from_secs(10)).await;
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

fn reset_client_connections(cluster: &Cluster, member: usize) {
    CLIENTS.iter().for_each(|client| cluster.reset_connections(client, member));
}

/// Reads and writes at random intervals. Calls may fail, but no response may come from the stray cluster.
async fn read_and_write(client: Client, name: &'static str) {
    loop {
        let read = client.kv().list(Range::key("k")).await.map(|listing| listing.revision);
        for result in [read, client.kv().put("k", "v").await] {
            match result {
                Ok(revision) => check_revision(name, revision),
                Err(error) => trace!("{name}: {error}"),
            }
        }
        sleep(random::millis(500..20_000)).await;
    }
}

/// Changes a key again and again. The client's watch must report each change, and none of the stray cluster.
async fn change_and_watch(world: World, client: Client, name: &'static str) {
    let mut watch = client.kv().watch(Range::prefix("news/")).expect("the client is open");
    loop {
        sleep(random::millis(2000..10_000)).await;
        let revision = world.cluster.put_or_delete_key("news/", 0, /* deletes */ false);
        let reported = async {
            loop {
                if let Ok(WatchUpdate::Changes { revision: at, .. } | WatchUpdate::Snapshot { revision: at, .. }) =
                    watch.next().await
                {
                    check_revision(name, at);
                    if at >= revision {
                        return;
                    }
                }
            }
        };
        if timeout(MAX_WATCH_DELAY, reported).await.is_err() {
            report_violation(format!(
                "the watch of {name} reports no change for {MAX_WATCH_DELAY:?}, although two members are healthy"
            ));
        }
    }
}

fn check_revision(name: &str, revision: i64) {
    if revision >= STRAY_REVISION {
        report_violation(format!("the client {name} has returned an answer of the stray cluster"));
    }
}
