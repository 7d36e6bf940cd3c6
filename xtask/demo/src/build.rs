//! Builds the agents (test programs that take commands as JSON), one per language, if they are missing or stale.

use std::env;
use std::path::PathBuf;

use anyhow::{Result, anyhow, bail};
use gocore_etcd_tests::agents::{Artifacts, Programs};
use gocore_etcd_tests::skip::is_ci;

/// The programs for all languages that this machine supports. In CI, a missing one is an error.
pub(crate) fn programs() -> Result<Programs> {
    let [agent, library, _] = cargo_artifacts()?;
    let programs = Programs::build_all(&Artifacts { agent, library })?;
    if is_ci() && !programs.missing.is_empty() {
        bail!("with CI=true it is an error that these are missing: {}", programs.missing());
    }
    Ok(programs)
}

/// The Rust agent, the C library and `gocore-etcd`. Cargo has built them beside this program, for `cargo xtask demo` or
/// for the tests.
pub(crate) fn cargo_artifacts() -> Result<[PathBuf; 3]> {
    let this_program = env::current_exe()?;
    let library = format!("deps/libgocore_etcd.{}", env::consts::DLL_EXTENSION);
    let files = ["agent", &library, "gocore-etcd"].map(|name| this_program.with_file_name(name));
    match files.iter().find(|file| !file.exists()) {
        Some(missing) => Err(anyhow!("{} is missing: `cargo xtask setup` builds it", missing.display())),
        None => Ok(files),
    }
}
