//! Operations whose time must not grow with the amount of data: each is measured at two sizes.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Result;
use gocore_etcd_core::{Client, Op, PickOptions, Range, Txn};
use serde_json::{Value, json};

use super::measure::{Samples, Work, alternate};
use super::work;

/// The target: ten times the data takes at most twice as long.
const MAX_RATIO: f64 = 2.0;

/// The measurements of one operation.
pub(crate) struct Scaling {
    name: &'static str,
    sizes: [usize; 2],
    medians: [Duration; 2],
}

impl Scaling {
    fn new(name: &'static str, sizes: [usize; 2], samples: [Samples; 2]) -> Self {
        Self { name, sizes, medians: samples.map(|samples| samples.median()) }
    }

    fn ratio(&self) -> f64 {
        self.medians[1].as_secs_f64() / self.medians[0].as_secs_f64()
    }

    fn micros(&self) -> [f64; 2] {
        self.medians.map(|median| median.as_secs_f64() * 1e6)
    }

    pub(crate) fn json(&self) -> Value {
        let Self { name, sizes, .. } = self;
        let ratio = self.ratio();
        json!({"name": name, "sizes": sizes, "p50_us": self.micros(), "ratio": ratio, "aim_met": ratio <= MAX_RATIO})
    }
}

impl fmt::Display for Scaling {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ([few, many], [short, long], ratio) = (self.sizes, self.micros(), self.ratio());
        let met = if ratio <= MAX_RATIO { "yes" } else { "no" };
        write!(f, "{:22} {short:>8.3} µs at {few:<6} {long:>8.3} µs at {many:<7} ", self.name)?;
        writeln!(f, "ratio {ratio:.2}, aim {MAX_RATIO}, met: {met}")
    }
}

pub(crate) async fn measure(ours: &Client, time: Duration) -> Result<Vec<Scaling>> {
    let sizes = [100, 1_000];
    let (few, many) = (work::view_of(ours, "few", sizes[0]).await?, work::view_of(ours, "many", sizes[1]).await?);
    let picks = [
        ("pick by metadata", PickOptions::new().with_metadata("zone", "a")),
        ("pick by weight", PickOptions::new().prefer("zone", "a").weighted(true)),
    ];
    let mut rows = Vec::new();
    for (name, options) in &picks {
        let (mut short, mut long) = (work::picks(|| few.pick_with(options)), work::picks(|| many.pick_with(options)));
        rows.push(Scaling::new(name, sizes, alternate(name, time / 2, [&mut short, &mut long]).await?));
    }
    let (name, sizes) = ("change of a kv view", [10_000, 100_000]);
    let (mut short, mut long) = (view_changes(ours, sizes[0]).await?, view_changes(ours, sizes[1]).await?);
    rows.push(Scaling::new(name, sizes, alternate(name, time, [&mut short, &mut long]).await?));
    Ok(rows)
}

/// The time from the start of a put until a view of `count` keys shows it. `count` is a multiple of 100.
async fn view_changes(ours: &Client, count: usize) -> Result<impl Work> {
    let (kv, key) = (ours.kv(), move |n: usize| format!("/bench/view-{count}/{n}"));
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
            let began = Instant::now();
            let revision = kv.put(key(at), "changed").await?;
            while changes.next().await? < revision {}
            took.push(began.elapsed());
        }
        Ok(took)
    })
}
