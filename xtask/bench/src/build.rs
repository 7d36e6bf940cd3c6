//! Builds what the benchmark processes need: the C library and the Python package as a release has them, and other Python
//! packages for etcd, each in its own environment. The other packages come from PyPI; only the benchmark uses them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use gocore_etcd_release::python::{Python, wheel};
use gocore_etcd_release::{dist, library};
use gocore_etcd_tests::c::Library;

use gocore_etcd_release::paths::workspace;

/// Another Python package for etcd.
#[derive(Clone, Copy)]
pub(crate) struct Package {
    pub(crate) name: &'static str,
    pub(crate) version: &'static str,
    /// What it needs to work, but does not declare.
    undeclared: &'static [&'static str],
}

pub(crate) const AETCD: Package = Package { name: "aetcd", version: "1.0.0", undeclared: &[] };
pub(crate) const ETCD3: Package =
    Package { name: "etcd3", version: "0.12.0", undeclared: &["protobuf<4", "tenacity<7"] };
pub(crate) const ETCD3GW: Package = Package { name: "etcd3gw", version: "2.8.0", undeclared: &[] };
pub(crate) const ETCD_CLIENT_PY: Package = Package { name: "etcd-client-py", version: "0.5.1", undeclared: &[] };
pub(crate) const ETCD_SDK_PYTHON: Package =
    Package { name: "etcd-sdk-python", version: "0.0.7", undeclared: &["protobuf"] };
pub(crate) const ETCETRA: Package = Package { name: "etcetra", version: "0.1.19", undeclared: &[] };

impl Package {
    /// A Python environment with this package. It is created once and then reused.
    pub(crate) fn install(&self) -> Result<Python> {
        let Package { name, version, undeclared } = self;
        let package = format!("{name}=={version}");
        let requirements = [&[package.as_str()], *undeclared].concat();
        let venv = directory().join(name);
        let python = Python::at(&venv.join("bin/python"));
        let stamp = venv.join("installed");
        if !fs::read_to_string(&stamp).is_ok_and(|installed| installed == requirements.join(" ")) {
            eprintln!("installing {name} from PyPI, once ...");
            Python::of_machine().run(["-m", "venv", "--clear", &venv.to_string_lossy()])?;
            pip_install(&python, &requirements)?;
            fs::write(&stamp, requirements.join(" "))?;
        }
        Ok(python)
    }
}

pub(crate) fn pip_install(python: &Python, requirements: &[&str]) -> Result<()> {
    let pip = ["-m", "pip", "--quiet", "--disable-pip-version-check", "install"];
    python.run(pip.into_iter().chain(requirements.iter().copied()))
}

pub(crate) fn directory() -> PathBuf {
    gocore_etcd_release::paths::target().join("bench")
}

fn worker_source(name: &str) -> PathBuf {
    workspace().join("xtask/bench/clients").join(name)
}

pub(crate) fn cpp_source(name: &str) -> PathBuf {
    worker_source(&format!("cpp/{name}.cpp"))
}

/// The benchmark process in C with this name. It is linked with `shared`, or else with the optimised library.
pub(crate) fn c(name: &str, shared: Option<&Path>) -> Result<PathBuf> {
    compile(&worker_source(&format!("{name}.c")), name, shared)
}

/// The same as [`c`], for a process that uses our C++ classes.
pub(crate) fn cpp(name: &str, shared: Option<&Path>) -> Result<PathBuf> {
    compile(&cpp_source(name), name, shared)
}

fn compile(source: &Path, name: &str, shared: Option<&Path>) -> Result<PathBuf> {
    let shared = match shared {
        Some(path) => path.canonicalize().with_context(|| path.display().to_string())?,
        None => library::build(dist::PROFILE)?.shared,
    };
    let program = directory().join(name);
    // Each program has its own links, because programs for different builds of the library may run at the same time.
    let library = Library::linked(&shared, &directory().join("lib").join(name))?;
    library.compile(source, &program, &["-O2"])?;
    Ok(program)
}

/// A Python environment with the optimised package.
pub(crate) fn python() -> Result<Python> {
    let out = directory().join("wheel");
    // The directory must contain only the new wheel.
    let _ = fs::remove_dir_all(&out);
    Python::of_machine().install(&wheel(dist::PROFILE, &out)?, &directory().join("package"))
}

/// A benchmark process in Python.
pub(crate) fn python_worker(python: &Python, script: &str) -> Command {
    let mut command = python.command();
    command.arg(worker_source(script));
    command
}
