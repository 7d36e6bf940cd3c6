//! What it costs to read and to change a settings file. `clients/files.py` measures that, and prints the table.

use anyhow::{Result, ensure};

use super::build;

const TOMLKIT_PACKAGE: &str = "tomlkit==0.15.3";

/// Measures each row for so many `seconds`.
pub(crate) fn run(seconds: u64) -> Result<()> {
    let python = build::python()?;
    build::pip_install(&python, &[TOMLKIT_PACKAGE])?;
    let status = build::python_worker(&python, "files.py").arg(seconds.to_string()).status()?;
    ensure!(status.success(), "files.py: {status}");
    Ok(())
}
