//! The table of results: medians of all rounds, and the ratio of this library's to the other one's.

use std::fmt::Write as _;
use std::fs;
use std::thread;

use gocore_etcd_tests::Etcd;

use super::rows::{Metric, Row, Unit, registration_rounds};
use crate::cpp_peer;
use crate::options::{GoOptions, TurnOptions};

/// The width of the first column in a terminal.
const NAME_WIDTH: usize = 44;

/// Formats the results for a terminal, with our targets, or in Markdown for the documents.
pub(crate) struct Table {
    environment: String,
    /// What the columns call the other library.
    other: &'static str,
    markdown: bool,
}

/// A line of the table, with the measurements of both sides.
pub(crate) struct Line {
    metric: &'static Metric,
    /// For ours and for the other library: the median and the 99th percentile of each round.
    rounds: [Vec<[f64; 2]>; 2],
    /// False if a round has so few samples that the 99th percentile would be the slowest sample.
    has_percentile: bool,
}

impl Line {
    pub(crate) fn new(metric: &'static Metric) -> Line {
        Line { metric, rounds: [Vec::new(), Vec::new()], has_percentile: false }
    }

    /// Adds the samples of one side (0: ours, 1: the other library) in one round.
    pub(crate) fn add(&mut self, side: usize, mut samples: Vec<f64>) {
        self.has_percentile = samples.len() >= 100;
        samples.sort_unstable_by(f64::total_cmp);
        self.rounds[side].push([0.5, 0.99].map(|share| quantile(&samples, share)));
    }

    /// Ours, theirs and the ratio, for the median (0) or the 99th percentile (1).
    fn values_and_ratio(&self, statistic: usize) -> ([f64; 2], f64) {
        let [ours, theirs] = self.rounds.each_ref().map(|rounds| {
            let mut rounds: Vec<_> = rounds.iter().map(|round| round[statistic]).collect();
            rounds.sort_unstable_by(f64::total_cmp);
            // The median. For an even number of rounds, this is the mean of the two middle values.
            (quantile(&rounds, 0.4999) + quantile(&rounds, 0.5001)) / 2.0
        });
        ([ours, theirs], ours / theirs)
    }

    /// Ours, theirs and the ratio, first for the median, then for the 99th percentile.
    fn cells(&self) -> [String; 6] {
        let cells = |statistic| {
            if statistic == 1 && !self.has_percentile {
                return [const { String::new() }; 3];
            }
            let (sides, ratio) = self.values_and_ratio(statistic);
            let [ours, theirs] = sides.map(|value| self.metric.unit.text(value));
            [
                ours,
                theirs,
                if ratio.is_finite() && sides[1].is_finite() { format!("{ratio:.2}") } else { String::new() },
            ]
        };
        let ([a, b, c], [d, e, f]) = (cells(0), cells(1));
        [a, b, c, d, e, f]
    }

    fn targets(&self) -> String {
        let mut text = String::new();
        for (statistic, target) in self.metric.targets.iter().enumerate() {
            let Some(target) = target else { continue };
            let met = if self.values_and_ratio(statistic).1 <= *target { "met" } else { "MISSED" };
            let _ = write!(text, "  {} ≤ {target} {met}", ["p50", "p99"][statistic]);
        }
        text
    }
}

impl Table {
    pub(crate) fn beside_go(etcd: &Etcd, options: &TurnOptions, go: &GoOptions) -> Table {
        let &TurnOptions { rounds, markdown, .. } = options;
        let members = if go.members == 1 { "one member".to_owned() } else { format!("{} members", go.members) };
        let security = if go.tls { ", TLS and a password" } else { "" };
        let environment = format!(
            "etcd {} with fsync{security}, {members} on the same machine; {};\n\
             medians of {rounds} rounds ({} for registrations, 1 for fleets)",
            etcd.version,
            processor(),
            registration_rounds(rounds)
        );
        Table { environment, other: "Go", markdown }
    }

    pub(crate) fn beside_cpp_peer(etcd: &Etcd, options: &TurnOptions, peer_version: &str) -> Table {
        let &TurnOptions { rounds, markdown, .. } = options;
        let environment = format!(
            "etcd {} with fsync, one member on the same machine; {};\n\
             theirs is {} {peer_version}; medians of {rounds} rounds",
            etcd.version,
            processor(),
            cpp_peer::NAME
        );
        Table { environment, other: "theirs", markdown }
    }

    /// What comes before the rows.
    pub(crate) fn head(&self) -> String {
        let Table { environment: about, other, .. } = self;
        if self.markdown {
            let columns = format!("ours | {other} | ours ÷ {other}");
            return format!(
                "{about}:\n\n| operation | p50: {columns} | p99: {columns} |\n|---|---|---|---|---|---|---|\n"
            );
        }
        let head = ["ours", other, "ratio", "ours", other, "ratio"];
        format!("{about}\n\n{:<NAME_WIDTH$}{:^33}   {:^33}\n{}", "", "p50", "p99", text_line("", head, "targets"))
    }

    /// Formats the lines of a measured operation, and the remarks on what went wrong afterwards.
    pub(crate) fn row(&self, lines: &[Line], remarks: &[String]) -> String {
        let mut text = String::new();
        for line in lines {
            let (name, cells) = (line.metric.name, line.cells());
            text += &match self.markdown {
                true => format!("| {name} | {} |\n", cells.join(" | ")),
                false => text_line(name, cells.each_ref().map(String::as_str), line.targets().trim_start()),
            };
        }
        remarks.iter().fold(text, |text, remark| text + &self.remark(remark))
    }

    /// Formats the line of an operation that could not be measured.
    pub(crate) fn failed(&self, row: &Row, why: &str) -> String {
        let name = row.lines.first().map_or(row.name, |line| line.name);
        self.remark(&format!("{name}: not measured: {why}"))
    }

    fn remark(&self, remark: &str) -> String {
        if self.markdown { format!("| {remark} | | | | | | |\n") } else { format!("  {remark}\n") }
    }
}

/// The number and the model of this machine's cores.
fn processor() -> String {
    let cpus = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let cores = thread::available_parallelism().map_or(1, usize::from);
    format!("{cores} cores ({})", model.map_or("unknown", |(_, model)| model))
}

fn text_line(name: &str, cells: [&str; 6], targets: &str) -> String {
    let [a, b, c, d, e, f] = cells;
    let line = format!("{name:<NAME_WIDTH$}{a:>12}{b:>12}{c:>9}   {d:>12}{e:>12}{f:>9}  {targets}");
    line.trim_end().to_owned() + "\n"
}

impl Unit {
    /// Formats a value with its unit and, from 1 to 999, three significant digits.
    pub(crate) fn text(self, value: f64) -> String {
        let (value, unit) = match self {
            _ if value.is_infinite() => return "not all".to_owned(),
            Unit::Count => return ((value * 10.0).round() / 10.0).to_string(),
            Unit::Milliseconds => (value * 1e3, "ms"),
            Unit::Microseconds => (value * 1e6, "µs"),
            Unit::Seconds => (value, "s"),
            Unit::Megabytes => (value / 1e6, "MB"),
        };
        let digits = if value >= 100.0 {
            0
        } else if value >= 10.0 {
            1
        } else {
            2
        };
        format!("{value:.digits$} {unit}")
    }
}

fn quantile(sorted: &[f64], share: f64) -> f64 {
    let last = sorted.len().saturating_sub(1);
    sorted.get((last as f64 * share).round() as usize).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests;
