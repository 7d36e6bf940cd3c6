//! A rolling deployment: what a burst of changes in a large service costs a client that has a view of it.
//!
//! That client has this thread to itself. Another one, on a thread of its own, writes the changes.

use std::time::{Duration, Instant};
use std::{fmt, io};

use anyhow::{Context, Result};
use gocore_etcd_core::{Client, ClientConfig, Op, ServiceView, Txn, ViewOptions};
use serde_json::{Value, json};
use tokio::runtime::Builder;
use tokio::task::{JoinSet, spawn_blocking};

const SIZES: [usize; 2] = [1_000, 10_000];
/// The changes of a burst. Each has its own revision.
const CHANGES: usize = 1_000;
/// How many instances write at the same time.
const WRITERS: usize = 50;
const BURSTS: usize = 3;
/// The pause between two gets.
const GET_INTERVAL: Duration = Duration::from_millis(5);
/// The target: the view makes the slowest get at most this much slower.
const MAX_GET_DELAY: Duration = Duration::from_millis(50);
/// A get that a view blocks must be measured, and not fail.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);

/// The measurements of one view.
pub(crate) struct RollingDeployment {
    instances: usize,
    keeps_last: bool,
    with_view: Cost,
    without_view: Cost,
}

#[derive(Clone, Copy)]
struct Cost {
    /// The processor time of the client, including its gets: the median of the bursts.
    cpu_per_change: Duration,
    /// Of all bursts.
    slowest_get: Duration,
}

impl RollingDeployment {
    fn meets_target(&self) -> bool {
        self.with_view.slowest_get <= self.without_view.slowest_get + MAX_GET_DELAY
    }

    pub(crate) fn json(&self) -> Value {
        json!({
            "instances": self.instances,
            "keep_last": self.keeps_last,
            "cpu_per_change_us": self.with_view.cpu_per_change.as_secs_f64() * 1e6,
            "slowest_get_ms": self.with_view.slowest_get.as_secs_f64() * 1e3,
            "slowest_get_without_view_ms": self.without_view.slowest_get.as_secs_f64() * 1e3,
            "target_met": self.meets_target(),
        })
    }
}

impl fmt::Display for RollingDeployment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { instances, keeps_last, with_view: Cost { cpu_per_change, slowest_get }, without_view } = self;
        let option = if *keeps_last { "keep_last" } else { "" };
        let met = if self.meets_target() { "yes" } else { "no" };
        write!(f, "rolling deployment at {instances:<5} {option:9} CPU per change {cpu_per_change:>7.1?}, ")?;
        write!(f, "slowest get {slowest_get:>7.1?} ({:.1?} without a view), ", without_view.slowest_get)?;
        writeln!(f, "target +{MAX_GET_DELAY:?}, met: {met}")
    }
}

/// Needs a current-thread runtime.
pub(crate) async fn measure(endpoint: &str) -> Result<Vec<RollingDeployment>> {
    let config = ClientConfig::new([endpoint]).request_timeout(REQUEST_TIMEOUT);
    let client = Client::connect(config.clone()).await?;
    let mut rows = Vec::new();
    for instances in SIZES {
        let mut service =
            Service { config: config.clone(), name: format!("rolling-{instances}"), instances, version: 0 };
        service.create(&client).await?;
        let without_view = measure_bursts(&client, &mut service, None).await?;
        for keep_last in [Duration::ZERO, Duration::from_secs(60)] {
            let view = client.service_view_with(&service.name, ViewOptions { keep_last })?;
            view.wait_synced(instances).await?;
            let with_view = measure_bursts(&client, &mut service, Some(&view)).await?;
            rows.push(RollingDeployment { instances, keeps_last: !keep_last.is_zero(), with_view, without_view });
        }
    }
    client.close().await?;
    Ok(rows)
}

/// Sends gets during each burst, until the view has its last change.
async fn measure_bursts(client: &Client, service: &mut Service, view: Option<&ServiceView>) -> Result<Cost> {
    let (mut cpu_times, mut slowest_get) = (Vec::new(), Duration::ZERO);
    for _ in 0..BURSTS {
        service.version += 1;
        let (next, cpu_before) = (service.clone(), thread_cpu_time()?);
        let writing =
            spawn_blocking(move || Builder::new_current_thread().enable_all().build()?.block_on(next.deploy()));
        while !writing.is_finished() {
            slowest_get = slowest_get.max(next_get(client).await?);
        }
        let last_revision = writing.await??;
        while view.is_some_and(|view| view.revision() < last_revision) {
            slowest_get = slowest_get.max(next_get(client).await?);
        }
        cpu_times.push(thread_cpu_time()? - cpu_before);
    }
    cpu_times.sort_unstable();
    Ok(Cost { cpu_per_change: cpu_times[BURSTS / 2] / CHANGES as u32, slowest_get })
}

/// The time of a get from when it was due, because the view can also keep it from starting.
async fn next_get(client: &Client) -> Result<Duration> {
    let due = Instant::now() + GET_INTERVAL;
    tokio::time::sleep_until(due.into()).await;
    client.kv().get("/bench/rolling").await?;
    Ok(due.elapsed())
}

#[derive(Clone)]
struct Service {
    config: ClientConfig,
    name: String,
    /// A multiple of [`CHANGES`].
    instances: usize,
    version: usize,
}

impl Service {
    fn put(&self, client: &Client, n: usize) -> Op {
        let (id, metadata) = (format!("node-{n:05}"), json!({"version": self.version.to_string()}));
        let value = json!({"id": id, "name": self.name, "address": format!("{id}:80"), "metadata": metadata});
        Op::put(client.key(["services", &self.name, &id]), value.to_string())
    }

    async fn create(&self, client: &Client) -> Result<()> {
        for first in (0..self.instances).step_by(100) {
            client.kv().commit((first..first + 100).map(|n| self.put(client, n)).fold(Txn::new(), Txn::then)).await?;
        }
        Ok(())
    }

    /// Gives [`CHANGES`] instances the current version, as fast as etcd accepts it. Returns the last revision.
    async fn deploy(self) -> Result<i64> {
        let client = Client::connect(self.config.clone()).await?;
        // A prime step spreads the changes over the whole list.
        let mut puts = (0..CHANGES).map(|n| self.put(&client, n * 7_919 % self.instances));
        let (mut writes, mut last_revision) = (JoinSet::new(), 0);
        loop {
            for put in puts.by_ref().take(WRITERS - writes.len()) {
                let client = client.clone();
                writes.spawn(async move { client.kv().commit(Txn::new().then(put)).await });
            }
            let Some(written) = writes.join_next().await else { break };
            last_revision = written??.revision.max(last_revision);
        }
        client.close().await?;
        Ok(last_revision)
    }
}

fn thread_cpu_time() -> Result<Duration> {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes only to the variable that it is given.
    if unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut time) } != 0 {
        return Err(io::Error::last_os_error()).context("the processor time of this thread");
    }
    Ok(Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
}
