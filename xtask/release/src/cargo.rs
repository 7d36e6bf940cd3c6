//! Runs cargo from a program that cargo itself has started.

use std::collections::HashMap;
use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::paths::workspace;

/// The cargo that runs this program, in the workspace's root.
pub fn cargo(args: &[&str]) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    remove_package_env(cargo.current_dir(workspace()).args(args));
    cargo
}

/// Removes the variables that describe the current package from the environment of `command`. Build scripts such as
/// ring's watch them. With them, cargo would rebuild everything, and the next build without them would do so again.
pub fn remove_package_env(command: &mut Command) -> &mut Command {
    let describes_package =
        |name: &str| name == "OUT_DIR" || name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_str().is_some_and(describes_package)) {
        command.env_remove(name);
    }
    command
}

/// Runs a command and returns its standard output.
///
/// # Errors
/// If it fails, with its standard error.
pub fn output_of(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("{command:?}"))?;
    if !output.status.success() {
        bail!("{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs a `cargo` command that builds something, and returns the built files with these names. The paths come from
/// cargo's messages, so they are correct for every target directory and never stale. This is fast if the files are up
/// to date.
///
/// # Errors
/// Why the build failed. The compiler's messages go to stderr.
pub fn build_files<const N: usize>(build: Command, names: [&str; N]) -> Result<[PathBuf; N]> {
    build_files_with(build, &[], names)
}

/// Like [`build_files`], for `cargo rustc`, with these arguments for rustc alone.
pub(crate) fn build_files_with<const N: usize>(
    mut build: Command,
    rustc_args: &[&str],
    names: [&str; N],
) -> Result<[PathBuf; N]> {
    let command_line = format_command(&build);
    let mut files = HashMap::new();
    for message in build_and_collect_messages(&mut build, rustc_args)? {
        let paths = message["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str).map(PathBuf::from);
        files.extend(paths.filter_map(|path| Some((path.file_name()?.to_str()?.to_owned(), path))));
    }
    if let Some(name) = names.iter().find(|name| !files.contains_key(**name)) {
        bail!("`{command_line}`: it built no {name}");
    }
    Ok(names.map(|name| files[name].clone()))
}

/// Runs a `cargo` command that builds something, and returns cargo's messages about it.
///
/// # Errors
/// Why the build failed. The compiler's messages go to stderr.
pub fn build_and_collect_messages(build: &mut Command, rustc_args: &[&str]) -> Result<Vec<Value>> {
    let command_line = format_command(build);
    build.arg("--message-format=json-render-diagnostics");
    if !rustc_args.is_empty() {
        build.arg("--").args(rustc_args);
    }
    let output = build.stderr(Stdio::inherit()).output().with_context(|| format!("`{command_line}`"))?;
    if !output.status.success() {
        bail!("`{command_line}`: {}", output.status);
    }
    Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(|line| serde_json::from_str(line).ok()).collect())
}

/// The command as a user would type it.
pub fn format_command(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default().to_string_lossy();
    let args: Vec<_> = command.get_args().map(|arg| arg.to_string_lossy()).collect();
    format!("{program} {}", args.join(" "))
}
