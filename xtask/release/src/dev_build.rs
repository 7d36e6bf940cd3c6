//! The files of the workspace's own build that the demo and the tests run: the C library and two programs.
//!
//! Their paths come from cargo's messages. Its internal folders differ between versions, and `cargo test` does not
//! update the library in `target/debug`.

use std::env;
use std::path::PathBuf;
use std::sync::LazyLock;

use anyhow::{Result, anyhow};

use crate::cargo::{build_files, cargo};
use crate::library::FILE_NAMES;

/// The environment variables in which xtask passes the paths on, in the order of the fields of [`DevBuild`].
const VARIABLES: [&str; 4] =
    ["GOCORE_ETCD_BUILT_LIBRARY", "GOCORE_ETCD_BUILT_ARCHIVE", "GOCORE_ETCD_BUILT_AGENT", "GOCORE_ETCD_BUILT_CLI"];

/// The paths of files that are up to date with the sources.
#[derive(Clone, Debug)]
pub struct DevBuild {
    /// `libgocore_etcd.so`.
    pub library: PathBuf,
    /// `libgocore_etcd.a`.
    pub archive: PathBuf,
    /// The Rust agent of the test harness.
    pub agent: PathBuf,
    /// `gocore-etcd`.
    pub cli: PathBuf,
}

impl DevBuild {
    /// The files that xtask has passed to this program. Otherwise cargo is asked for them, once.
    ///
    /// # Errors
    /// Why the build failed.
    pub fn get() -> Result<&'static Self> {
        static BUILD: LazyLock<Result<DevBuild>> =
            LazyLock::new(|| DevBuild::from_variables().map_or_else(DevBuild::from_cargo, Ok));
        BUILD.as_ref().map_err(|why| anyhow!("{why:#}"))
    }

    /// Lets cargo build what is not up to date. No `--package` is given, so the core is not compiled again.
    ///
    /// # Errors
    /// Why the build failed.
    pub fn from_cargo() -> Result<Self> {
        let mut build = cargo(&["build", "--locked", "--lib", "--bin", "agent", "--bin", "gocore-etcd"]);
        if !cfg!(debug_assertions) {
            // `cargo test --release` tests the optimized library.
            build.arg("--release");
        }
        let [library, archive] = FILE_NAMES;
        let [library, archive, agent, cli] = build_files(build, [library, archive, "agent", "gocore-etcd"])?;
        Ok(Self { library, archive, agent, cli })
    }

    fn from_variables() -> Option<Self> {
        let [library, archive, agent, cli] = VARIABLES.map(|name| env::var_os(name).map(PathBuf::from));
        Some(Self { library: library?, archive: archive?, agent: agent?, cli: cli? })
    }

    /// The environment in which [`DevBuild::get`] returns these files.
    pub fn variables(&self) -> impl Iterator<Item = (&'static str, &PathBuf)> {
        VARIABLES.into_iter().zip([&self.library, &self.archive, &self.agent, &self.cli])
    }
}
