//! Measures the compared implementations ("sides") in turns: each works for 0.1 s, then the next one, and so on.

use std::pin::Pin;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};

/// The length of one round of one side: short compared with disturbances of the machine, long compared with an
/// operation.
const ROUND: Duration = Duration::from_millis(100);

/// How long each operation of a round took.
pub(crate) type RoundDurations = Result<Vec<Duration>>;

/// One side of a comparison, for example our client or the plain etcd-client.
pub(crate) trait Work {
    /// Repeats the operation until this time.
    fn round(&mut self, until: Instant) -> Pin<Box<dyn Future<Output = RoundDurations> + '_>>;
}

impl<F: AsyncFnMut(Instant) -> RoundDurations> Work for F {
    fn round(&mut self, until: Instant) -> Pin<Box<dyn Future<Output = RoundDurations> + '_>> {
        Box::pin(self(until))
    }
}

/// The measurements of one side.
pub(crate) struct Samples {
    /// Sorted.
    latencies: Vec<Duration>,
    /// The total duration of its rounds.
    time: Duration,
}

impl Samples {
    /// The duration that this share of the operations did not exceed.
    pub(crate) fn quantile(&self, share: f64) -> Duration {
        let last = self.latencies.len().saturating_sub(1);
        self.latencies.get((last as f64 * share).round() as usize).copied().unwrap_or_default()
    }

    pub(crate) fn median(&self) -> Duration {
        self.quantile(0.5)
    }

    pub(crate) fn count(&self) -> usize {
        self.latencies.len()
    }

    pub(crate) fn per_second(&self) -> f64 {
        self.count() as f64 / self.time.as_secs_f64()
    }
}

/// Measures all sides in turns, for `time` in total. The first round of each side is a warm-up and is not counted. Each
/// pass starts with another side, so that no side always runs after the same one.
pub(crate) async fn alternate<const N: usize>(
    what: &str,
    time: Duration,
    mut sides: [&mut dyn Work; N],
) -> Result<[Samples; N]> {
    let all = alternate_all(what, time, &mut sides).await?;
    all.try_into().map_err(|_| anyhow!("{what}: a side is missing"))
}

/// [`alternate`] for a slice of sides.
pub(crate) async fn alternate_all(what: &str, time: Duration, sides: &mut [&mut dyn Work]) -> Result<Vec<Samples>> {
    let count = sides.len();
    let mut all: Vec<_> = sides.iter().map(|_| Samples { latencies: Vec::new(), time: Duration::ZERO }).collect();
    for side in sides.iter_mut() {
        side.round(Instant::now() + ROUND).await.with_context(|| what.to_string())?;
    }
    let end = Instant::now() + time;
    for pass in 0.. {
        if Instant::now() >= end {
            break;
        }
        for offset in 0..count {
            let side = (pass + offset) % count;
            let start = Instant::now();
            let round = sides[side].round(start + ROUND).await.with_context(|| what.to_string())?;
            all[side].time += start.elapsed();
            all[side].latencies.extend(round);
        }
    }
    for samples in &mut all {
        samples.latencies.sort_unstable();
    }
    Ok(all)
}

/// Repeats the operation until this time, one call after the other. Returns how long each call took.
pub(crate) async fn repeat<E: Into<anyhow::Error>>(
    until: Instant,
    mut operation: impl AsyncFnMut() -> Result<(), E>,
) -> RoundDurations {
    let mut latencies = Vec::new();
    while Instant::now() < until {
        let start = Instant::now();
        operation().await.map_err(Into::into)?;
        latencies.push(start.elapsed());
    }
    Ok(latencies)
}
