//! The last lines of `cargo xtask test` report what was not run, and the totals.

use std::process::Command;

#[test]
fn the_last_lines_report_a_partial_run_and_its_totals() {
    let mut test = Command::new(env!("CARGO_BIN_EXE_xtask"));
    test.args(["test", "--lib", "--", "binary::version"]);
    let output = test.output().expect("xtask runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    let passed = stdout.lines().filter(|line| line.starts_with("test binary::version::") && line.ends_with(" ... ok"));
    assert_eq!(passed.count(), 2, "{stdout}");
    assert_eq!(stdout.lines().last(), Some("2 passed, 0 failed, 0 skipped"));
    let summary = stdout.lines().nth_back(1).unwrap_or_default();
    let expected_end = "only the selected tests were run (--lib -- binary::version); of those, not run: nothing";
    assert!(summary.starts_with("etcd ") && summary.ends_with(expected_end), "{summary}");
}
