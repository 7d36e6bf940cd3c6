//! The measured operations, for this library and for the plain etcd-client.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use etcd_client::{Client as PlainClient, LockOptions, ResignOptions};
use gocore_etcd_core::{Client, Descriptor, Op, ServiceView, Txn};
use tokio::task::JoinSet;

use super::measure::{RoundDurations, Work, repeat};

/// The TTL of locks, long enough that none expires during the benchmark.
pub(crate) const TTL: Duration = Duration::from_secs(60);
/// The lock that is held by another client while `try_lock` is measured.
pub(crate) const HELD: &str = "held";

const KEY: &str = "/bench/key";
/// The value that is written.
pub(crate) const VALUE: &str = "a value of thirty-two characters";
const CONCURRENT_GETS: usize = 32;

/// Writes the key that the gets read.
pub(crate) async fn prepare(plain: &PlainClient) -> Result<()> {
    plain.kv_client().put(KEY, VALUE, None).await?;
    Ok(())
}

/// A lease for the plain client's locks. Its TTL of 24 hours is longer than the server runs.
pub(crate) async fn lease(plain: &PlainClient) -> Result<i64> {
    Ok(plain.lease_client().grant(24 * 3600, None).await.map(|lease| lease.id())?)
}

pub(crate) fn get(ours: &Client) -> impl Work {
    let kv = ours.kv();
    async move |until| repeat(until, async || kv.get(KEY).await.map(drop)).await
}

pub(crate) fn plain_get(plain: &PlainClient) -> impl Work {
    let mut kv = plain.kv_client();
    async move |until| repeat(until, async || kv.get(KEY, None).await.map(drop)).await
}

pub(crate) fn put(ours: &Client) -> impl Work {
    let kv = ours.kv();
    async move |until| repeat(until, async || kv.put(KEY, VALUE).await.map(drop)).await
}

pub(crate) fn plain_put(plain: &PlainClient) -> impl Work {
    let mut kv = plain.kv_client();
    async move |until| repeat(until, async || kv.put(KEY, VALUE, None).await.map(drop)).await
}

/// The minimum that a lock and its unlock need: two writes.
pub(crate) fn two_puts(plain: &PlainClient) -> impl Work {
    let mut kv = plain.kv_client();
    async move |until| {
        let twice = async || {
            kv.put(KEY, VALUE, None).await?;
            kv.put(KEY, VALUE, None).await.map(drop)
        };
        repeat(until, twice).await
    }
}

// Without `repeat`, because the compiler cannot see that its future is `Send`, which a task requires.
pub(crate) fn concurrent_gets(ours: &Client) -> impl Work {
    let kv = ours.kv();
    async move |until| {
        let reader = |_| {
            let kv = kv.clone();
            async move {
                let mut durations = Vec::new();
                while Instant::now() < until {
                    let start = Instant::now();
                    kv.get(KEY).await?;
                    durations.push(start.elapsed());
                }
                Ok(durations)
            }
        };
        in_parallel(CONCURRENT_GETS, reader).await
    }
}

pub(crate) fn plain_concurrent_gets(plain: &PlainClient) -> impl Work {
    let kv = plain.kv_client();
    async move |until| {
        let reader = |_| {
            let mut kv = kv.clone();
            async move {
                let mut durations = Vec::new();
                while Instant::now() < until {
                    let start = Instant::now();
                    kv.get(KEY, None).await?;
                    durations.push(start.elapsed());
                }
                Ok(durations)
            }
        };
        in_parallel(CONCURRENT_GETS, reader).await
    }
}

pub(crate) fn lock(ours: &Client) -> impl Work {
    async move |until| repeat(until, async || ours.lock("free", TTL).await?.unlock().await).await
}

/// Acquires and releases a read lock, or a permit of a semaphore.
pub(crate) fn shared_lock(ours: &Client, options: gocore_etcd_core::LockOptions) -> impl Work {
    async move |until| repeat(until, async || ours.lock_with("free", TTL, options).await?.unlock().await).await
}

/// Locks and unlocks with etcd's own lock service.
pub(crate) fn plain_lock(plain: &PlainClient, lease: i64) -> impl Work {
    let mut locks = plain.lock_client();
    async move |until| {
        let acquire_and_release = async || {
            let lock = locks.lock("/bench/free", Some(LockOptions::new().with_lease(lease))).await?;
            locks.unlock(lock.key()).await.map(drop)
        };
        repeat(until, acquire_and_release).await
    }
}

pub(crate) fn campaign(ours: &Client) -> impl Work {
    async move |until| repeat(until, async || ours.campaign("led", VALUE, TTL).await?.resign().await).await
}

/// Campaigns and resigns with etcd's own election service.
pub(crate) fn plain_campaign(plain: &PlainClient, lease: i64) -> impl Work {
    let mut elections = plain.election_client();
    async move |until| {
        let acquire_and_release = async || {
            let mut won = elections.campaign("/bench/led", VALUE, lease).await?;
            elections.resign(won.take_leader().map(|leader| ResignOptions::new().with_leader(leader))).await.map(drop)
        };
        repeat(until, acquire_and_release).await
    }
}

pub(crate) fn try_lock(ours: &Client) -> impl Work {
    async move |until| {
        let attempt = async || match ours.try_lock(HELD, TTL).await {
            Ok(None) => Ok(()),
            Ok(Some(_)) => Err(anyhow!("a held lock was acquired")),
            Err(error) => Err(error.into()),
        };
        repeat(until, attempt).await
    }
}

/// How many instances the service "bench" has.
const INSTANCES: usize = 1_000;

/// A view of the service "bench", after its instances were written.
pub(crate) async fn view(ours: &Client) -> Result<ServiceView> {
    view_of(ours, "bench", INSTANCES).await
}

/// A view (the local list of the instances) of a service, after its instances were written.
pub(crate) async fn view_of(ours: &Client, name: &str, count: usize) -> Result<ServiceView> {
    write_instances(ours, name, count).await?;
    let view = ours.service_view(name)?;
    view.wait_synced(count).await?;
    Ok(view)
}

/// `count` is a multiple of 100.
pub(crate) async fn write_instances(ours: &Client, name: &str, count: usize) -> Result<()> {
    for first in (0..count).step_by(100) {
        let puts = (first..first + 100).map(|n| put_instance(ours, name, n, n));
        ours.kv().commit(puts.fold(Txn::new(), Txn::then)).await?;
    }
    Ok(())
}

pub(crate) fn put_instance(ours: &Client, name: &str, id: usize, port: usize) -> Op {
    let value = format!(r#"{{"id":"{id}","name":"{name}","address":"10.0.0.5:{port}","metadata":{{"zone":"a"}}}}"#);
    Op::put(ours.key(["services", name, &id.to_string()]), value)
}

pub(crate) fn pick(view: &ServiceView) -> impl Work {
    picks(|| view.pick())
}

/// The average time of 1,000 picks of an instance, because a single one is as short as reading the clock.
pub(crate) fn picks(pick: impl Fn() -> Option<Descriptor>) -> impl Work {
    const PICKS: u32 = 1_000;
    async move |until| {
        let mut durations = Vec::new();
        while Instant::now() < until {
            let start = Instant::now();
            for _ in 0..PICKS {
                std::hint::black_box(pick());
            }
            durations.push(start.elapsed() / PICKS);
        }
        Ok(durations)
    }
}

/// Runs `count` tasks at the same time and returns the results of all.
pub(crate) async fn in_parallel<F>(count: usize, task: impl Fn(usize) -> F) -> RoundDurations
where
    F: Future<Output = RoundDurations> + Send + 'static,
{
    let mut tasks: JoinSet<RoundDurations> = (0..count).map(task).collect();
    let mut all = Vec::new();
    while let Some(done) = tasks.join_next().await {
        all.extend(done??);
    }
    Ok(all)
}
