//! What large settings and large services cost a program in Python or C++, each beside a baseline: what a user would
//! write instead, or the cheapest call of the same kind.
//!
//! Each side is a process of its own: `clients/sizes.py` or `clients/cpp/sizes.cpp`, with the arguments
//! `ENDPOINT FOLDER OPERATION SIZE`. It answers `prepare 0` when it is ready, and `calls MS` with the processor time of
//! one call. `clients/programs.py` is the same for operations that other Python packages have too.

use std::fmt::{self, Write as _};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Result;
use gocore_etcd_core::{Client, Txn};
use gocore_etcd_release::python::Python;
use serde_json::{Value, json};

use super::build::Package;
use super::measure::{Work, alternate};
use super::rows::Unit;
use super::worker::Worker;
use super::{build, process, work};

mod start_and_end;

/// The numbers of values in the files, and of instances in the services.
const SIZES: [usize; 3] = [20, 1_000, 10_000];
/// Long enough that each change arrives alone.
const CHANGE_INTERVAL: Duration = Duration::from_millis(20);

struct Comparison {
    name: &'static str,
    quantity: Quantity,
    ours: Side,
    baseline_name: &'static str,
    baseline: Side,
    /// The target for ours ÷ baseline.
    max_ratio: Option<f64>,
}

#[derive(Clone, Copy)]
enum Quantity {
    /// The processor time of one call, or the elapsed time if the name of the comparison says so.
    Call,
    /// The processor time that the change of one instance costs a process with a view.
    Change,
    /// How far the resident memory grows while the operation is prepared and runs once.
    Memory,
}

/// The name of an operation, and its size.
#[derive(Clone, Copy)]
enum Side {
    Python(&'static str, usize),
    Cpp(&'static str, usize),
    /// An operation of `programs.py`, with another package or with ours.
    Program(Option<Package>, &'static str, usize),
}

const PYYAML_PACKAGE: &str = "pyyaml==6.0.5";
const PYYAML: &str = "PyYAML's C loader and `model_validate`";

const COMPARISONS: &[Comparison] = &[
    reload("reload of 1,000 values into a pydantic model", "reload_model", 1.0),
    reload("…, into a dataclass", "reload_dataclass", 1.0),
    reload("…, into a dict", "reload_dict", 0.5),
    reload("…, with a default for each value, and reports", "reload_reported", 0.5),
    memory("memory for a `read` of 10,000 values into a model", "read_model"),
    memory("…, and a `set`", "set_model"),
    Comparison {
        name: "`update` of one among 1,000 values of a model",
        quantity: Quantity::Call,
        ours: Side::Python("update_model", 1_000),
        baseline_name: "load, validate and dump by hand",
        baseline: Side::Python("update_by_hand", 1_000),
        max_ratio: Some(1.2),
    },
    Comparison {
        name: "…, among 20",
        quantity: Quantity::Call,
        ours: Side::Python("update_model", 20),
        baseline_name: "the same",
        baseline: Side::Python("update_by_hand", 20),
        max_ratio: Some(1.5),
    },
    Comparison {
        name: "`set` of a section among 1,000 values of a model",
        quantity: Quantity::Call,
        ours: Side::Python("set_section", 1_000),
        baseline_name: "the same",
        baseline: Side::Python("update_by_hand", 1_000),
        max_ratio: Some(0.5),
    },
    Comparison {
        name: "`set` in etcd among 6,000 keys with capitals",
        quantity: Quantity::Call,
        ours: Side::Python("set_among_foreign_keys", 6_000),
        baseline_name: "in lower case",
        baseline: Side::Python("set_among_own_keys", 6_000),
        max_ratio: Some(2.0),
    },
    Comparison {
        name: "a `read` of 20 mounted secrets",
        quantity: Quantity::Call,
        ours: Side::Python("read_secrets", 20),
        baseline_name: "`read_text` of each",
        baseline: Side::Python("read_secrets_by_hand", 20),
        max_ratio: None,
    },
    Comparison {
        name: "memory for an `update` of one among 10,000 items",
        quantity: Quantity::Memory,
        ours: Side::Python("update_list", 10_000),
        baseline_name: "a `read`",
        baseline: Side::Python("read_list", 10_000),
        max_ratio: None,
    },
    Comparison {
        name: "a `read` with 1,000 environment variables",
        quantity: Quantity::Call,
        ours: Side::Python("variables", 1_000),
        baseline_name: "with 100",
        baseline: Side::Python("variables", 100),
        max_ratio: Some(12.0),
    },
    Comparison {
        name: "`list()` of a view of 10,000 unchanged keys",
        quantity: Quantity::Call,
        ours: Side::Python("list_view", 10_000),
        baseline_name: "`list(dict.values())`",
        baseline: Side::Python("list_dict", 10_000),
        max_ratio: Some(2.5),
    },
    miss("a missing name among 2,500", Side::Python("miss", 10_000), Side::Python("hit", 10_000)),
    miss("…, in C++", Side::Cpp("miss", 10_000), Side::Cpp("hit", 10_000)),
    Comparison {
        name: "`pick(where=mapping)` among 1,000 instances",
        quantity: Quantity::Call,
        ours: Side::Python("pick_metadata", 1_000),
        baseline_name: "`pick()`",
        baseline: Side::Python("pick", 1_000),
        max_ratio: Some(2.0),
    },
    Comparison {
        name: "`pick(where=function)` among 1,000 instances",
        quantity: Quantity::Call,
        ours: Side::Python("pick_where", 1_000),
        baseline_name: "the function on a list",
        baseline: Side::Python("filter_list", 1_000),
        max_ratio: Some(3.5),
    },
    Comparison {
        name: "`instances()` of 1,000",
        quantity: Quantity::Call,
        ours: Side::Python("instances", 1_000),
        baseline_name: "the same",
        baseline: Side::Python("filter_list", 1_000),
        max_ratio: None,
    },
    Comparison {
        name: "…, in C++",
        quantity: Quantity::Call,
        ours: Side::Cpp("instances", 1_000),
        baseline_name: "a copy of the vector",
        baseline: Side::Cpp("copy_vector", 1_000),
        max_ratio: None,
    },
    on_change("a change among 1,000, with `on_change`", Side::Python("on_change", 1_000), Side::Python("view", 1_000)),
    on_change("…, in C++", Side::Cpp("on_change", 1_000), Side::Cpp("view", 1_000)),
    Comparison {
        name: "a change among 10,000",
        quantity: Quantity::Change,
        ours: Side::Python("view", 10_000),
        baseline_name: "among 1,000",
        baseline: Side::Python("view", 1_000),
        max_ratio: Some(1.1),
    },
    Comparison {
        name: "`pick(key=)` among 10,000",
        quantity: Quantity::Call,
        ours: Side::Python("pick_key", 10_000),
        baseline_name: "among 1,000",
        baseline: Side::Python("pick_key", 1_000),
        max_ratio: None,
    },
];

const fn reload(name: &'static str, operation: &'static str, max_ratio: f64) -> Comparison {
    Comparison {
        name,
        quantity: Quantity::Call,
        ours: Side::Python(operation, 1_000),
        baseline_name: PYYAML,
        baseline: Side::Python("pyyaml", 1_000),
        max_ratio: Some(max_ratio),
    }
}

const fn memory(name: &'static str, operation: &'static str) -> Comparison {
    Comparison {
        name,
        quantity: Quantity::Memory,
        ours: Side::Python(operation, 10_000),
        baseline_name: PYYAML,
        baseline: Side::Python("pyyaml", 10_000),
        max_ratio: Some(1.0),
    }
}

const fn miss(name: &'static str, ours: Side, baseline: Side) -> Comparison {
    Comparison {
        name,
        quantity: Quantity::Call,
        ours,
        baseline_name: "a name that exists",
        baseline,
        max_ratio: Some(2.0),
    }
}

const fn on_change(name: &'static str, ours: Side, baseline: Side) -> Comparison {
    Comparison { name, quantity: Quantity::Change, ours, baseline_name: "without a handler", baseline, max_ratio: None }
}

/// The result of one comparison.
pub(crate) struct SizeCost {
    comparison: &'static Comparison,
    /// Ours and the baseline, in seconds or bytes.
    values: [f64; 2],
}

impl SizeCost {
    fn ratio(&self) -> f64 {
        self.values[0] / self.values[1]
    }

    fn meets_target(&self) -> Option<bool> {
        self.comparison.max_ratio.map(|max_ratio| self.ratio() <= max_ratio)
    }

    pub(crate) fn json(&self) -> Value {
        json!({
            "name": self.comparison.name,
            "ours": self.values[0],
            "baseline": self.values[1],
            "baseline_does": self.comparison.baseline_name,
            "ratio": self.ratio(),
            "target_met": self.meets_target(),
        })
    }
}

impl fmt::Display for SizeCost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Comparison { name, quantity, baseline_name, max_ratio, .. } = self.comparison;
        let [ours, baseline] = self.values.map(|value| match quantity {
            Quantity::Memory => Unit::Megabytes.text(value),
            Quantity::Call | Quantity::Change if value < 1e-3 => Unit::Microseconds.text(value),
            Quantity::Call | Quantity::Change => Unit::Milliseconds.text(value),
        });
        write!(f, "{name:50} {ours:>8}   {baseline_name:38} {baseline:>8}   ratio {:.2}", self.ratio())?;
        if let Some((max_ratio, is_met)) = max_ratio.zip(self.meets_target()) {
            write!(f, ", target {max_ratio}, met: {}", if is_met { "yes" } else { "no" })?;
        }
        writeln!(f)
    }
}

/// `library` replaces the C library that this would build.
pub(crate) async fn measure(
    endpoint: &str,
    client: &Client,
    library: Option<&Path>,
    time: Duration,
) -> Result<Vec<SizeCost>> {
    let folder = build::directory().join("files");
    fs::create_dir_all(&folder)?;
    for size in SIZES {
        fs::write(folder.join(format!("size-{size}.yaml")), settings(size)?)?;
        work::write_instances(client, &service(size), size).await?;
    }
    client.kv().put("/bench/large", vec![b'v'; 1_000_000]).await?;
    let python = build::python()?;
    build::pip_install(&python, &[PYYAML_PACKAGE])?;
    let programs = Programs { endpoint, folder, python, cpp: build::cpp("sizes", library)? };
    let mut costs = Vec::new();
    for comparison in COMPARISONS.iter().chain(start_and_end::COMPARISONS) {
        let Comparison { name, quantity, ours, baseline, .. } = *comparison;
        let mut workers = [programs.start(ours)?, programs.start(baseline)?];
        let memory = [prepare(&mut workers[0])?, prepare(&mut workers[1])?];
        let [our_worker, baseline_worker] = &mut workers;
        let samples = match quantity {
            Quantity::Memory => {
                costs.push(SizeCost { comparison, values: memory });
                continue;
            }
            Quantity::Call => {
                alternate(name, time, [&mut our_worker.work("calls"), &mut baseline_worker.work("calls")]).await?
            }
            Quantity::Change => {
                let mut our_changes = changes(client, our_worker, ours);
                alternate(name, time, [&mut our_changes, &mut changes(client, baseline_worker, baseline)]).await?
            }
        };
        costs.push(SizeCost { comparison, values: samples.map(|samples| samples.median().as_secs_f64()) });
    }
    Ok(costs)
}

struct Programs<'a> {
    endpoint: &'a str,
    folder: PathBuf,
    python: Python,
    cpp: PathBuf,
}

impl Programs<'_> {
    fn start(&self, side: Side) -> Result<Worker> {
        let (mut command, operation, size) = match side {
            Side::Python(operation, size) => (build::python_worker(&self.python, "sizes.py"), operation, size),
            Side::Program(package, operation, size) => {
                let other = package.map(|package| package.install()).transpose()?;
                (build::python_worker(other.as_ref().unwrap_or(&self.python), "programs.py"), operation, size)
            }
            Side::Cpp(operation, size) => (Command::new(&self.cpp), operation, size),
        };
        command.arg(self.endpoint).arg(&self.folder).arg(operation).arg(size.to_string());
        let mut worker = Worker::start(operation, command)?;
        // It answers when it has loaded its modules and connected.
        worker.read_response()?;
        Ok(worker)
    }
}

/// Returns by how many bytes the memory of the process has grown, at its peak.
fn prepare(worker: &mut Worker) -> Result<f64> {
    let before = process::memory(worker.id())?;
    worker.request("prepare", 0)?;
    Ok(process::peak_memory(worker.id())?.saturating_sub(before) as f64)
}

fn changes<'a>(client: &'a Client, worker: &'a Worker, side: Side) -> impl Work + 'a {
    let (Side::Python(_, size) | Side::Cpp(_, size) | Side::Program(_, _, size)) = side;
    let mut changed = 0;
    async move |until| {
        let mut took = Vec::new();
        while Instant::now() < until {
            changed += 1;
            // The port differs from all earlier ones, also from those that the other side has written.
            let port = client.cluster().revision().await? as usize + size;
            // A prime step spreads the changes over the whole list.
            let put = work::put_instance(client, &service(size), changed * 7_919 % size, port);
            let before = process::cpu_time(worker.id())?;
            client.kv().commit(Txn::new().then(put)).await?;
            tokio::time::sleep(CHANGE_INTERVAL).await;
            took.push(process::cpu_time(worker.id())? - before);
        }
        Ok(took)
    }
}

fn service(size: usize) -> String {
    format!("size-{size}")
}

/// A file with a section of four values for each tenant.
fn settings(values: usize) -> Result<String> {
    let mut text = "tenants:\n".to_owned();
    for n in 0..values / 4 {
        writeln!(text, "  tenant{n}:\n    host: h{n}.test\n    max_conns: {n}\n    port: 1\n    tls: true")?;
    }
    Ok(text)
}
