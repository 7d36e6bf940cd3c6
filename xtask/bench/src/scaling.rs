//! Operations whose time or number of requests must not grow with the amount of data: each is measured at two sizes.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result};
use gocore_etcd_core::{Client, LockOptions, Op, PickOptions, Range, Txn};
use gocore_etcd_tests::Server;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::measure::{Samples, Work, alternate};
use super::work;

/// The target: ten times the data takes at most twice as long.
const MAX_TIME_RATIO: f64 = 2.0;

/// The measurements of one operation.
pub(crate) struct Scaling {
    name: &'static str,
    sizes: [usize; 2],
    medians: [f64; 2],
    unit: &'static str,
    max_ratio: f64,
}

impl Scaling {
    fn new(name: &'static str, sizes: [usize; 2], samples: [Samples; 2]) -> Self {
        let medians = samples.map(|samples| samples.median().as_secs_f64() * 1e6);
        Self { name, sizes, medians, unit: "µs", max_ratio: MAX_TIME_RATIO }
    }

    fn ratio(&self) -> f64 {
        self.medians[1] / self.medians[0]
    }

    pub(crate) fn json(&self) -> Value {
        let Self { name, sizes, medians, unit, max_ratio } = self;
        let ratio = self.ratio();
        json!({"name": name, "sizes": sizes, "p50": medians, "unit": unit, "ratio": ratio, "target_met": ratio <= *max_ratio})
    }
}

impl fmt::Display for Scaling {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, sizes: [few, many], medians: [short, long], unit, max_ratio } = self;
        let ratio = self.ratio();
        let met = if ratio <= *max_ratio { "yes" } else { "no" };
        write!(f, "{name:22} {short:>8.3} {unit} at {few:<6} {long:>8.3} {unit} at {many:<7} ")?;
        writeln!(f, "ratio {ratio:.2}, target {max_ratio}, met: {met}")
    }
}

pub(crate) async fn measure(server: &Server, client: &Client, time: Duration) -> Result<Vec<Scaling>> {
    let sizes = [100, 1_000];
    let (few, many) = (work::view_of(client, "few", sizes[0]).await?, work::view_of(client, "many", sizes[1]).await?);
    // A pick chooses one instance from the view of a service.
    let picks = [
        ("pick by metadata", PickOptions::new().with_metadata("zone", "a")),
        ("pick by weight", PickOptions::new().prefer("zone", "a").weighted(true)),
    ];
    let mut rows = Vec::new();
    for (name, options) in &picks {
        let (mut small, mut large) = (work::picks(|| few.pick_with(options)), work::picks(|| many.pick_with(options)));
        rows.push(Scaling::new(name, sizes, alternate(name, time / 2, [&mut small, &mut large]).await?));
    }
    for (name, limit) in [("hand-over of a lock", 1), ("hand-over of a permit", 3)] {
        let medians = [
            hand_over_requests(server, client, limit, sizes[0]).await?,
            hand_over_requests(server, client, limit, sizes[1]).await?,
        ];
        rows.push(Scaling { name, sizes, medians, unit: "requests", max_ratio: 1.0 });
    }
    let (name, sizes) = ("change of a kv view", [10_000, 100_000]);
    let (mut small, mut large) = (view_changes(client, sizes[0]).await?, view_changes(client, sizes[1]).await?);
    rows.push(Scaling::new(name, sizes, alternate(name, time, [&mut small, &mut large]).await?));
    Ok(rows)
}

/// How many requests etcd receives when the oldest of `limit` holders releases the lock and `waiters` others wait.
async fn hand_over_requests(server: &Server, client: &Client, limit: u32, waiters: usize) -> Result<f64> {
    const HAND_OVERS: usize = 9;
    let mut contenders = JoinSet::new();
    for _ in 0..limit as usize + waiters {
        let (client, name) = (client.clone(), format!("queue-{limit}-{waiters}"));
        contenders.spawn(async move { client.lock_with(&name, work::TTL, LockOptions::new().limit(limit)).await });
    }
    let mut next = async || contenders.join_next().await.context("no waiter")??.map_err(Error::from);
    let (mut holders, mut requests) = (Vec::new(), Vec::new());
    for _ in 0..limit {
        holders.push(next().await?);
    }
    holders.sort_by_key(|holder| holder.token());
    for _ in 0..HAND_OVERS {
        let before = requests_when_idle(server).await;
        holders.remove(0).unlock().await?;
        holders.push(next().await?);
        requests.push(requests_when_idle(server).await - before);
    }
    // The waiters leave the queue in the background, which must not disturb the next measurement.
    drop((contenders, holders));
    requests_when_idle(server).await;
    requests.sort_unstable();
    Ok(requests[HAND_OVERS / 2] as f64)
}

/// The number of requests that etcd has received, as soon as it stops growing.
async fn requests_when_idle(server: &Server) -> u64 {
    let mut before = None;
    loop {
        let count = server.metrics().await.requests().values().sum();
        if before.replace(count) == Some(count) {
            return count;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// The time from the start of a put until a view (local copy) of `count` keys shows it. `count` is a multiple of 100.
async fn view_changes(client: &Client, count: usize) -> Result<impl Work> {
    let (kv, key) = (client.kv(), move |n: usize| format!("/bench/view-{count}/{n}"));
    for first in (0..count).step_by(100) {
        kv.commit((first..first + 100).map(|n| Op::put(key(n), "value")).fold(Txn::new(), Txn::then)).await?;
    }
    let view = kv.view(Range::prefix(format!("/bench/view-{count}/")))?;
    view.wait_synced(count).await?;
    let (mut changes, mut at) = (view.changes(), 0);
    Ok(async move |until| {
        let mut took = Vec::new();
        while Instant::now() < until {
            // A prime step spreads the changes over all keys.
            at = (at + 7_919) % count;
            let start = Instant::now();
            let revision = kv.put(key(at), "changed").await?;
            while changes.next().await? < revision {}
            took.push(start.elapsed());
        }
        Ok(took)
    })
}
