//! The last line of `cargo xtask test` reports what was not run.

use std::process::Command;

#[test]
fn the_last_line_reports_a_partial_run() {
    let mut test = Command::new(env!("CARGO_BIN_EXE_xtask"));
    test.args(["test", "--lib", "--", "binary::version"]);
    let output = test.output().expect("xtask runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    let passed = stdout.lines().filter(|line| line.starts_with("test binary::version::") && line.ends_with(" ... ok"));
    assert_eq!(passed.count(), 2, "{stdout}");
    let last = stdout.lines().last().unwrap_or_default();
    let expected_end = "only the selected tests were run (--lib -- binary::version); of those, not run: nothing";
    assert!(last.starts_with("etcd ") && last.ends_with(expected_end), "{last}");
}
