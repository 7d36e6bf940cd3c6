//! Builds the agents (test programs that take commands as JSON), one per language, if they are missing or stale.

use std::panic::resume_unwind;
use std::thread;

use anyhow::{Result, bail};
use gocore_etcd_tests::Etcd;
use gocore_etcd_tests::agents::Programs;
use gocore_etcd_tests::skip::is_ci;

/// The programs for all languages that this machine supports. In CI, a missing one is an error.
pub(crate) fn programs() -> Result<Programs> {
    let programs = Programs::build_all()?;
    if is_ci() && !programs.missing.is_empty() {
        bail!("with CI=true it is an error that these are missing: {}", programs.missing());
    }
    Ok(programs)
}

/// As [`programs`], which mostly uses one core, while etcd is found or built. A missing etcd is reported first.
pub(crate) fn etcd_and_programs() -> Result<(&'static Etcd, Programs)> {
    let locating = thread::spawn(Etcd::locate);
    let programs = programs();
    Ok((locating.join().unwrap_or_else(|panic| resume_unwind(panic))?, programs?))
}
