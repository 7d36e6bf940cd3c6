//! Owners and waiters of locks.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, Lock, LockOptions, Range};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::checks::exclusion::{Exclusion, Sharing};
use crate::checks::stranded::{SETTLING_TIME, Stranded};
use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

/// How long a request may take, by default.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// How long `close` may take.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(6);

/// One task of a client.
pub(super) struct Worker {
    pub(super) client: Client,
    pub(super) name: String,
    /// Checks that no lock has conflicting owners.
    pub(super) exclusion: Exclusion,
    pub(super) stranded: Stranded,
    pub(super) ttl: Duration,
    end: Instant,
}

impl Worker {
    pub(super) fn is_running(&self) -> bool {
        Instant::now() < self.end
    }
}

/// Clients that compete for two locks, while faults happen.
pub(super) async fn run(world: World) {
    contend(&world, work).await;
}

/// Runs `work` in a few tasks of a few clients, while faults happen. It may use the locks `a` and `b`.
pub(super) async fn contend<F>(world: &World, work: impl Fn(Worker) -> F + Clone + Send + Sync + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    let (exclusion, stranded) = (Exclusion::new(world), Stranded::default());
    let clients: Vec<_> = (0..random::number(1..4)).map(|number| format!("client{number}")).collect();
    let ttl = Duration::from_secs(random::number(2..11) as u64);
    let fault_duration = random::millis(5_000..60_000);
    trace!("{} clients want locks with a TTL of {ttl:?}", clients.len());
    let mut running = JoinSet::new();
    for name in &clients {
        let end = Instant::now() + fault_duration;
        let competing = run_client_process(
            world.clone(),
            name.clone(),
            exclusion.clone(),
            stranded.clone(),
            ttl,
            end,
            work.clone(),
        );
        running.spawn(world.process(name).run(competing));
    }
    faults::inject(world, &clients, fault_duration).await;
    let open_clients: Vec<_> = running.join_all().await.into_iter().flatten().collect();
    sleep(SETTLING_TIME).await;
    stranded.assert_none(world);
    logins::assert_possible(world, &open_clients).await;
    for client in open_clients {
        client.close().await.expect("etcd is healthy");
    }
    let final_client = world.client("last").await;
    for key in ["a", "b"] {
        if timeout(2 * ttl + REQUEST_TIMEOUT, final_client.lock(key, ttl)).await.is_err() {
            report_violation(format!("the lock {key} has no owner, but cannot be acquired"));
        }
    }
    final_client.kv().delete(Range::prefix(final_client.key([".gocore", "jobs"]))).await.expect("etcd is healthy");
    final_client.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(world).await;
}

/// One process with a few workers, which sometimes closes its client and connects again. Returns the client if it is
/// still open at the end.
async fn run_client_process<F>(
    world: World,
    name: String,
    exclusion: Exclusion,
    stranded: Stranded,
    ttl: Duration,
    end: Instant,
    work: impl Fn(Worker) -> F,
) -> Option<Client>
where
    F: Future<Output = ()> + Send + 'static,
{
    while Instant::now() < end {
        let client = world.client(&name).await;
        let client_lifetime = if random::happens(0.3) { random::millis(500..20_000) } else { Duration::MAX };
        let until = Instant::now().checked_add(client_lifetime).unwrap_or(end).min(end);
        let mut workers = JoinSet::new();
        for number in 0..random::number(1..4) {
            let (client, exclusion, stranded) = (client.clone(), exclusion.clone(), stranded.clone());
            let working =
                work(Worker { client, name: format!("{name}/{number}"), exclusion, stranded, ttl, end: until });
            workers.spawn(world.process(&name).run(working));
        }
        if until < end {
            sleep(until - Instant::now()).await;
            trace!("{name} closes its client while it works");
        } else {
            while workers.join_next().await.is_some() {}
            if random::happens(0.7) {
                stranded.keep_session(&client, ttl).await;
                return Some(client);
            }
        }
        let closed = assert_returns_within(CLOSE_TIMEOUT, "close", client.close()).await;
        trace!("{name} has closed its client: {closed:?}");
        while workers.join_next().await.is_some() {}
    }
    None
}

async fn work(worker: Worker) {
    while worker.is_running() {
        let key = if random::happens(0.7) { "a" } else { "b" };
        if let Some(lock) = acquire(&worker, key, LockOptions::new()).await {
            hold(Arc::new(lock), Sharing::Exclusive, &worker).await;
        }
    }
}

/// Acquires the lock in one of three ways, at random: a single try, a wait with a timeout, or a wait until the scenario
/// ends.
pub(super) async fn acquire(worker: &Worker, key: &str, options: LockOptions) -> Option<Lock> {
    let Worker { client, name, ttl, end, .. } = worker;
    let lock = match random::number(0..4) {
        0 => assert_returns_within(REQUEST_TIMEOUT, "try_lock", client.try_lock_with(key, *ttl, options)).await,
        1 => match timeout(random::millis(1..5000), client.lock_with(key, *ttl, options)).await {
            Ok(locked) => locked.map(Some),
            Err(_) => Ok(None),
        },
        _ => tokio::select! {
            locked = client.lock_with(key, *ttl, options) => locked.map(Some),
            () = tokio::time::sleep_until(*end + 2 * REQUEST_TIMEOUT) => Ok(None),
        },
    };
    match lock {
        Ok(Some(lock)) => return Some(lock),
        Ok(None) => trace!("{name} did not get {key}"),
        Err(error) => {
            trace!("{name}: {error}");
            sleep(random::millis(10..1000)).await;
        }
    }
    None
}

pub(super) async fn hold(lock: Arc<Lock>, sharing: Sharing, worker: &Worker) {
    let Worker { name, exclusion, ttl, .. } = worker;
    trace!("{name} owns {} ({})", lock.key(), lock.token());
    exclusion.record_holder(name, &lock, sharing);
    tokio::select! {
        () = lock.lost() => trace!("{name} has lost {}: {:?}", lock.key(), lock.loss_reason()),
        () = sleep(random::millis(1..2 * ttl.as_millis() as u64)) => {}
    }
    exclusion.assert_not_stale_owner(&*lock);
    if random::happens(0.2) {
        trace!("{name} drops {}", lock.key());
        return;
    }
    worker.stranded.keep(Arc::clone(&lock));
    if !lock.is_held() && random::happens(0.5) {
        return;
    }
    let unlocked = assert_returns_within(REQUEST_TIMEOUT, "unlock", lock.unlock()).await;
    trace!("{name} unlocks {}: {unlocked:?}", lock.key());
}
