//! The newest CPython and a free-threaded one, for `cargo xtask test --all`. micromamba installs them below
//! `target/python/`.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use super::packages::FREE_THREADED_VERSION;
use super::{Python, python_work_dir};
use crate::build_cache::build_if_changed;
use crate::cargo::output_of;
use crate::paths::workspace;

/// The tools with native modules that exist for these interpreters too. The tests that need others skip themselves.
const OWN_TOOLS: [&str; 3] = ["pydantic", "pydantic-settings", "wcwidth"];

impl Python {
    /// The newest CPython that micromamba offered when this was first called.
    ///
    /// # Errors
    /// If it cannot be installed.
    pub fn newest() -> Result<Self> {
        Self::of_micromamba("newest", "python-gil")
    }

    /// The free-threaded CPython that a release has wheels for, from PATH or else from micromamba.
    ///
    /// # Errors
    /// If it cannot be installed.
    pub fn free_threaded() -> Result<Self> {
        let on_path = Self(format!("python{FREE_THREADED_VERSION}t").into());
        match on_path.run(["-c", "import venv"]) {
            Ok(()) => Ok(on_path),
            Err(_) => Self::of_micromamba("free-threaded", &format!("python-freethreading={FREE_THREADED_VERSION}")),
        }
    }

    fn of_micromamba(name: &str, package: &str) -> Result<Self> {
        let dir = python_work_dir()?.join(name);
        build_if_changed(&dir, &[""; 0], package, || {
            eprintln!("gocore_etcd: installing {package} with micromamba, once ...");
            // It refuses a directory that an interrupted installation has left.
            let _ = std::fs::remove_dir_all(&dir);
            let mut create = Command::new("micromamba");
            create.args(["create", "--quiet", "--yes", "--channel", "conda-forge", package, "--prefix"]).arg(&dir);
            output_of(&mut create).map(drop).context("micromamba")
        })?;
        Ok(Self(dir.join("bin/python")))
    }

    /// As [`Python::install`], and with some tools in a build for this interpreter.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn install_with_own_tools(&self, package: &Path, dir: &Path) -> Result<Self> {
        // With its own pip, because that of the tools may be too old to know this interpreter's wheels.
        self.run(["-m", "venv", "--clear", &dir.to_string_lossy()])?;
        let (python, versions) = (Self(dir.join("bin/python")), workspace().join("python/tools.txt"));
        let (package, versions) = (package.to_string_lossy(), versions.to_string_lossy());
        let pip = ["-m", "pip", "--quiet", "--disable-pip-version-check", "install", "--constraint", &versions];
        python.run(pip.into_iter().chain([&*package]).chain(OWN_TOOLS))?;
        Self::with_tools()?;
        python.add_tools()?;
        Ok(python)
    }
}
