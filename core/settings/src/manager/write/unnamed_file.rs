//! A manager without `path` and `source` has the base `./{name}.yaml`. This refuses a write that cannot be meant for
//! that file. No I/O.

use crate::manager::setup::Settings;
use crate::patch::Patch;
use common::error::{Error, ErrorKind, Result};

/// # Errors
/// ReadOnly beside an overlay in etcd.
pub(crate) fn check_write(settings: &Settings, patch: &Patch) -> Result<()> {
    // With `save_defaults`, the program has asked for a file.
    if settings.names_base || settings.saves_defaults() || settings.stores().next().is_none() {
        return Ok(());
    }
    Err(Error::new(ErrorKind::ReadOnly, patch.op()).with_key(settings.sources[0].name()).with_detail(
        "the program has not named this file, and no other instance would get the change: to write to etcd, pass that \
         as `source`, not as an overlay; to write to a file, give its directory as `path`, which may be \".\"",
    ))
}
