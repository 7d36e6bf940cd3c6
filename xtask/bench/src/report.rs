//! Formats the results as a table for people and as JSON for programs.

use std::fmt;
use std::time::Duration;

use serde_json::{Value, json};

use super::Samples;
use super::rolling::RollingDeployment;
use super::scaling::Scaling;
use super::sizes::SizeCost;
use super::surfaces::Table;

/// How long a put took when the Go package go-core/etcd was measured. Its times are scaled by the duration of our put.
const GO_PUT: Duration = Duration::from_micros(600);

/// A target: the upper limit for our median.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// This multiple of the baseline's median. The baseline is the etcd-client crate, unless the row names another.
    TimesBaseline(f64),
    /// This duration.
    Absolute(Duration),
}

impl Target {
    /// This share of the time that the Go package needs, scaled to the speed of this machine by the duration of a put.
    pub(crate) fn of_go(share: f64, go_millis: f64, put: &Samples) -> Target {
        let scale = put.median().as_secs_f64() / GO_PUT.as_secs_f64();
        Target::Absolute(Duration::from_secs_f64(share * go_millis / 1000.0 * scale))
    }
}

/// The measurements of one operation.
pub(crate) struct Row {
    name: &'static str,
    ours: Samples,
    plain: Samples,
    /// What the plain client does instead, if it does not have the operation.
    instead: Option<&'static str>,
    /// The requests that the operation needs at least, such as "2 puts", and their median.
    lower_bound: Option<(&'static str, Duration)>,
    target: Option<Target>,
}

impl Row {
    pub(crate) fn new(name: &'static str, ours: Samples, plain: Samples) -> Row {
        Row { name, ours, plain, instead: None, lower_bound: None, target: None }
    }

    pub(crate) fn compared_with(mut self, instead: &'static str) -> Row {
        self.instead = Some(instead);
        self
    }

    pub(crate) fn lower_bound(mut self, what: &'static str, median: Duration) -> Row {
        self.lower_bound = Some((what, median));
        self
    }

    pub(crate) fn target(mut self, target: Target) -> Row {
        self.target = Some(target);
        self
    }

    fn ratio(&self) -> f64 {
        ratio_of(self.ours.median(), self.plain.median())
    }

    fn limit(&self) -> Option<Duration> {
        self.target.map(|target| match target {
            Target::TimesBaseline(share) => self.plain.median().mul_f64(share),
            Target::Absolute(limit) => limit,
        })
    }

    fn json(&self) -> Value {
        let side = |samples: &Samples| {
            let (p50, p99) = (millis(samples.median()), millis(samples.quantile(0.99)));
            json!({"p50_ms": p50, "p99_ms": p99, "per_second": samples.per_second(), "samples": samples.count()})
        };
        json!({
            "name": self.name,
            "ours": side(&self.ours),
            "plain": side(&self.plain),
            "plain_does": self.instead.unwrap_or("the same"),
            "ratio": self.ratio(),
            "lower_bound": self.lower_bound.map(|(what, lower_bound)| {
                json!({"what": what, "p50_ms": millis(lower_bound), "ratio": ratio_of(self.ours.median(), lower_bound)})
            }),
            "target_ms": self.limit().map(millis),
            "target_met": self.limit().map(|limit| self.ours.median() <= limit),
        })
    }
}

/// The results of a run.
#[derive(Default)]
pub(crate) struct Report {
    etcd: String,
    /// How long each row was measured.
    time: Duration,
    pub(crate) rows: Vec<Row>,
    /// Operations that were measured at two sizes of data.
    pub(crate) scalings: Vec<Scaling>,
    pub(crate) sizes: Vec<SizeCost>,
    pub(crate) rolling: Vec<RollingDeployment>,
    /// The same operations through each of our languages and through other Python packages.
    pub(crate) surfaces: Vec<Table>,
}

impl Report {
    pub(crate) fn new(etcd: String, time: Duration) -> Report {
        Report { etcd, time, ..Report::default() }
    }

    pub(crate) fn json(&self) -> Value {
        json!({
            "etcd": self.etcd,
            "runtime": "current_thread",
            "seconds_per_row": self.time.as_secs(),
            "rows": self.rows.iter().map(Row::json).collect::<Vec<_>>(),
            "scalings": self.scalings.iter().map(Scaling::json).collect::<Vec<_>>(),
            "sizes": self.sizes.iter().map(SizeCost::json).collect::<Vec<_>>(),
            "rolling_deployments": self.rolling.iter().map(RollingDeployment::json).collect::<Vec<_>>(),
            "surfaces": self.surfaces.iter().map(Table::json).collect::<Vec<_>>(),
        })
    }

    fn write_rows(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (ours, plain) = ("gocore_etcd", "plain etcd-client");
        writeln!(f, "{:22} {ours:^24}   {plain:^24}", "")?;
        writeln!(f, "{:22} {COLUMNS}   {COLUMNS}   {:>5}   {:>6}  {:3}   lower bound", "", "ratio", "target", "met")?;
        for row in &self.rows {
            write!(f, "{:22} ", row.name)?;
            for side in [&row.ours, &row.plain] {
                let (p50, p99) = (millis(side.median()), millis(side.quantile(0.99)));
                write!(f, "{p50:>7.3} {p99:>7.3} {:>6.0}/s   ", side.per_second())?;
            }
            write!(f, "{:>5.2}   ", row.ratio())?;
            match row.limit() {
                Some(limit) => {
                    let met = if row.ours.median() <= limit { "yes" } else { "no" };
                    write!(f, "{:>6.3}  {met:3}   ", millis(limit))?;
                }
                None => write!(f, "{:>6}  {:3}   ", "-", "")?,
            }
            if let Some((what, lower_bound)) = row.lower_bound {
                write!(f, "{:.2} × {what} ({:.3})", ratio_of(row.ours.median(), lower_bound), millis(lower_bound))?;
            }
            if let Some(instead) = row.instead {
                write!(f, "; compared with {instead}")?;
            }
            writeln!(f)?;
        }
        writeln!(
            f,
            "\nratio: of the medians. target: a multiple of the plain client's time, or of the Go package's scaled by our put."
        )?;
        writeln!(f)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}, one member on loopback, with fsync; clients on a current-thread runtime;", self.etcd)?;
        writeln!(f, "{} s a row, the sides in turns of 0.1 s; times in milliseconds\n", self.time.as_secs())?;
        if !self.rows.is_empty() {
            self.write_rows(f)?;
        }
        self.scalings.iter().try_for_each(|row| write!(f, "{row}"))?;
        self.sizes.iter().try_for_each(|row| write!(f, "{row}"))?;
        self.rolling.iter().try_for_each(|row| write!(f, "{row}"))?;
        self.surfaces.iter().try_for_each(|table| write!(f, "{table}"))
    }
}

const COLUMNS: &str = "    p50     p99     rate";

fn ratio_of(a: Duration, b: Duration) -> f64 {
    a.as_secs_f64() / b.as_secs_f64()
}

pub(crate) fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}
