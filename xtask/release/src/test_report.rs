//! What tests tell `cargo xtask test` beyond the output of Rust's test harness, for which a test that returns early has
//! passed, and a run of pytest is one test.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::ops::AddAssign;
use std::path::{Path, PathBuf};
use std::{env, fmt};

/// The environment variable with the path of the [`Report`].
pub const REPORT_FILE_VARIABLE: &str = "GOCORE_ETCD_NOT_RUN";

/// How a test begins the line about an attempt that has failed during a stall of the machine.
pub const VOID_ATTEMPT: &str = "void attempt";

/// The reason in the [`Report`] for what is left to CI.
pub const ONLY_IN_CI: &str = "takes long; `CI=true` or `--all` runs it";

/// Numbers of tests. A negative one corrects another count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Including those that have omitted a part.
    pub passed: i64,
    /// Including pytest's errors, as in a fixture.
    pub failed: i64,
    /// Not run, or not checked.
    pub skipped: i64,
}

impl Totals {
    /// Reads the last line of Rust's test harness or of pytest, or what this type displays.
    pub fn parse(line: &str) -> Self {
        let words: Vec<_> = line.split([' ', ',', ';']).collect();
        let count = |names: &[&str]| {
            let named = words.windows(2).filter(|pair| names.contains(&pair[1]));
            named.filter_map(|pair| pair[0].parse::<i64>().ok()).sum()
        };
        Self {
            passed: count(&["passed"]),
            failed: count(&["failed", "error", "errors"]),
            skipped: count(&["skipped", "ignored"]),
        }
    }
}

impl AddAssign for Totals {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

/// A file with a line `what: why` for all that was not run, and one beside it with corrections of the totals. All test
/// programs append to them.
#[derive(Debug)]
pub struct Report(pub PathBuf);

impl Report {
    /// The report that `cargo xtask test` has asked for.
    pub fn from_env() -> Option<Self> {
        env::var_os(REPORT_FILE_VARIABLE).map(|path| Self(path.into()))
    }

    /// Adds a line `what: why`.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn add_not_run(&self, line: &str) -> io::Result<()> {
        append(&self.0, line)
    }

    /// Adds to the totals.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn add_totals(&self, totals: Totals) -> io::Result<()> {
        append(&self.totals_file(), &totals.to_string())
    }

    /// The lines of what was not run, and the sum of what was added to the totals.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn read(&self) -> io::Result<(String, Totals)> {
        let read = |path: &Path| if path.exists() { fs::read_to_string(path) } else { Ok(String::new()) };
        Ok((read(&self.0)?, Totals::parse(&read(&self.totals_file())?.replace('\n', " "))))
    }

    fn totals_file(&self) -> PathBuf {
        self.0.with_extension("totals")
    }
}

/// With a single write, so that the lines of several processes do not mix.
fn append(path: &Path, line: &str) -> io::Result<()> {
    OpenOptions::new().create(true).append(true).open(path)?.write_all(format!("{line}\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counts_of_rust_and_pytest_and_their_corrections_add_up() {
        let dir = tempfile::tempdir().expect("a directory");
        let report = Report(dir.path().join("report"));
        for line in [
            "test result: FAILED. 10 passed; 1 failed; 2 ignored; 0 measured; 7 filtered out; finished in 0.02s",
            "==== 3 failed, 100 passed, 20 skipped, 5 warnings, 1 error in 61.20s (0:01:01) ====",
            "-1 passed, 0 failed, 1 skipped",
        ] {
            report.add_totals(Totals::parse(line)).expect("written");
        }
        assert_eq!(report.read().expect("read").1.to_string(), "109 passed, 5 failed, 23 skipped");
    }
}
