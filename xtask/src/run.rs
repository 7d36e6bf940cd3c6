//! Runs cargo and other programs.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use gocore_etcd_release::cargo::{build_files, cargo, format_command};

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
    let build = cargo(&["build", "--locked", "--lib", "--bin", "demo", "--bin", "agent", "--bin", "gocore-etcd"]);
    let [demo] = build_files(build, ["demo"])?;
    exec(&demo, args)
}

/// Builds the program in the folder `name` with one of cargo's profiles, and executes it.
pub(crate) fn program(name: &str, profile: &str, args: &[String]) -> Result<()> {
    eprintln!("building xtask/{name} ...");
    let build = cargo(&["build", "--locked", "--profile", profile, "--package", &format!("gocore-etcd-{name}")]);
    let [program] = build_files(build, [name])?;
    exec(&program, args)
}

/// Replaces this process, so that the program gets its signals.
fn exec(program: &Path, args: &[String]) -> Result<()> {
    Err(Command::new(program).args(args).exec()).with_context(|| program.display().to_string())
}
