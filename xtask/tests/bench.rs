//! `cargo xtask bench` reads its options before it builds the benchmark.

use std::process::{Command, Output};

/// Runs the command with a cargo that always fails.
fn bench_without_cargo(args: &[&str]) -> Output {
    let mut xtask = Command::new(env!("CARGO_BIN_EXE_xtask"));
    xtask.arg("bench").args(args).env("CARGO", "false").output().expect("xtask runs")
}

#[test]
fn help_and_a_wrong_option_are_answered_without_a_build() {
    let help = bench_without_cargo(&["--help"]);
    let text = String::from_utf8_lossy(&help.stdout);
    assert!(help.status.success() && text.contains("--seconds") && text.contains("hand_over"), "{help:?}");

    let wrong = bench_without_cargo(&["--go", "--rows", "nothing"]);
    assert!(String::from_utf8_lossy(&wrong.stderr).contains("invalid value 'nothing'"), "{wrong:?}");
}

#[test]
fn options_for_speed_and_for_failures_are_refused_together() {
    for args in [&["--failures", "--markdown"][..], &["--failures", "--tables", "get"], &["--go", "--runs", "2"]] {
        let refused = bench_without_cargo(args);
        assert!(String::from_utf8_lossy(&refused.stderr).contains("cannot be used with"), "{refused:?}");
    }
}
