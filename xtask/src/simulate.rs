//! `cargo xtask simulate`: runs the whole library in simulated time, with faults that follow from a seed.
//!
//! The simulation replaces the clock, the random numbers and the network. This takes flags for the compiler, so it has
//! a target directory of its own. It is built with a copy of the core crate in which mutations (deliberate bugs)
//! can be switched on.

mod mutated_core;

use std::process::Command;

use anyhow::Result;
use gocore_etcd_release::cargo::cargo;
use gocore_etcd_release::paths::workspace;

use crate::run::run_command;

const PACKAGE: &str = "gocore-etcd-simulation";
const TARGET: &str = "target/simulation";
/// With these, the library has its simulated network, tokio's `select!` follows the seed, and so does the crate
/// `getrandom`.
const FLAGS: &str = "--cfg simulation --cfg tokio_unstable --cfg getrandom_backend=\"linux_getrandom\"";

/// Runs simulations for as long as asked, or that of one seed. With `--test` as the first argument, runs the
/// simulation's tests.
pub(crate) fn run(args: &[String]) -> Result<()> {
    match args {
        [first, args @ ..] if first == "--test" => run_command(prepared_cargo("test", &["--"], args)?),
        _ => run_command(prepared_cargo("run", &["--quiet", "--bin", "simulate", "--"], args)?),
    }
}

/// The command that runs the tests of the simulation.
pub(crate) fn test_command() -> Result<Command> {
    prepared_cargo("test", &[], &[])
}

/// Runs the lints. They need the simulation's compiler flags, without which the crate is empty.
pub(crate) fn check() -> Result<()> {
    run_command(prepared_cargo("clippy", &["--all-targets", "--", "-D", "warnings"], &[])?)
}

/// Updates the copy of the core, and returns a command of cargo for the simulation.
fn prepared_cargo(command: &str, options: &[&str], args: &[String]) -> Result<Command> {
    let copy = format!("{TARGET}/workspace");
    mutated_core::prepare(&workspace(), &workspace().join(&copy))?;
    let manifest = format!("{copy}/Cargo.toml");
    let mut cargo = cargo(&[command, "--manifest-path", &manifest, "--locked", "--profile", "simulation"]);
    cargo.args(["--package", PACKAGE]).args(options).args(args);
    cargo.env("RUSTFLAGS", FLAGS).env("CARGO_TARGET_DIR", TARGET);
    Ok(cargo)
}
