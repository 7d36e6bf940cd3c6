//! `cargo xtask fuzz`: runs the targets of `core/src/fuzz.rs` with libFuzzer, one after the other.
//!
//! Counting coverage takes flags for the compiler, so it has a target directory of its own. The inputs that reach new
//! code are kept there, and the next run continues with them.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::Args;
use gocore_etcd_release::cargo::{build_files, cargo};
use gocore_etcd_release::paths::workspace;

use crate::run::run_command;

const TARGET: &str = "target/fuzz";
/// The coverage flags of cargo-fuzz. It needs a nightly compiler only for sanitizers, and the parsers have no `unsafe`.
const FLAGS: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares";

#[derive(Args)]
pub(crate) struct Options {
    /// The targets to run; all without it
    targets: Vec<String>,
    /// How long each target runs
    #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let (program, inputs) = (build()?, workspace().join(TARGET).join("inputs"));
    fs::create_dir_all(&inputs)?;
    let listed = Command::new(&program).current_dir(&inputs).env_remove("GOCORE_ETCD_FUZZ").output()?;
    ensure!(listed.status.success(), "{}", String::from_utf8_lossy(&listed.stderr));
    let all: Vec<String> = String::from_utf8(listed.stdout)?.lines().map(str::to_owned).collect();
    ensure!(options.targets.iter().all(|name| all.contains(name)), "the targets are {}", all.join(", "));
    let fails = |name: &&String| {
        let mut fuzzer = Command::new(&program);
        fuzzer.current_dir(&inputs).env("GOCORE_ETCD_FUZZ", name).arg(name);
        fuzzer.args([format!("-max_total_time={}", options.seconds), format!("-artifact_prefix={name}-")]);
        fuzzer.args(["-max_len=2048", "-timeout=60", "-verbosity=0", "-print_final_stats=1"]);
        run_command(fuzzer).is_err()
    };
    let chosen = if options.targets.is_empty() { &all } else { &options.targets };
    let failed: Vec<_> = chosen.iter().filter(fails).collect();
    ensure!(failed.is_empty(), "{failed:?} failed; their inputs are files in {}", inputs.display());
    Ok(())
}

fn build() -> Result<PathBuf> {
    let version = String::from_utf8(cargo(&["--version", "--verbose"]).output()?.stdout)?;
    let host = version.lines().find_map(|line| line.strip_prefix("host: ")).context("cargo names no host")?;
    eprintln!("building the fuzz targets ...");
    let mut build = cargo(&["build", "--locked", "--profile", "fuzz", "--package", "gocore-etcd-fuzz"]);
    // With `--target`, build scripts do not get the flags.
    build.args(["--features", "link", "--target", host]).env("RUSTFLAGS", FLAGS).env("CARGO_TARGET_DIR", TARGET);
    let [program] = build_files(build, ["fuzz"])?;
    Ok(program)
}
