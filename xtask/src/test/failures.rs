//! Finds the failed tests in the output of cargo and the test harness. They are printed again at the end, because some
//! logs keep only their last lines.

use std::collections::HashMap;
use std::fmt;

/// How many of the last output lines of a failed test are printed again.
const MAX_LINES_PER_TEST: usize = 15;
/// The maximum length of such a line, in characters. The rest is cut off.
const MAX_LINE_LENGTH: usize = 400;
/// The output of at most this many tests is printed again. The other failed tests are only named.
const MAX_TESTS_WITH_OUTPUT: usize = 10;

/// Reads the output of a test run line by line.
#[derive(Debug, Default)]
pub(super) struct Failures {
    any_was_run: bool,
    targets: Vec<Target>,
    section: Section,
    names: Vec<String>,
    output: HashMap<String, Vec<String>>,
}

/// A test program that has failed.
#[derive(Debug)]
struct Target {
    /// The arguments for `cargo xtask test` that run it again.
    name: String,
    tests: Vec<Test>,
}

#[derive(Debug)]
struct Test {
    name: String,
    output: Vec<String>,
}

/// The part of a test program's output that is being read.
#[derive(Debug, Default)]
enum Section {
    #[default]
    Running,
    /// The captured output of this test. None before the first test's output.
    Output(Option<String>),
    /// The names of the failed tests.
    Names,
}

impl Failures {
    /// Whether any test program has printed its `test result:` line.
    pub(super) fn any_was_run(&self) -> bool {
        self.any_was_run
    }

    pub(super) fn read_line(&mut self, line: &str) {
        let line = &without_package(line);
        let output_of = line.strip_prefix("---- ").and_then(|rest| rest.strip_suffix(" stdout ----"));
        if line.starts_with("test result: ") {
            self.any_was_run = true;
            self.section = Section::Running;
        } else if let Some(target) = failed_target(line) {
            self.add_target(target);
        } else if line == "failures:" {
            self.names.clear();
            let names_follow = matches!(self.section, Section::Output(Some(_)));
            self.section = if names_follow { Section::Names } else { Section::Output(None) };
        } else if let (Some(name), Section::Output(_) | Section::Names) = (output_of, &self.section) {
            self.section = Section::Output(Some(name.to_owned()));
        } else {
            match &self.section {
                Section::Running | Section::Output(None) => {}
                Section::Output(Some(name)) => self.output.entry(name.clone()).or_default().push(line.to_owned()),
                Section::Names => self.names.extend(line.strip_prefix("    ").map(str::to_owned)),
            }
        }
    }

    fn add_target(&mut self, name: &str) {
        let mut output = std::mem::take(&mut self.output);
        let test = |name: String| Test { output: output.remove(&name).unwrap_or_default(), name };
        let tests = self.names.drain(..).map(test).collect();
        self.targets.push(Target { name: name.to_owned(), tests });
        self.section = Section::Running;
    }
}

impl fmt::Display for Failures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for test in self.targets.iter().flat_map(|target| &target.tests).take(MAX_TESTS_WITH_OUTPUT) {
            writeln!(f, "\n{} printed last:", test.name)?;
            let relevant: Vec<_> = test.output.iter().filter(|line| is_relevant(line)).collect();
            for line in &relevant[relevant.len().saturating_sub(MAX_LINES_PER_TEST)..] {
                writeln!(f, "  {}", line.chars().take(MAX_LINE_LENGTH).collect::<String>())?;
            }
        }
        for target in &self.targets {
            writeln!(f, "\nfailed: cargo xtask test {}", target.name)?;
            for test in &target.tests {
                writeln!(f, "  {}", test.name)?;
            }
            if target.tests.is_empty() {
                writeln!(f, "  the program exited before its tests had finished")?;
            }
        }
        Ok(())
    }
}

/// The program that this line of cargo names as failed. It prints one even if the program has crashed.
pub(super) fn failed_target(line: &str) -> Option<&str> {
    let (start, rest) = line.split_once("test failed, to rerun pass `")?;
    matches!(start, "error: " | "error: doc").then(|| rest.trim_end_matches('`'))
}

/// Removes `-p NAME` from cargo's advice how to run a failed program again. With it, cargo would choose other features,
/// and compile the core and many dependencies once more.
pub(super) fn without_package(line: &str) -> String {
    match line.split_once("`-p ").and_then(|(before, rest)| Some((before, rest.split_once(" --")?.1))) {
        Some((before, target)) => format!("{before}`--{target}"),
        None => line.to_owned(),
    }
}

/// Whether the line is neither empty nor part of a backtrace or of an etcd log.
fn is_relevant(line: &str) -> bool {
    let line = line.trim_start();
    if line.starts_with(r#"{"level":"#) {
        return false;
    }
    let frame = line.split_once(": ").is_some_and(|(number, _)| number.parse::<u32>().is_ok());
    !(line.is_empty() || frame || line.starts_with("at ") || line.starts_with("stack backtrace:"))
}

#[cfg(test)]
mod tests;
