//! Users compile with the profile `release`, which uses all cores. Packages and benchmarks have `dist`.

use std::fs;
use std::process::{Command, Output};

use gocore_etcd_release::paths::workspace;

/// Runs xtask with a cargo that always fails, so that the error shows cargo's arguments.
fn without_cargo(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_xtask")).args(args).env("CARGO", "false").output().expect("xtask runs")
}

#[test]
fn each_command_builds_with_its_profile() {
    for (args, profile) in [
        (&["install", "--prefix", "/unused"][..], "release"),
        (&["install", "--prefix", "/unused", "--profile", "release", "--library-only"], "release"),
        (&["install", "--prefix", "/unused", "--profile", "dist"], "dist"),
        (&["bench"], "dist"),
    ] {
        let error = String::from_utf8(without_cargo(args).stderr).expect("text");
        assert!(error.contains(&format!(" --profile {profile}")), "{args:?}: {error}");
    }
    // This command would first install zig.
    let help = String::from_utf8(without_cargo(&["dist", "--help"]).stdout).expect("text");
    assert!(help.contains("[default: dist]"), "{help}");
}

#[test]
fn the_profile_release_only_sets_codegen_units() {
    let manifest = fs::read_to_string(workspace().join("Cargo.toml")).expect("it is committed");
    let tables = manifest.split("\n[").filter(|table| table.starts_with("profile.release"));
    let settings = tables.flat_map(|table| table.lines().skip(1).take_while(|line| !line.is_empty()));
    let others: Vec<_> = settings.filter(|setting| !setting.contains("codegen-units")).collect();
    assert!(others.is_empty(), "each user pays for {others:?}: put them into `dist`");
}
