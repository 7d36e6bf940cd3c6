//! `cargo xtask compat`: runs the Python package in `xtask/compat`, in the environment of the site, which has griffe
//! and libclang.

use std::path::PathBuf;

use anyhow::Result;
use gocore_etcd_release::cargo::remove_package_env;
use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::python::Python;
use gocore_etcd_release::site;

use crate::run::{exec, run_command};

pub(crate) fn run(args: &[String]) -> Result<()> {
    let mut python = site::tools()?.command();
    python.env("PYTHONPATH", folder()).args(["-P", "-u", "-m", "compat"]).args(args);
    exec(remove_package_env(&mut python))
}

/// Checks the format, lints and types of that package.
pub(crate) fn check() -> Result<()> {
    let tools = Python::with_tools()?;
    let site_python = format!("--python-executable={}", site::tools()?.path().display());
    for args in [["ruff", "format", "--check"], ["ruff", "check", "."], ["mypy", &site_python, "."]] {
        let mut tool = tools.command();
        tool.current_dir(folder()).arg("-m").args(args);
        run_command(tool)?;
    }
    Ok(())
}

fn folder() -> PathBuf {
    workspace().join("xtask/compat")
}
