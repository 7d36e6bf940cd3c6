//! Builds the C library.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use crate::cargo::{build_files, cargo, remove_package_env};
use crate::install::{Binutils, with_only_our_symbols, without_debug_symbols};
use crate::musl;
use crate::paths::workspace;
use crate::platform::{Platform, host};
use crate::zig::Zig;

/// The files of the library for one platform.
#[derive(Clone, Debug)]
pub struct Library {
    /// `libgocore_etcd.so`.
    pub shared: PathBuf,
    /// `libgocore_etcd.a`.
    pub archive: PathBuf,
    /// Rust's name of the target that they were built for.
    pub target: String,
}

impl Library {
    /// The library as it is released: without debug symbols, and with an archive in which only the functions of the
    /// header are global.
    ///
    /// # Errors
    /// The output of the tool that failed.
    pub fn stripped(&self, tools: &Binutils) -> Result<Self> {
        if cfg!(target_os = "macos") {
            // Nothing is stripped on macOS, whose tools have different options.
            return Ok(self.clone());
        }
        let dir = self.archive.with_file_name("for-users");
        let shared = without_debug_symbols(&self.shared, &dir, tools)?;
        Ok(Self { shared, archive: with_only_our_symbols(&self.archive, &dir, tools)?, target: self.target.clone() })
    }
}

const PACKAGE_ARGS: [&str; 4] = ["--locked", "--package", "gocore-etcd-ffi", "--lib"];
/// Without the rlib, which only the tests need, cargo can optimize across all crates.
const CRATE_TYPES: [&str; 2] = ["--crate-type", "cdylib,staticlib"];
const SHARED_FILE: &str = if cfg!(target_os = "macos") { "libgocore_etcd.dylib" } else { "libgocore_etcd.so" };
pub(crate) const FILE_NAMES: [&str; 2] = [SHARED_FILE, "libgocore_etcd.a"];

/// Builds the library for this machine, with one of cargo's profiles.
///
/// # Errors
/// Why the build failed.
pub fn build(profile: &str) -> Result<Library> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    match profile {
        // The tests have built it, together with the rlib.
        "dev" => cargo.arg("build").args(PACKAGE_ARGS),
        _ => cargo.arg("rustc").args(PACKAGE_ARGS).args(CRATE_TYPES),
    };
    run_native_build(cargo, profile)
}

/// The unoptimized library that the demo and the tests use. Builds it, and their harness, if they have not.
///
/// # Errors
/// Why the build failed.
pub fn of_workspace() -> Result<Library> {
    // With `--package`, cargo would choose other features, and compile the dependencies again.
    run_native_build(cargo(&["build", "--locked", "--lib"]), "dev")
}

/// Builds the library for all Linux distributions on `platform`: with glibc 2.28 or newer, or with musl.
///
/// # Errors
/// Why the build failed, or why the platform's standard library or zig is missing.
pub fn build_for(platform: Platform, profile: &str) -> Result<Library> {
    let zig = Zig::get()?;
    let mut cargo = zig.rustc(platform)?;
    cargo.args(PACKAGE_ARGS).args(CRATE_TYPES);
    run_build(cargo, profile, platform.triple())?.stripped(&Binutils::from_rustup_and_zig(&zig)?)
}

/// Builds for cargo's default target, for which cargo has built this program too.
fn run_native_build(mut cargo: Command, profile: &str) -> Result<Library> {
    if cfg!(target_env = "musl") {
        musl::link_dynamically(&mut cargo, musl::ANY_TARGET);
    }
    run_build(cargo, profile, host()?)
}

fn run_build(mut cargo: Command, profile: &str, target: String) -> Result<Library> {
    cargo.current_dir(workspace()).args(["--profile", profile]);
    remove_package_env(&mut cargo);
    let [shared, archive] = build_files(cargo, FILE_NAMES)?;
    Ok(Library { shared, archive, target })
}
