//! `cargo xtask check`: all checks that need no test run. For every commit.

mod module_cycles;

use std::path::Path;
use std::process::Command;

use anyhow::{Result, bail};
use gocore_etcd_release::cargo::cargo;
use gocore_etcd_release::go;
use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::platform::{MACOS, add_target};
use gocore_etcd_release::zig::Zig;

use crate::compat;
use crate::run::run_command;
use crate::simulate;
use crate::wheel;

const ACTIONLINT: &str = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12";

pub(crate) fn run() -> Result<()> {
    run_command(cargo(&["fmt", "--all", "--check"]))?;
    module_cycles::check()?;
    run_command(cargo(&["clippy", "--workspace", "--all-targets", "--locked", "--", "-D", "warnings"]))?;
    // The core must also build without TLS.
    let no_tls =
        ["clippy", "--package", "gocore-etcd-core", "--no-default-features", "--locked", "--", "-D", "warnings"];
    run_command(cargo(&no_tls))?;
    simulate::check()?;
    let mut doc = cargo(&["doc", "--workspace", "--no-deps", "--locked"]);
    doc.env("RUSTDOCFLAGS", "-D warnings");
    run_command(doc)?;
    run_command(cargo(&["run", "--locked", "--package", "gocore-etcd-header", "--", "--check"]))?;
    check_macos()?;
    check_go()?;
    check_workflows()?;
    compat::check()?;
    wheel::check()
}

/// Compiles everything for macOS.
fn check_macos() -> Result<()> {
    add_target(MACOS)?;
    let mut clippy = Zig::get()?.cargo();
    clippy.current_dir(workspace()).args([
        "clippy",
        "--workspace",
        "--locked",
        "--target",
        MACOS,
        "--",
        "-D",
        "warnings",
    ]);
    run_command(clippy)
}

/// Checks the test program for the Go package go-core/etcd, if Go is installed.
fn check_go() -> Result<()> {
    const MODULE: &str = "tests/interop/go";
    let Ok(unformatted) = go::command(Path::new("gofmt"), MODULE).args(["-l", "."]).output() else { return Ok(()) };
    match String::from_utf8_lossy(&unformatted.stdout).trim() {
        "" => run_go(MODULE, "vet", "."),
        files => bail!("`gofmt -w` these in {MODULE}: {files}"),
    }
}

/// Checks the workflows for GitHub Actions, if Go is installed.
fn check_workflows() -> Result<()> {
    if Command::new("go").arg("version").output().is_err() {
        return Ok(());
    }
    run_go(".", "run", ACTIONLINT)
}

/// With the flags of the tests' builds, so that Go compiles its standard library only once.
fn run_go(module: &str, subcommand: &str, package: &str) -> Result<()> {
    let mut command = go::command(Path::new("go"), module);
    command.arg(subcommand).args(go::FLAGS).arg(package);
    run_command(command)
}
