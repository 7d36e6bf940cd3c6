//! The comparisons with other Python packages that a script in `clients/` measures and prints by itself.

use anyhow::{Result, ensure};
use gocore_etcd_tests::Etcd;

use super::build;

/// Reading and changing a settings file. Measures each row for so many `seconds`.
pub(crate) fn files(seconds: u64) -> Result<()> {
    run("files.py", "tomlkit==0.15.3", seconds, None)
}

/// The start of scheduled jobs, and so many `seconds` of their waiting.
pub(crate) fn jobs(seconds: u64) -> Result<()> {
    run("jobs.py", "apscheduler==3.11.4", seconds, Some(Etcd::locate()?))
}

fn run(script: &str, peer: &str, seconds: u64, etcd: Option<&Etcd>) -> Result<()> {
    let python = build::python()?;
    build::pip_install(&python, &[peer])?;
    let mut command = build::python_worker(&python, script);
    command.arg(seconds.to_string()).envs(etcd.map(|etcd| ("ETCD_BIN", &etcd.path)));
    let status = command.status()?;
    ensure!(status.success(), "{script}: {status}");
    Ok(())
}
