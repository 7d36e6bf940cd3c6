//! `cargo xtask simulate`: runs the whole library in simulated time, with faults that follow from a seed.
//!
//! The simulation replaces the clock, the random numbers and the network. This takes flags for the compiler, so it has a
//! target directory of its own.

use std::process::Command;

use anyhow::Result;
use gocore_etcd_release::cargo::cargo;

use crate::run::show;

const PACKAGE: &str = "gocore-etcd-simulation";
/// With these, the library has its simulated network, tokio's `select!` follows the seed, and so does the crate
/// `getrandom`.
const FLAGS: &str = "--cfg simulation --cfg tokio_unstable --cfg getrandom_backend=\"linux_getrandom\"";

/// Runs schedules for as long as asked, or one seed.
pub(crate) fn run(args: &[String]) -> Result<()> {
    let mut run = simulated("run");
    run.args(["--quiet", "--bin", "simulate", "--"]).args(args);
    show(run)
}

/// Runs the tests of the simulation.
pub(crate) fn test() -> Result<()> {
    show(simulated("test"))
}

/// Runs the lints. Without the flags, the crate is empty.
pub(crate) fn check() -> Result<()> {
    let mut clippy = simulated("clippy");
    clippy.args(["--all-targets", "--", "-D", "warnings"]);
    show(clippy)
}

fn simulated(command: &str) -> Command {
    let mut cargo = cargo(&[command, "--locked", "--profile", "simulation", "--package", PACKAGE]);
    cargo.env("RUSTFLAGS", FLAGS).env("CARGO_TARGET_DIR", "target/simulation");
    cargo
}
