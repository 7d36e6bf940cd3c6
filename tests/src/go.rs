//! Builds the Go agent: a program through which the interoperability tests use the Go package `go-core/etcd`.

use std::path::{Path, PathBuf};

use anyhow::Result;
use gocore_etcd_release::go;

use crate::binary::target;
use crate::build_cache::build_if_changed;
use crate::cargo::output_of;

const SOURCES: &str = "tests/interop/go";

/// Why the modules of the agent cannot be downloaded. None if they are there.
pub(crate) fn missing_modules() -> Option<String> {
    // Fast if the modules are already downloaded.
    output_of(go::command(Path::new("go"), SOURCES).args(["mod", "download"]))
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
        output_of(go::build(Path::new("go"), SOURCES, &program).arg(".")).map(drop)
    })?;
    Ok(program)
}

fn last_line(text: &str) -> &str {
    text.lines().last().unwrap_or_default()
}
