//! Processes that start one after the other with the same instance id, and that run side by side for a while.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, DescriptorUpdate, HealthCheck, RegisterOptions, Registration};
use tokio::time::{Instant, sleep};

use crate::checks::{leftovers, logins};
use crate::network::locked;
use crate::store::PUT;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const KEY: &str = "/go-core/services/billing/1";
const TTL: Duration = Duration::from_secs(10);
/// The longest fault and the longest backoff.
const SETTLE_TIME: Duration = Duration::from_secs(60);
/// How long it may take without faults until a free id is registered.
const HANDOVER_TIME: Duration = Duration::from_secs(2);

struct Process {
    name: String,
    client: Client,
    registration: Registration,
    is_healthy: Arc<AtomicBool>,
}

/// A process takes the id from an earlier one at most once, and never from a later one. While one wants to be listed,
/// one is.
pub(super) async fn run(world: World) {
    check_replacements(&world);
    let names: Vec<_> = (0..random::number(2..4)).map(|number| format!("process{number}")).collect();
    let duration = random::millis(5_000..40_000);
    let injecting = async {
        if random::happens(0.6) {
            faults::inject(&world, &names, duration).await;
        }
    };
    let (mut processes, ()) = tokio::join!(start_and_change(&world, &names, Instant::now() + duration), injecting);
    for process in &processes {
        process.is_healthy.store(true, Ordering::Relaxed);
        // After an error, the registration is resumed later.
        process.registration.resume().await.unwrap_or_else(|error| trace!("{}: {error}", process.name));
    }
    sleep(SETTLE_TIME).await;
    logins::assert_possible(&world, processes.iter().map(|process| &process.client)).await;
    while !processes.is_empty() {
        let listed = listed_address(&world);
        let is_listed = |process: &Process| Some(process.registration.info().address) == listed;
        let Some(index) = processes.iter().position(is_listed) else {
            let wanted: Vec<_> = processes.iter().map(|process| process.registration.info().address).collect();
            return report_violation(format!("{wanted:?} are healthy and want the id, but etcd has {listed:?}"));
        };
        let leases = world.cluster.read_store(|store| store.lease_ids().count());
        if leases != 1 {
            report_violation(format!("only the listed process needs a lease, but there are {leases}"));
        }
        if random::happens(0.3) {
            trace!("the lease of {} expires, and then it comes back", processes[index].name);
            world.cluster.cut_off(&processes[index].name, 2 * TTL);
            sleep(2 * TTL + SETTLE_TIME).await;
        } else {
            trace!("{} exits", processes[index].name);
            processes.remove(index).client.close().await.expect("etcd is healthy");
            sleep(HANDOVER_TIME).await;
        }
    }
    leftovers::assert_none_after_ttl(&world).await;
}

/// Starts the processes in their order. Meanwhile and until `end`, those that run change their state.
async fn start_and_change(world: &World, names: &[String], end: Instant) -> Vec<Process> {
    let mut processes = Vec::new();
    let mut port = 0;
    while processes.len() < names.len() || Instant::now() < end {
        if let Some(name) = names.get(processes.len()).filter(|_| processes.is_empty() || random::happens(0.5)) {
            processes.push(start(world, name).await);
        }
        sleep(random::millis(10..4000)).await;
        port += 1;
        let process = &processes[random::number(0..processes.len())];
        world.process(&process.name).run(change(process, port)).await;
    }
    processes
}

async fn start(world: &World, name: &str) -> Process {
    let client = world.client(name).await;
    let is_healthy = Arc::new(AtomicBool::new(random::happens(0.6)));
    trace!("{name} starts (healthy: {is_healthy:?})");
    let health = Arc::clone(&is_healthy);
    let check = move || std::future::ready(if health.load(Ordering::Relaxed) { Ok(()) } else { Err("not ready") });
    loop {
        let instance = Descriptor::new("billing", "1", format!("{name}:0"));
        let check = HealthCheck::new(check.clone()).interval(Duration::from_secs(1));
        let registering = client.register_checked(instance, TTL, RegisterOptions::default(), check);
        match world.process(name).run(registering).await {
            Ok(registration) => return Process { name: name.to_owned(), client, registration, is_healthy },
            Err(error) => trace!("{name}: {error}"),
        }
        sleep(random::millis(100..1000)).await;
    }
}

/// After an error, the registration keeps the change and writes it later.
async fn change(Process { name, registration, is_healthy, .. }: &Process, port: u32) {
    let (what, result) = match random::number(0..6) {
        0 => ("pauses", registration.pause().await),
        1 => ("resumes", registration.resume().await),
        2 => {
            let update = DescriptorUpdate { address: Some(format!("{name}:{port}")), metadata: None };
            ("moves", registration.update(update).await)
        }
        _ => return trace!("{name} is healthy: {}", !is_healthy.fetch_not(Ordering::Relaxed)),
    };
    trace!("{name} {what}: {result:?}");
}

/// Checks each write that takes the id from another process. Their names are in the order of their starts.
fn check_replacements(world: &World) {
    let replacements = Mutex::new(BTreeSet::new());
    world.cluster.observe(Box::new(move |event| {
        let (Some(old), Some(new), PUT) = (&event.prev_kv, &event.kv, event.r#type) else { return };
        let host = |value| Some(address(value)?.split_once(':')?.0.to_owned());
        let (Some(old), Some(new)) = (host(&old.value), host(&new.value)) else { return };
        if new < old {
            report_violation(format!("{new} takes the id from {old}, which has started later"));
        } else if new > old && !locked(&replacements).insert(new.clone()) {
            report_violation(format!("{new} takes the id from another process for the second time"));
        }
    }));
}

fn listed_address(world: &World) -> Option<String> {
    world.cluster.read_store(|store| address(&store.key_at(KEY.as_bytes(), store.revision())?.value))
}

fn address(value: &[u8]) -> Option<String> {
    Some(serde_json::from_slice::<serde_json::Value>(value).ok()?.get("address")?.as_str()?.to_owned())
}
