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

/// The other packages, with the arguments for pip. etcd3 does not work with protobuf 4 or newer.
pub(crate) const OTHER_PYTHON_CLIENTS: [(&str, &[&str]); 4] = [
    ("etcetra", &["etcetra==0.1.19"]),
    ("etcd-client-py", &["etcd-client-py==0.5.1"]),
    ("etcd3", &["etcd3==0.12.0", "protobuf<4"]),
    ("aetcd", &["aetcd==1.0.0"]),
];

fn directory() -> PathBuf {
    gocore_etcd_release::paths::target().join("bench")
}

fn worker_source(name: &str) -> PathBuf {
    workspace().join("xtask/bench/clients").join(name)
}

/// The benchmark process in C with this name. It is linked with `shared`, or else with the optimised library.
pub(crate) fn c(name: &str, shared: Option<&Path>) -> Result<PathBuf> {
    let shared = match shared {
        Some(path) => path.canonicalize().with_context(|| path.display().to_string())?,
        None => library::build(dist::PROFILE)?.shared,
    };
    let program = directory().join(name);
    let library = Library::linked(&shared, &directory().join("lib"))?;
    library.compile(&worker_source(&format!("{name}.c")), &program, &["-O2"])?;
    Ok(program)
}

/// A Python environment with the optimised package.
pub(crate) fn python() -> Result<Python> {
    let out = directory().join("wheel");
    // The directory must contain only the new wheel.
    let _ = fs::remove_dir_all(&out);
    Python::of_machine().install(&wheel(dist::PROFILE, &out)?, &directory().join("package"))
}

/// A Python environment with one of the other packages for etcd ([`OTHER_PYTHON_CLIENTS`]). It is created once and then
/// reused.
pub(crate) fn other_client_venv(name: &str, requirements: &[&str]) -> Result<Python> {
    let venv = directory().join(name);
    let (python, stamp) = (Python::at(&venv.join("bin/python")), venv.join("installed"));
    if !stamp.exists() {
        eprintln!("installing {name} from PyPI, once ...");
        Python::of_machine().run(["-m", "venv", "--clear", &venv.to_string_lossy()])?;
        let pip = ["-m", "pip", "--quiet", "--disable-pip-version-check", "install"];
        python.run(pip.into_iter().chain(requirements.iter().copied()))?;
        fs::write(&stamp, "")?;
    }
    Ok(python)
}

/// A benchmark process in Python.
pub(crate) fn python_worker(python: &Python, script: &str) -> Command {
    let mut command = python.command();
    command.arg(worker_source(script));
    command
}
