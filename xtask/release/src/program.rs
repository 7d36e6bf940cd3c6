//! Builds `gocore-etcd`, the command line program, for packages.

use std::path::PathBuf;

use anyhow::Result;

use crate::cargo::{build_files_with, remove_package_env};
use crate::paths::workspace;
use crate::platform::Platform;
use crate::zig::Zig;

/// The file of the program.
pub(crate) const NAME: &str = "gocore-etcd";

/// Builds the program with one of cargo's profiles, for every Linux on the processor of this platform. musl is linked
/// in, so one program runs on systems with glibc and on those with musl.
///
/// # Errors
/// Why the build failed, or why the platform's standard library or zig is missing.
pub fn build_for(platform: Platform, profile: &str) -> Result<PathBuf> {
    let mut cargo = Zig::get()?.rustc(platform.with_musl())?;
    cargo.current_dir(workspace()).args(["--locked", "--package", "gocore-etcd-cli", "--bin", NAME]);
    remove_package_env(cargo.args(["--profile", profile]));
    // The dependencies are built with the flags of the library. Only the program itself decides how musl is linked.
    let link_flags = ["-C", "target-feature=+crt-static", "-C", "strip=symbols"];
    build_files_with(cargo, &link_flags, [NAME]).map(|[program]| program)
}
