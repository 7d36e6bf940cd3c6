//! Runs cargo and other programs.

use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use gocore_etcd_release::cargo::{build_files, cargo, format_command};
use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_release::python::Python;

use crate::etcd;

/// Prints the command and runs it with inherited output. Fails if its exit code is not 0.
pub(crate) fn run_command(mut command: Command) -> Result<()> {
    let shown = format_command(&command);
    eprintln!("$ {shown}");
    let status = command.status().with_context(|| format!("`{shown}`"))?;
    ensure!(status.success(), "`{shown}`: {status}");
    Ok(())
}

/// Builds the demo with the programs that it runs, and executes it. No `--package` is given, so the tests reuse
/// this build.
pub(crate) fn demo(args: &[String]) -> Result<()> {
    eprintln!("building the library, the command line and the demo ...");
    let mut build = cargo(&["build", "--locked", "--lib", "--bin", "demo", "--bin", "agent", "--bin", "gocore-etcd"]);
    // For `cargo xtask etcd`, so that the first programs of the README compile no Rust.
    build.args(["--bin", "find-etcd"]);
    let build = || build_files(build, ["demo"]);
    let needs_no_etcd = args.iter().any(|arg| arg.starts_with("--endpoints") || arg == "--help" || arg == "-h");
    let [demo] = if needs_no_etcd { build() } else { etcd::precompile_during(build) }?;
    exec(Command::new(demo).args(args).envs(DevBuild::from_cargo()?.variables()))
}

/// Builds the program in the folder `name` with one of cargo's profiles, and executes it.
pub(crate) fn program(name: &str, profile: &str, args: &[String]) -> Result<()> {
    eprintln!("building xtask/{name} ...");
    let build = cargo(&["build", "--locked", "--profile", profile, "--package", &format!("gocore-etcd-{name}")]);
    let [program] = build_files(build, [name])?;
    exec(Command::new(program).args(args))
}

/// Executes the Python of the environment that has the quick build of the package, which the demo and the tests use too.
pub(crate) fn python(args: &[String]) -> Result<()> {
    exec(Python::with_package()?.command().args(args).stdin(Stdio::inherit()))
}

/// Replaces this process, so that the program gets its signals.
pub(crate) fn exec(command: &mut Command) -> Result<()> {
    Err(command.exec()).with_context(|| command.get_program().display().to_string())
}
