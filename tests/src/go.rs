//! Builds the Go agent: a program through which the interoperability tests use the Go package `go-core/etcd`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, anyhow};

use crate::binary::{target, workspace};
use crate::build_cache::build_if_changed;

const SOURCES: &str = "tests/interop/go";

/// How everything is built with Go. With different flags, each build would compile the standard library again.
pub(crate) const BUILD_ARGS: [&str; 3] = ["build", "-trimpath", "-gcflags=all=-dwarf=false"];
/// Without cgo no C compiler is needed. Fewer garbage collections make the compiler faster.
pub(crate) const BUILD_ENV: [(&str, &str); 2] = [("CGO_ENABLED", "0"), ("GOGC", "400")];

/// Why the modules of the agent cannot be downloaded. None if they are there.
pub(crate) fn missing_modules() -> Option<String> {
    // Fast if the modules are already downloaded.
    go(&["mod", "download"])
        .err()
        .map(|why| format!("its modules could not be downloaded: {}", last_line(&format!("{why:#}"))))
}

/// The program. It is built once, which takes about a minute, and again when a source has changed.
///
/// # Errors
/// The output of the compiler.
pub fn agent() -> Result<PathBuf> {
    let program = target().join("go/agent");
    build_if_changed(&program, &[SOURCES], "", || {
        eprintln!("gocore_etcd: building the program on the Go package ...");
        go(&[BUILD_ARGS, ["-o", &utf8_path(&program)?, "."]].concat())
    })?;
    Ok(program)
}

fn go(args: &[&str]) -> Result<()> {
    let mut go = Command::new("go");
    go.current_dir(workspace().join(SOURCES)).args(args).envs(BUILD_ENV).env_remove("GOFLAGS");
    let output = go.output().context("go")?;
    if output.status.success() {
        return Ok(());
    }
    Err(anyhow!("go {}: {}\n{}", args[0], output.status, String::from_utf8_lossy(&output.stderr)))
}

fn utf8_path(path: &Path) -> Result<String> {
    path.to_str().map(str::to_owned).context("the target directory's name is not UTF-8")
}

fn last_line(text: &str) -> &str {
    text.lines().last().unwrap_or_default()
}
