//! Reports tests that were not run or not checked, so that a run never omits them silently.

use std::env;
use std::fs::OpenOptions;
use std::io::Write;

/// The environment variable with the file that collects these reports. `cargo xtask test` prints them at the end.
pub const REPORT_FILE_VARIABLE: &str = "GOCORE_ETCD_NOT_RUN";

/// If this environment variable is set, tests that are omitted by default run too. `cargo xtask test --all` sets it.
pub const RUN_ALL_ENV_VAR: &str = "GOCORE_ETCD_ALL";

const ALLOWED_SKIPS: &str = include_str!("../data/allowed_skips.txt");

/// Reports that `what` was not run because of `why`. The caller must return afterwards.
///
/// # Panics
/// With `CI=true`, unless `tests/data/allowed_skips.txt` lists it.
pub fn skip_or_fail_in_ci(what: &str, why: &str) {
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

/// Whether to omit `what`, a test that takes long. If so, this reports it, and the caller must return.
pub fn skips_long_test(what: &str) -> bool {
    if !runs_slow_tests() {
        record(&format!("{what}: takes long; `cargo xtask test --all` runs it"));
    }
    !runs_slow_tests()
}

/// Whether to omit `what`, a test that takes long and that CI runs. If so, this reports it, and the caller must return.
pub fn skips_long_test_outside_ci(what: &str) -> bool {
    !is_ci() && skips_long_test(what)
}

/// Reports that `what` was run but its result was not checked because of `why`, for example with an etcd that lacks the
/// fixes for bugs in the expiry of leases. This is allowed in CI too.
pub fn not_checked(what: &str, why: &str) {
    record(&format!("{what}: run, not checked: {why}"));
}

/// Whether `CI=true`.
pub fn is_ci() -> bool {
    env::var_os("CI").is_some_and(|value| value == "true")
}

fn record(line: &str) {
    eprintln!("not run: {line}");
    let Some(path) = env::var_os(REPORT_FILE_VARIABLE) else { return };
    // Several test processes append to this file, so each line is written with a single write.
    let written = OpenOptions::new()
        .create(true)
        .append(true)
        .open(&path)
        .and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()));
    if let Err(error) = written {
        panic!("{REPORT_FILE_VARIABLE}={}: {error}", path.to_string_lossy());
    }
}
