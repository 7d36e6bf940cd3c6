//! Measures the same operations through each of our languages and through other Python packages, in one run.

use std::fmt;
use std::path::Path;
use std::pin::Pin;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use etcd_client::Client as PlainClient;
use gocore_etcd_core::{Client, ClientConfig};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::build::{self, Package};
use super::measure::{RoundDurations, Samples, Work, alternate_all};
use super::options::Options;
use super::report::millis;
use super::work;
use super::worker::Worker;

/// The other Python packages that are measured.
const OTHER_PYTHON_CLIENTS: [Package; 4] = [build::ETCETRA, build::ETCD_CLIENT_PY, build::ETCD3, build::AETCD];

/// The measurements of one operation.
pub(crate) struct Table {
    work: &'static str,
    /// The name and the samples of each side, which is one of the compared implementations.
    sides: Vec<(&'static str, Samples)>,
    targets: Vec<Target>,
}

/// A target, and whether it was met.
struct Target {
    what: String,
    met: bool,
}

/// Rust on tokio's default runtime, as `#[tokio::main]` creates it. The caller and the I/O are on different threads, as
/// in the other languages.
struct MultiThreadClient {
    runtime: Option<Runtime>,
    client: Client,
}

impl MultiThreadClient {
    fn connect(endpoint: &str) -> Result<MultiThreadClient> {
        let runtime = Runtime::new()?;
        let connecting = Client::connect(ClientConfig::new([endpoint]));
        let client = outside_runtime(|| runtime.block_on(connecting))?;
        Ok(MultiThreadClient { runtime: Some(runtime), client })
    }
}

impl Work for &MultiThreadClient {
    fn round(&mut self, until: Instant) -> Pin<Box<dyn Future<Output = RoundDurations> + '_>> {
        let Some(runtime) = &self.runtime else { return Box::pin(async { Err(anyhow!("the runtime has shut down")) }) };
        let mut get = work::get(&self.client);
        // This blocks the thread, which is fine because no other side works during this round.
        Box::pin(async move { outside_runtime(|| runtime.block_on(get.round(until))) })
    }
}

impl Drop for MultiThreadClient {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Runs `work` on a thread that is not in a runtime, because `block_on` panics inside of one.
fn outside_runtime<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| scope.spawn(work).join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}

/// The running processes that perform the operations in other languages. `other_packages` are other Python clients.
struct Workers {
    c: Worker,
    python: Worker,
    asyncio: Worker,
    other_packages: Vec<Worker>,
}

impl Workers {
    fn start(endpoint: &str, library: Option<&Path>) -> Result<Workers> {
        let start = |name, mut command: Command, more: &[&str]| {
            command.arg(endpoint).args(more);
            Worker::start(name, command)
        };
        let python = build::python()?;
        let start_other = |package: &Package| {
            start(package.name, build::python_worker(&package.install()?, "peer.py"), &[package.name])
        };
        Ok(Workers {
            c: start("C", Command::new(build::c("worker", library)?), &[])?,
            python: start("Python", build::python_worker(&python, "worker.py"), &[])?,
            asyncio: start("asyncio", build::python_worker(&python, "worker_async.py"), &[])?,
            other_packages: OTHER_PYTHON_CLIENTS.iter().map(start_other).collect::<Result<_, _>>()?,
        })
    }

    /// The workers of our languages, and those of the other Python packages that are named in `packages`.
    fn all(&mut self, packages: &'static [&'static str]) -> impl Iterator<Item = &mut Worker> {
        let others = self.other_packages.iter_mut().filter(|worker| packages.contains(&worker.name()));
        [&mut self.c, &mut self.python, &mut self.asyncio].into_iter().chain(others)
    }
}

/// The operations, each with the other packages that support it.
const OPERATIONS: [(&str, &[&str]); 3] =
    [("get", &["etcetra", "etcd-client-py", "etcd3"]), ("gets", &["etcetra", "aetcd"]), ("lock", &[])];

/// `ours` is this library's client, `plain` that of the crate etcd-client.
pub(crate) async fn measure(
    endpoint: &str,
    ours: &Client,
    plain: &PlainClient,
    options: &Options,
) -> Result<Vec<Table>> {
    let (time, library) = (Duration::from_secs(options.seconds), options.library.as_deref());
    let selects = |name: &str| options.tables.is_empty() || options.tables.iter().any(|table| table == name);
    let mut tables = Vec::new();
    if selects("snapshot") {
        tables.push(snapshots(library, time).await?);
    }
    // The other tables need the Python packages, which take long to build.
    if options.tables == ["snapshot"] {
        return Ok(tables);
    }
    let mut workers = Workers::start(endpoint, library)?;
    let multi_thread = MultiThreadClient::connect(endpoint)?;
    for (what, packages) in OPERATIONS.into_iter().filter(|(what, _)| selects(what)) {
        let mut sides = vec![("Rust", rust_work(what, ours))];
        if what == "get" {
            sides.push((TOKIO_MAIN, Box::new(&multi_thread)));
        }
        for worker in workers.all(packages) {
            sides.push((worker.name(), Box::new(worker.work(what))));
        }
        tables.push(Table::of(what, time, sides).await?);
    }
    multi_thread.client.close().await?;
    if selects("pick") {
        // A view is a local copy of a service's instances, and a pick chooses one of them.
        let view = work::view(ours).await?;
        let mut sides: Vec<Side<'_>> = vec![("Rust", Box::new(work::pick(&view)))];
        for worker in [&mut workers.c, &mut workers.python] {
            sides.push((worker.name(), Box::new(worker.work("pick"))));
        }
        tables.push(Table::of("pick", time, sides).await?);
    }
    if selects("event") {
        let mut sides: Vec<Side<'_>> = Vec::new();
        for worker in workers.all(&["etcd3"]) {
            sides.push((worker.name(), Box::new(worker.events(plain)?)));
        }
        tables.push(Table::of("event", time, sides).await?);
    }
    Ok(tables)
}

/// The sides of the table of snapshots: a name, and the number of values in the configuration.
const SNAPSHOT_SIZES: [(&str, &str); 2] = [("C, 10 values", "10"), ("C, 1,000 values", "1000")];

async fn snapshots(library: Option<&Path>, time: Duration) -> Result<Table> {
    let program = build::c("snapshot", library)?;
    let mut workers = Vec::new();
    for (name, values) in SNAPSHOT_SIZES {
        let mut command = Command::new(&program);
        command.arg(values);
        workers.push(Worker::start(name, command)?);
    }
    workers.push(Worker::start("C++, get of a struct", Command::new(build::cpp("settings", library)?))?);
    let sides = workers.iter_mut().map(|worker| -> Side<'_> { (worker.name(), Box::new(worker.work("snapshot"))) });
    Table::of("snapshot", time, sides.collect()).await
}

/// The name of [`MultiThreadClient`] in the table.
const TOKIO_MAIN: &str = "Rust, #[tokio::main]";

type Side<'a> = (&'static str, Box<dyn Work + 'a>);

fn rust_work<'a>(what: &str, ours: &'a Client) -> Box<dyn Work + 'a> {
    match what {
        "get" => Box::new(work::get(ours)),
        "gets" => Box::new(work::concurrent_gets(ours)),
        _ => Box::new(work::lock(ours)),
    }
}

/// The target for C compared with Rust. C may take a little longer, because its I/O can be on another thread.
fn overhead_target(other: &str, c: f64, rust: f64) -> Target {
    let met = c <= (rust * 1.05).max(rust + 5e-6);
    Target { what: format!("C at most 5 % or 5 µs above {other} ({:+.1} µs)", (c - rust) * 1e6), met }
}

impl Table {
    async fn of(work: &'static str, time: Duration, mut sides: Vec<Side<'_>>) -> Result<Table> {
        let names: Vec<_> = sides.iter().map(|(name, _)| *name).collect();
        let mut works: Vec<&mut dyn Work> = sides.iter_mut().map(|(_, work)| &mut **work as &mut dyn Work).collect();
        let samples = alternate_all(work, time, &mut works).await?;
        let mut table = Table { work, sides: names.into_iter().zip(samples).collect(), targets: Vec::new() };
        table.targets = table.check_targets();
        Ok(table)
    }

    fn check_targets(&self) -> Vec<Target> {
        let median = |name| self.samples_of(name).map_or(f64::INFINITY, |samples| samples.median().as_secs_f64());
        let rate = |name| self.samples_of(name).map_or(0.0, Samples::per_second);
        let target = |what: &str, limit: f64, is: f64| Target { what: format!("{what} ({is:.2})"), met: is <= limit };
        match self.work {
            "get" => {
                let best = median("etcetra").min(median("etcd-client-py")).min(median("etcd3"));
                let (rust, c) = (median("Rust"), median("C"));
                vec![
                    overhead_target("Rust", c, rust),
                    overhead_target(TOKIO_MAIN, c, median(TOKIO_MAIN)),
                    target("Python at most 0.6 of the best of the others", 0.6, median("Python") / best),
                ]
            }
            "gets" => {
                let times = rate("asyncio") / rate("etcetra").max(rate("aetcd"));
                vec![Target {
                    what: format!("asyncio at least 2 times the better of aetcd and etcetra ({times:.2})"),
                    met: times >= 2.0,
                }]
            }
            "pick" => {
                let within = |name: &'static str, nanos: f64| Target {
                    what: format!("{name} at most {nanos} ns ({:.0} ns)", median(name) * 1e9),
                    met: median(name) * 1e9 <= nanos,
                };
                vec![within("Rust", 200.0), within("Python", 1000.0)]
            }
            "snapshot" => {
                let [few, many] = SNAPSHOT_SIZES.map(|(name, _)| median(name));
                vec![target("1,000 values take at most 1.2 times as long as 10", 1.2, many / few)]
            }
            "event" => {
                let times = median("etcd3") / median("Python");
                vec![Target {
                    what: format!("Python at least 10 times as fast as etcd3 ({times:.1})"),
                    met: times >= 10.0,
                }]
            }
            _ => Vec::new(),
        }
    }

    fn samples_of(&self, name: &str) -> Option<&Samples> {
        self.sides.iter().find(|(side, _)| *side == name).map(|(_, samples)| samples)
    }

    pub(crate) fn json(&self) -> Value {
        let side = |(name, samples): &(&str, Samples)| {
            json!({
                "name": name,
                "p50_ms": millis(samples.median()),
                "p99_ms": millis(samples.quantile(0.99)),
                "per_second": self.rate(samples),
            })
        };
        json!({
            "name": self.title(),
            "sides": self.sides.iter().map(side).collect::<Vec<_>>(),
            "targets": self.targets.iter().map(|target| json!({"what": target.what, "met": target.met})).collect::<Vec<_>>(),
        })
    }

    fn title(&self) -> &'static str {
        match self.work {
            "get" => "get",
            "gets" => "32 concurrent gets (threads; tasks in Rust and asyncio)",
            "lock" => "lock + unlock",
            "snapshot" => "snapshot of a manager",
            "pick" => "pick of a view with 1,000 instances",
            _ => "a watch event: processor time of the receiving process, and events per processor second",
        }
    }

    /// The operations per second during its rounds. For events, picks and snapshots, how many per second one processor
    /// can handle.
    fn rate(&self, samples: &Samples) -> f64 {
        match self.work {
            "event" | "pick" | "snapshot" => 1.0 / samples.median().as_secs_f64().max(1e-9),
            _ => samples.per_second(),
        }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n{}", self.title())?;
        for (name, samples) in &self.sides {
            let (p50, p99) = (millis(samples.median()), millis(samples.quantile(0.99)));
            writeln!(f, "  {name:20} {p50:>8.4} {p99:>8.4} {:>8.0}/s", self.rate(samples))?;
        }
        for target in &self.targets {
            writeln!(f, "  target: {}: {}", target.what, if target.met { "yes" } else { "no" })?;
        }
        Ok(())
    }
}
