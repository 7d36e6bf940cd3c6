//! Measures how long a lock takes to go from one owner to the next, among 16 waiters: with a queue that only gets
//! shorter, and with former owners that queue again. `ours` is this library, `plain` the crate etcd-client.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use etcd_client::{Client as PlainClient, GetOptions, LockOptions};
use gocore_etcd_core::Client;

use super::measure::Work;
use super::work::{TTL, VALUE, in_parallel, lease};

const WAITERS: usize = 16;

/// One lease for each waiter. With a shared lease, etcd's lock service would treat them as one owner.
pub(crate) async fn leases(plain: &PlainClient) -> Result<Vec<i64>> {
    let mut leases = Vec::new();
    for _ in 0..WAITERS {
        leases.push(lease(plain).await?);
    }
    Ok(leases)
}

/// All waiters are in the queue before the first release. Measures from the start of a release until the next owner has
/// the lock.
pub(crate) fn ours_queued(ours: &Client, plain: &PlainClient) -> impl Work {
    async move |until| {
        let mut all = Vec::new();
        while Instant::now() < until {
            let first_owner = ours.lock("queued", TTL).await?;
            let last_release = LastRelease::default();
            let waiter = |_| {
                let (ours, last_release) = (ours.clone(), last_release.clone());
                async move {
                    let lock = ours.lock("queued", TTL).await?;
                    let took = last_release.record_and_time_since_previous().into_iter().collect();
                    lock.unlock().await?;
                    Ok(took)
                }
            };
            let first_release = async {
                all_queued(plain, "/go-core/locks/queued/").await?;
                last_release.record_and_time_since_previous();
                Ok(first_owner.unlock().await?)
            };
            let (took, ()) = tokio::try_join!(in_parallel(WAITERS, waiter), first_release)?;
            all.extend(took);
        }
        Ok(all)
    }
}

/// The same with etcd's own lock service.
pub(crate) fn plain_queued(plain: &PlainClient, leases: Vec<i64>, owner_lease: i64) -> impl Work {
    async move |until| {
        let mut locks = plain.lock_client();
        let options = |lease| Some(LockOptions::new().with_lease(lease));
        let mut all = Vec::new();
        while Instant::now() < until {
            let first_owner = locks.lock("/bench/queued", options(owner_lease)).await?;
            let last_release = LastRelease::default();
            let waiter = |index: usize| {
                let (mut locks, last_release, lease) = (plain.lock_client(), last_release.clone(), leases[index]);
                async move {
                    let lock = locks.lock("/bench/queued", options(lease)).await?;
                    let took = last_release.record_and_time_since_previous().into_iter().collect();
                    locks.unlock(lock.key()).await?;
                    Ok(took)
                }
            };
            let first_release = async {
                all_queued(plain, "/bench/queued/").await?;
                last_release.record_and_time_since_previous();
                Ok(plain.lock_client().unlock(first_owner.key()).await?)
            };
            let (took, _) = tokio::try_join!(in_parallel(WAITERS, waiter), first_release)?;
            all.extend(took);
        }
        Ok(all)
    }
}

/// Waits until the owner and all waiters have their keys in etcd.
async fn all_queued(plain: &PlainClient, queue: &str) -> Result<()> {
    let mut kv = plain.kv_client();
    let count = || Some(GetOptions::new().with_prefix().with_count_only());
    while kv.get(queue, count()).await?.count() <= WAITERS as i64 {}
    // Give them time to start their watches.
    tokio::time::sleep(Duration::from_millis(5)).await;
    Ok(())
}

/// Each owner queues again right after its release, so that etcd handles new entries and releases at the same time.
pub(crate) fn ours(ours: &Client) -> impl Work {
    async move |until| {
        let last_release = LastRelease::default();
        let contender = |_| {
            let (ours, last_release) = (ours.clone(), last_release.clone());
            async move {
                let mut took = Vec::new();
                while Instant::now() < until {
                    let lock = ours.lock("passed on", TTL).await?;
                    took.extend(last_release.record_and_time_since_previous());
                    lock.unlock().await?;
                }
                Ok(took)
            }
        };
        in_parallel(WAITERS, contender).await
    }
}

/// The same with etcd's own lock service.
pub(crate) fn plain(plain: &PlainClient, leases: Vec<i64>) -> impl Work {
    async move |until| {
        let last_release = LastRelease::default();
        let contender = |index: usize| {
            let (mut locks, last_release, lease) = (plain.lock_client(), last_release.clone(), leases[index]);
            async move {
                let mut took = Vec::new();
                while Instant::now() < until {
                    let options = LockOptions::new().with_lease(lease);
                    let lock = locks.lock("/bench/passed on", Some(options)).await?;
                    took.extend(last_release.record_and_time_since_previous());
                    locks.unlock(lock.key()).await?;
                }
                Ok(took)
            }
        };
        in_parallel(WAITERS, contender).await
    }
}

/// The minimum that a hand-over needs: a write, its event, and a read that confirms it.
pub(crate) async fn lower_bound(plain: &PlainClient) -> Result<impl Work> {
    const KEY: &str = "/bench/event";
    let mut events = plain.watch_client().watch(KEY, None).await?;
    // The first message confirms that the watch was created.
    events.message().await?;
    let mut kv = plain.kv_client();
    Ok(async move |until| {
        let mut took = Vec::new();
        while Instant::now() < until {
            let mut writer = kv.clone();
            let start = Instant::now();
            let put = tokio::spawn(async move { writer.put(KEY, VALUE, None).await });
            events.message().await?;
            kv.get(KEY, None).await?;
            took.push(start.elapsed());
            put.await??;
        }
        Ok(took)
    })
}

/// The time at which the last owner started its release.
#[derive(Clone, Default)]
pub(crate) struct LastRelease(Arc<Mutex<Option<Instant>>>);

impl LastRelease {
    /// The new owner calls this right before its own release. Returns the time since the previous release started.
    pub(crate) fn record_and_time_since_previous(&self) -> Option<Duration> {
        let previous = self.0.lock().unwrap_or_else(PoisonError::into_inner).replace(Instant::now());
        previous.map(|release| release.elapsed())
    }
}
