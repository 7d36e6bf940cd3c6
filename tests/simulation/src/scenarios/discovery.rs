//! Views (local lists of instances) and watches of a service whose instances are added, changed and removed, and whose
//! keys an operator deletes or overwrites.

use std::collections::BTreeMap;
use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, DescriptorUpdate, Registration, ServiceEventKind};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::history::History;
use crate::checks::staleness::{MAX_UNNOTICED_DELAY, Staleness};
use crate::checks::{leftovers, logins};
use crate::network::Direction;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const NAME: &str = "billing";
const PREFIX: &str = "/go-core/services/billing/";
const TTL: Duration = Duration::from_secs(10);
/// How long clients may need to catch up after the faults: the longest fault, the longest backoff, and time to read and
/// write everything.
const SETTLE_TIME: Duration = Duration::from_secs(60);

/// The address of each instance, by its id.
type Addresses = BTreeMap<String, String>;

pub(super) async fn run(world: World) {
    let history = History::new(&world);
    let clients = ["server", "caller0", "caller1"].map(str::to_owned);
    let fault_duration = random::millis(10_000..60_000);
    let (faults_end, end) = (Instant::now() + fault_duration, Instant::now() + fault_duration + SETTLE_TIME);
    let server = world.client("server").await;
    let mut callers = JoinSet::new();
    for name in &clients[1..] {
        callers.spawn(world.process(name).run(follow(world.clone(), name.clone(), history.clone(), end)));
    }
    let serving = world.process("server").run(change_instances(world.clone(), server.clone(), faults_end));
    let compacting = async {
        while Instant::now() < faults_end {
            sleep(random::millis(500..5000)).await;
            world.cluster.compact().await;
        }
    };
    let (registrations, (), ()) = tokio::join!(serving, compacting, faults::inject(&world, &clients, fault_duration));
    let lists = callers.join_all().await;
    let wanted = addresses(registrations.values().map(Registration::info));
    let stored = stored_at(&history, i64::MAX);
    if stored != wanted {
        report_violation(format!("the instances {wanted:?} are registered, but etcd has {stored:?}"));
    }
    if let Some(list) = lists.iter().flatten().find(|list| **list != stored) {
        report_violation(format!("a caller ends with the instances {list:?}, but etcd has {stored:?}"));
    }
    drop(registrations);
    take_over(&world, &server, &history).await;
    logins::assert_possible(&world, [&server]).await;
    server.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(&world).await;
}

/// Returns the registrations that are left at `end`. An id is used once, so that each key has one registration.
async fn change_instances(world: World, client: Client, end: Instant) -> BTreeMap<String, Registration> {
    let mut registrations = BTreeMap::new();
    for step in 0.. {
        if Instant::now() >= end {
            break;
        }
        sleep(random::millis(50..3000)).await;
        let address = format!("10.0.0.5:{step}");
        let Some(id) = registrations.keys().nth(random::number(0..registrations.len() + 2)).cloned() else {
            let id = format!("i{step}");
            match client.register(Descriptor::new(NAME, &id, address), TTL).await {
                Ok(registration) => drop(registrations.insert(id, registration)),
                Err(error) => trace!("{id}: {error}"),
            }
            continue;
        };
        let key = format!("{PREFIX}{id}");
        match random::number(0..4) {
            0 => {
                trace!("{id} is deregistered");
                registrations.remove(&id);
            }
            1 => {
                trace!("{id} moves to {address}");
                // After an error, the registration keeps the new address and writes it later.
                let moved =
                    registrations[&id].update(DescriptorUpdate { address: Some(address), metadata: None }).await;
                moved.unwrap_or_else(|error| trace!("{id}: {error}"));
            }
            2 => {
                trace!("an operator deletes the key of {id}");
                world.cluster.delete(&key);
            }
            _ => {
                trace!("an operator overwrites the value of {id}");
                world.cluster.overwrite(&key, &format!(r#"{{"name":"{NAME}","id":"{id}","address":"by hand"}}"#));
            }
        }
    }
    registrations
}

/// Another process registers the same instance id as the client `server`, which updates its instance before it notices
/// that. The newer registration must win.
async fn take_over(world: &World, server: &Client, history: &History) {
    let instance = |address| Descriptor::new(NAME, "shared", address);
    let successor = world.client("successor").await;
    let first = server.register(instance("first"), TTL).await.expect("etcd is healthy");
    // Delay etcd's messages to `server`, so that it does not notice the second registration yet.
    let resets_connections = false;
    for member in 0..world.cluster.member_count() {
        world.cluster.silence("server", member, Direction::ToClient, Duration::from_secs(2), resets_connections);
    }
    let _second = successor.register(instance("second"), TTL).await.expect("etcd is healthy");
    let moved = first.update(DescriptorUpdate { address: Some("moved".to_owned()), metadata: None }).await;
    moved.unwrap_or_else(|error| trace!("{error}"));
    sleep(TTL).await;
    let stored = stored_at(history, i64::MAX).remove("shared");
    if stored.as_deref() != Some("second") {
        report_violation(format!(
            "the newer registration of an id has the address \"second\", but etcd has {stored:?}"
        ));
    }
    successor.close().await.expect("etcd is healthy");
}

/// Follows the service with a view and with a watch. Returns their lists at `end`.
async fn follow(world: World, name: String, history: History, end: Instant) -> [Addresses; 2] {
    let client = world.client(&name).await;
    let view = client.service_view(NAME).expect("the client is open");
    let mut watch = client.watch_service(NAME).expect("the client is open");
    let (mut staleness, mut watched) = (Staleness::new(&name, PREFIX, &history, MAX_UNNOTICED_DELAY), Addresses::new());
    let mut checked_revision = 0;
    while Instant::now() < end {
        tokio::select! {
            biased;
            event = watch.next() => match event {
                Ok(event) if event.kind == ServiceEventKind::Removed => drop(watched.remove(&event.info.id)),
                Ok(event) => drop(watched.insert(event.info.id, event.info.address)),
                Err(error) => trace!("{name}: {error}"),
            },
            () = sleep(Duration::from_millis(250)) => staleness.check(&client.status().watches[0], view.revision()),
        }
        let revision = view.revision();
        if std::mem::replace(&mut checked_revision, revision) != revision {
            let shown = addresses(view.instances().expect("a view with a revision has loaded"));
            let stored = stored_at(&history, revision);
            if shown != stored {
                report_violation(format!(
                    "the view of {name} shows {shown:?} at revision {revision}, but etcd had {stored:?}"
                ));
            }
        }
    }
    let lists = [addresses(view.instances().unwrap_or_default()), watched];
    client.close().await.ok();
    lists
}

fn addresses(instances: impl IntoIterator<Item = Descriptor>) -> Addresses {
    instances.into_iter().map(|instance| (instance.id, instance.address)).collect()
}

fn stored_at(history: &History, revision: i64) -> Addresses {
    let address = |(key, value): (Vec<u8>, Vec<u8>)| {
        let value = String::from_utf8_lossy(&value);
        let address = value.split(r#""address":""#).nth(1).and_then(|rest| rest.split('"').next());
        (String::from_utf8_lossy(&key[PREFIX.len()..]).into_owned(), address.unwrap_or_default().to_owned())
    };
    history.state(PREFIX, revision).into_iter().map(address).collect()
}
