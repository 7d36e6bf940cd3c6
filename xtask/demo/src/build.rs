//! Builds the agents (test programs that take commands as JSON), one per language, if they are missing or stale.

use anyhow::{Result, bail};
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
