//! Processes that start one after the other with the same instance id, and that run side by side for a while.

use std::collections::BTreeMap;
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

/// A process takes the id from only one earlier process, and never from a later one. While one wants to be listed, one
/// is. Without faults, that is not a process that the newest one has replaced.
pub(super) async fn run(world: World) {
    let replaced = check_replacements(&world);
    let names: Vec<_> = (0..random::number(2..4)).map(|number| format!("process{number}")).collect();
    let duration = random::millis(5_000..40_000);
    let has_faults = random::happens(0.6);
    let injecting = async {
        if has_faults {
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
    if !has_faults && names.len() == 2 && locked(&replaced).contains_key(&names[1]) {
        let listed = listed_address(&world);
        if listed != Some(processes[1].registration.info().address) {
            report_violation(format!("{} has replaced {}, but etcd has {listed:?}", names[1], names[0]));
        }
    }
    while !processes.is_empty() {
        let listed = listed_address(&world);
        let is_listed = |process: &Process| Some(process.registration.info().address) == listed;
        let Some(index) = processes.iter().position(is_listed) else {
            let wanted: Vec<_> = processes.iter().map(|process| process.registration.info().address).collect();
            return report_violation(format!("{wanted:?} are healthy and want the id, but etcd has {listed:?}"));
        };
        let leases = world.cluster.read_store(|store| store.lease_ids().count());
        if leases > processes.len() {
            report_violation(format!("each of {} processes needs one lease, but there are {leases}", processes.len()));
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

/// Checks each write that takes the id from another process. Their names are in the order of their starts. Returns
/// whom each process has replaced.
fn check_replacements(world: &World) -> Arc<Mutex<BTreeMap<String, String>>> {
    let replaced = Arc::new(Mutex::new(BTreeMap::new()));
    let replacements = Arc::clone(&replaced);
    world.cluster.observe(Box::new(move |event| {
        let (Some(old), Some(new), PUT) = (&event.prev_kv, &event.kv, event.r#type) else { return };
        let host = |value| Some(address(value)?.split_once(':')?.0.to_owned());
        let (Some(old), Some(new)) = (host(&old.value), host(&new.value)) else { return };
        if new < old {
            report_violation(format!("{new} takes the id from {old}, which has started later"));
        } else if new > old && locked(&replacements).insert(new.clone(), old.clone()).is_some_and(|first| first != old)
        {
            report_violation(format!("{new} takes the id from a second process, {old}"));
        }
    }));
    replaced
}

fn listed_address(world: &World) -> Option<String> {
    world.cluster.read_store(|store| address(&store.key_at(KEY.as_bytes(), store.revision())?.value))
}

fn address(value: &[u8]) -> Option<String> {
    Some(serde_json::from_slice::<serde_json::Value>(value).ok()?.get("address")?.as_str()?.to_owned())
}
