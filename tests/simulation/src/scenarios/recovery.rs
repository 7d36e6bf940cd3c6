//! A program runs through random faults, in which etcd also denies its permissions or refuses its password. Then a new
//! program starts beside it, and the old one must know and be able to do the same.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, Descriptor, ErrorKind, KvView, Publication, Range, Registration, Result, ServiceView};
use tokio::time::{Instant, sleep, timeout};

use crate::checks::{leftovers, logins};
use crate::cluster::Cluster;
use crate::users::Denial;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const OLD: &str = "old";
const KEYS: &str = "/keys/";
const SERVICE: &str = "billing";
/// Followed by a number.
const INSTANCES: &str = "/go-core/services/billing/by-hand";
const SETTINGS: &str = "/go-core/config/app/value";
const TTL: Duration = Duration::from_secs(10);
/// The longest fault, the longest pause after a refused password, and time to read and write everything.
const SETTLE_TIME: Duration = Duration::from_secs(60);

type Settings = BTreeMap<String, i64>;

pub(super) async fn run(world: World) {
    let cluster = &world.cluster;
    if random::happens(0.3) {
        cluster.issue_jwts(Duration::from_secs(random::number(20..300) as u64));
    }
    cluster.put_or_delete_key(SETTINGS, 0, false);
    let old = Program::start(&world, OLD).await;

    let (clients, duration) = ([OLD.to_owned()], random::millis(5_000..60_000));
    // A change may end what a denial has left behind, so the changes often end first.
    let change_duration = duration / random::number(1..8) as u32;
    tokio::join!(faults::inject(&world, &clients, duration), deny(cluster, duration), change(cluster, change_duration));
    sleep(SETTLE_TIME).await;

    let new = Program::start(&world, "new").await;
    sleep(TTL).await;
    let (of_old, of_new) = (old.state().await, new.state().await);
    if of_old != of_new {
        report_violation(format!("after the faults, the programs differ:\nold: {of_old:?}\nnew: {of_new:?}"));
    }
    logins::assert_possible(&world, [&old.client]).await;
    for program in [old, new] {
        program.manager.stop_watch();
        program.client.close().await.expect("etcd is healthy");
    }
    cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// Refuses the user again and again. etcd checks a watch only when it connects, so most denials break the connections.
async fn deny(cluster: &Cluster, duration: Duration) {
    let end = Instant::now() + duration;
    while Instant::now() < end {
        sleep(random::millis(500..20_000)).await;
        cluster.set_denial(Some(if random::happens(0.7) { Denial::Permissions } else { Denial::Password }));
        if random::happens(0.8) {
            (0..cluster.member_count()).for_each(|member| cluster.reset_connections(OLD, member));
        }
        sleep(random::millis(100..15_000)).await;
        cluster.set_denial(None);
    }
}

/// An operator changes keys, instances and settings. The program refuses the setting -1, and cannot read `[`.
async fn change(cluster: &Cluster, duration: Duration) {
    let end = Instant::now() + duration;
    while Instant::now() < end {
        sleep(random::millis(50..3000)).await;
        let (number, deletes) = (random::number(0..3), random::happens(0.3));
        match random::number(0..3) {
            0 => drop(cluster.put_or_delete_key(KEYS, number, deletes)),
            1 => {
                let revision = cluster.put_or_delete_key(INSTANCES, number, deletes);
                let instance = format!(r#"{{"name":"{SERVICE}","id":"by-hand{number}","address":"host:{revision}"}}"#);
                cluster.overwrite(&format!("{INSTANCES}{number}"), &instance);
            }
            _ => {
                let value = ["1", "2", "3", "-1", "["][random::number(0..5)];
                trace!("an operator stores the setting {value}");
                cluster.overwrite(&format!("{SETTINGS}0"), value);
            }
        }
    }
}

struct Program {
    client: Client,
    keys: KvView,
    service: ServiceView,
    manager: Manager<Settings>,
    _published: (Registration, Publication),
}

/// What a program knows and can do.
#[derive(Debug, PartialEq)]
struct State {
    /// Each with its mod revision.
    keys: Vec<(String, i64)>,
    instances: Vec<Descriptor>,
    /// For each view: whether it is current, and the error that waiting for more content returns.
    views: [(bool, Option<ErrorKind>); 2],
    /// The manager's last error, or else its configuration: after an error, only the old program has a last good one.
    settings: Result<Settings, ErrorKind>,
    is_connected: bool,
    /// The lines of this gauge.
    missing: BTreeSet<String>,
    lock: Result<(), ErrorKind>,
}

impl Program {
    async fn start(world: &World, name: &str) -> Self {
        let client = world.client(name).await;
        let starting = async {
            let source = client.config_source("app")?;
            let manager = Manager::new("app", Settings::new()).environment(false).source(source).validate(
                |settings: &Settings| if settings.values().any(|value| *value < 0) { Err("negative") } else { Ok(()) },
            );
            manager.start_watch().await.unwrap_or_else(|error| trace!("{name}: {error}"));
            let registration = client.register(Descriptor::new(SERVICE, name, "10.0.0.5:80"), TTL).await?;
            let publication = client.kv().publish(format!("{KEYS}{name}"), "running", TTL).await?;
            let (keys, service) = (client.kv().view(Range::prefix(KEYS))?, client.service_view(SERVICE)?);
            Result::<_>::Ok(Self { client, keys, service, manager, _published: (registration, publication) })
        };
        world.process(name).run(starting).await.expect("etcd is healthy")
    }

    async fn state(&self) -> State {
        let Self { client, keys, service, manager, .. } = self;
        let metrics = client.metrics();
        let listed = keys.list().map(|listing| listing.kvs).unwrap_or_default();
        State {
            keys: listed.iter().map(|kv| (kv.key.escape_ascii().to_string(), kv.mod_revision)).collect(),
            instances: service.instances().unwrap_or_default(),
            views: [
                (keys.age().is_zero(), immediate_error(keys.wait_synced(usize::MAX)).await),
                (service.age().is_zero(), immediate_error(service.wait_synced(usize::MAX)).await),
            ],
            settings: manager
                .last_error()
                .map_or_else(|| Ok(Settings::clone(&manager.get())), |error| Err(error.kind())),
            is_connected: client.status().connected,
            missing: metrics.lines().filter(|line| line.contains("_missing{")).map(str::to_owned).collect(),
            lock: async { client.lock("job", TTL).await?.unlock().await }.await.map_err(|error| error.kind()),
        }
    }
}

async fn immediate_error(wait: impl Future<Output = Result<()>>) -> Option<ErrorKind> {
    Some(timeout(Duration::ZERO, wait).await.ok()?.err()?.kind())
}
