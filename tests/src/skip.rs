//! Reports tests that were not run or not checked, so that a run never omits them silently.
//!
//! A test that is *skipped* does not count as passed. One that only *omits* a part does. A test that only `--all` runs
//! needs none of this: it is `#[ignore = "…"]`.

use std::cell::Cell;
use std::env;
use std::io::{self, Write};

pub use gocore_etcd_release::test_report::REPORT_FILE_VARIABLE;
use gocore_etcd_release::test_report::{ONLY_IN_CI, Report, Totals};

use crate::Etcd;

/// If this environment variable is set, tests omit no long parts. `cargo xtask test --all` sets it.
pub const RUN_ALL_ENV_VAR: &str = "GOCORE_ETCD_ALL";

const ALLOWED_SKIPS: &str = include_str!("../data/allowed_skips.txt");

/// Reports that the current test, `what`, was not run because of `why`. The caller must return afterwards.
///
/// # Panics
/// With `CI=true`, unless `tests/data/allowed_skips.txt` lists it.
pub fn skip_or_fail_in_ci(what: &str, why: &str) {
    omit_or_fail_in_ci(what, why);
    count_as_skipped();
}

/// Reports that `what`, a part of the current test, was not run because of `why`.
///
/// # Panics
/// As [`skip_or_fail_in_ci`].
pub fn omit_or_fail_in_ci(what: &str, why: &str) {
    let message = format!("{what}: {why}");
    let mut allowed = ALLOWED_SKIPS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    assert!(
        !is_ci() || allowed.any(|line| message.contains(line)),
        "{what} was not run: {why}. With CI=true that is an error: install what is missing, or list it in \
         tests/data/allowed_skips.txt."
    );
    record(&message);
}

/// Whether the slow tests of special cases, which are omitted by default, run too.
pub fn runs_slow_tests() -> bool {
    env::var_os(RUN_ALL_ENV_VAR).is_some()
}

/// Whether to omit `what`, a part of a test that only `--all` runs. If so, this reports it.
pub fn omits_long_part(what: &str) -> bool {
    if !runs_slow_tests() {
        record(&format!("{what}: takes long; `cargo xtask test --all` runs it"));
    }
    !runs_slow_tests()
}

/// Whether to omit `what`, a part of a test that CI and `--all` run. If so, this reports it.
pub fn omits_long_part_outside_ci(what: &str) -> bool {
    let omits = !is_ci() && !runs_slow_tests();
    if omits {
        record(&format!("{what}: {ONLY_IN_CI}"));
    }
    omits
}

/// Whether to skip `what`, a test that CI and `--all` run. If so, this reports it, and the caller must return.
pub fn skips_long_test_outside_ci(what: &str) -> bool {
    let skips = omits_long_part_outside_ci(what);
    if skips {
        count_as_skipped();
    }
    skips
}

/// Reports that `what` has found two owners, which an etcd without the fixes for bugs in the expiry of leases can cause.
/// The test counts as skipped.
///
/// # Panics
/// If `etcd` has these fixes, as the one that we build does.
pub fn not_checked(what: &str, etcd: &Etcd) {
    assert!(!etcd.has_lease_fixes(), "{what} has failed, and no known bug of {etcd} explains that");
    record(&format!("{what}: run, not checked: this etcd lacks the lease fixes"));
    count_as_skipped();
}

/// Counts the tests of a run of pytest, which has printed `output`, in place of the current test. The caller must fail
/// if one of them has.
pub fn count_pytest(output: &str) {
    let totals = Totals::parse(output.lines().last().unwrap_or_default());
    if totals != Totals::default() {
        add_totals(totals);
        let has_failed = totals.failed > 0;
        correct_once(Totals { passed: -i64::from(!has_failed), failed: -i64::from(has_failed), skipped: 0 });
    }
}

/// Whether `CI=true`.
pub fn is_ci() -> bool {
    env::var_os("CI").is_some_and(|value| value == "true")
}

fn count_as_skipped() {
    correct_once(Totals { passed: -1, failed: 0, skipped: 1 });
}

/// Corrects how Rust's harness counts the current test.
fn correct_once(correction: Totals) {
    thread_local! {
        /// Each test has a thread of its own.
        static IS_CORRECTED: Cell<bool> = const { Cell::new(false) };
    }
    if !IS_CORRECTED.replace(true) {
        add_totals(correction);
    }
}

fn add_totals(totals: Totals) {
    if let Some(report) = Report::from_env() {
        report.add_totals(totals).expect("the report can be written");
    }
}

fn record(line: &str) {
    match Report::from_env() {
        Some(report) => report.add_not_run(line).expect("the report can be written"),
        // Plain `cargo test` would only print `ok`.
        None => print_uncaptured(&format!("skipped: {line}")),
    }
}

/// Prints to the real standard error. Rust's harness hides what `eprintln!` prints in a test that passes.
pub(crate) fn print_uncaptured(line: &str) {
    io::stderr().write_all(format!("{line}\n").as_bytes()).expect("standard error is open");
}
