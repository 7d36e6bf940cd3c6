//! The options of the benchmark. `xtask/src/bench.rs` includes this file too, so it uses no module but `rows`.

use std::path::PathBuf;

use anyhow::{Result, bail};

use super::rows::{CPP_ROWS, ROWS};

const SPEED_OPTIONS: [&str; 13] = [
    "seconds",
    "json",
    "core_only",
    "surfaces_only",
    "rolling_only",
    "sizes_only",
    "files_only",
    "jobs_only",
    "tables",
    "library",
    "go",
    "go_options",
    "turn_options",
];

/// Measures how long operations take, also with plain etcd-client and other packages.
#[derive(clap::Parser)]
#[command(bin_name = "cargo xtask bench", group = clap::ArgGroup::new("in_turns").args(["go", "cpp_peer"]))]
pub(crate) struct Options {
    /// How long each row is measured, all sides together
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
    /// Also write the results to this file
    #[arg(long)]
    pub(crate) json: Option<PathBuf>,
    /// Skip the measurements through other languages
    #[arg(long = "core")]
    pub(crate) core_only: bool,
    /// Run only the measurements through other languages
    #[arg(long = "surfaces", conflicts_with = "core_only")]
    pub(crate) surfaces_only: bool,
    /// Run only the rolling deployment: a burst of changes in a large service
    #[arg(long = "rolling", conflicts_with_all = ["seconds", "core_only", "surfaces_only", "go"])]
    pub(crate) rolling_only: bool,
    /// Run only the measurements of large settings and services, in Python and C++
    #[arg(long = "sizes", conflicts_with_all = ["core_only", "surfaces_only", "rolling_only", "go", "cpp_peer"])]
    pub(crate) sizes_only: bool,
    /// Run only the measurements of settings files, beside Python's tomllib, json and tomlkit
    #[arg(long = "files", conflicts_with_all = ["json", "core_only", "surfaces_only", "rolling_only", "sizes_only", "go", "cpp_peer"])]
    pub(crate) files_only: bool,
    /// Run only the measurements of many scheduled jobs in Python, beside APScheduler
    #[arg(long = "jobs", conflicts_with_all = ["json", "core_only", "surfaces_only", "rolling_only", "sizes_only", "files_only", "go", "cpp_peer"])]
    pub(crate) jobs_only: bool,
    /// With --surfaces: only these tables
    #[arg(long, value_delimiter = ',', requires = "surfaces_only", value_parser = ["get", "gets", "lock", "pick", "event", "snapshot"])]
    pub(crate) tables: Vec<String>,
    /// Measure C and C++ with this libgocore_etcd.so, instead of building one
    #[arg(long, value_name = "FILE")]
    pub(crate) library: Option<PathBuf>,
    /// Run only the comparison with the Go package, in turns on one cluster
    #[arg(long = "go", id = "go", conflicts_with_all = ["seconds", "json", "core_only", "surfaces_only"])]
    pub(crate) compares_with_go: bool,
    /// Run only the comparison with the copy of etcd-cpp-apiv3 that is installed there. With --failures: include it
    #[arg(long, value_name = "PREFIX", conflicts_with_all = ["seconds", "json", "core_only", "surfaces_only", "rolling_only", "go_options"])]
    pub(crate) cpp_peer: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) turns: TurnOptions,
    #[command(flatten)]
    pub(crate) go: GoOptions,
    #[command(flatten)]
    pub(crate) failures: FailureOptions,
    /// Run as the process that uses this library in the comparison with the Go package
    #[arg(long, hide = true, num_args = 2, value_names = ["PREFIX", "ENDPOINTS"])]
    pub(crate) worker: Vec<String>,
}

/// A part of a run without `--go`, `--cpp-peer` and `--failures`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Core,
    Surfaces,
    Sizes,
    Rolling,
}

impl Options {
    pub(crate) fn measures(&self, part: Part) -> bool {
        let selections: [(bool, &[Part]); 4] = [
            (self.core_only, &[Part::Core, Part::Rolling]),
            (self.surfaces_only, &[Part::Surfaces]),
            (self.sizes_only, &[Part::Sizes]),
            (self.rolling_only, &[Part::Rolling]),
        ];
        selections.iter().all(|(is_given, parts)| !is_given || parts.contains(&part))
    }
}

#[derive(clap::Args)]
#[group(id = "turn_options", requires = "in_turns", multiple = true)]
pub(crate) struct TurnOptions {
    /// With --go or --cpp-peer: of how many rounds the median is taken
    #[arg(long, default_value_t = 9, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..=1000))]
    pub(crate) rounds: usize,
    /// With --go or --cpp-peer: only these rows
    #[arg(long, value_delimiter = ',', value_parser = clap::builder::PossibleValuesParser::new(row_names()))]
    pub(crate) rows: Vec<String>,
    /// With --go or --cpp-peer: print the table in Markdown, for the documents
    #[arg(long)]
    pub(crate) markdown: bool,
}

impl TurnOptions {
    /// The selected rows of one comparison. Fails if `--rows` names one that only the other comparison has.
    pub(crate) fn select<Row>(&self, all: &'static [Row], name: fn(&Row) -> &str) -> Result<Vec<&'static Row>> {
        if let Some(unknown) = self.rows.iter().find(|wanted| !all.iter().any(|row| name(row) == *wanted)) {
            bail!("--rows: this comparison has no row {unknown}");
        }
        Ok(all
            .iter()
            .filter(|row| self.rows.is_empty() || self.rows.iter().any(|wanted| wanted == name(row)))
            .collect())
    }
}

/// The rows of both comparisons.
fn row_names() -> Vec<&'static str> {
    let only_in_cpp = CPP_ROWS.iter().map(|row| row.name).filter(|name| ROWS.iter().all(|row| row.name != *name));
    ROWS.iter().map(|row| row.name).chain(only_in_cpp).collect()
}

#[derive(clap::Args)]
#[group(id = "go_options", requires = "go", multiple = true)]
pub(crate) struct GoOptions {
    /// With --go: connect with TLS, as a user with a password
    #[arg(long)]
    pub(crate) tls: bool,
    /// With --go: how many members the cluster has. Each client gets all their endpoints
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub(crate) members: u8,
}

#[derive(clap::Args)]
#[group(id = "failure_options", requires = "failures", multiple = true, conflicts_with_all = SPEED_OPTIONS)]
pub(crate) struct FailureOptions {
    /// Show only what this library and others do when something fails: the table of docs/reference/comparison.md
    #[arg(long = "failures", id = "failures")]
    pub(crate) is_selected: bool,
    /// With --failures: how often each situation is run
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub(crate) runs: u8,
}
