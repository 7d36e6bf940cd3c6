//! Runs cargo and other tools.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use gocore_etcd_release::cargo::{self, as_from_a_shell, shown};
pub(crate) use gocore_etcd_release::paths::workspace;

use crate::Outcome;

/// The cargo that runs this program, in the workspace's root.
pub(crate) fn cargo(args: &[&str]) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(workspace()).args(args);
    as_from_a_shell(&mut cargo);
    cargo
}

/// Runs cargo with `args` and returns the built files with these names.
pub(crate) fn built<const N: usize>(args: &[&str], names: [&str; N]) -> Result<[PathBuf; N], String> {
    cargo::built(cargo(args), names)
}

/// Prints the command and runs it with inherited output. Fails if its exit code is not 0.
pub(crate) fn show(mut command: Command) -> Outcome {
    let shown = shown(&command);
    eprintln!("$ {shown}");
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("`{shown}`: {status}")),
        Err(error) => Err(format!("`{shown}`: {error}")),
    }
}
