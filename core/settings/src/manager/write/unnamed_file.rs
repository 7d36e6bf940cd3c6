//! A manager without `path` and `source` has the base `./{name}.yaml`. This refuses a write that cannot be meant for
//! that file. No I/O.

use crate::manager::setup::Settings;
use crate::patch::Patch;
use crate::tree::raw_value::RawMap;
use common::error::{Error, ErrorKind, Result};

/// # Errors
/// ReadOnly beside an overlay in etcd, and for the file of another tool.
pub(crate) fn check_write(settings: &Settings, patch: &Patch) -> Result<()> {
    let has_etcd = || settings.stores().next().is_some();
    let why = match () {
        () if settings.names_base => return Ok(()),
        () if is_of_another_tool(settings, patch.before()) => "it has none of this program's settings",
        // With `save_defaults`, the program has asked for a file.
        () if has_etcd() && !settings.saves_defaults() => "no other instance would get the change",
        () => return Ok(()),
    };
    Err(Error::new(ErrorKind::ReadOnly, patch.op()).with_key(settings.sources[0].name()).with_detail(format!(
        "the program has not named this file, and {why}: to write to etcd, pass that as `source`, not as an overlay; to \
         write to a file, give its directory as `path`, which may be \".\""
    )))
}

/// Whether a file has values, but no field of the program's type. Without a type, any name may be the program's.
fn is_of_another_tool(settings: &Settings, file: &RawMap) -> bool {
    let mut names = file.entries.keys().filter_map(|key| key.split('.').next());
    !file.entries.is_empty() && names.all(|name| settings.names.is_unused(&[name]))
}
