//! Runs pytest on the installed wheel, with the default interpreter and with other Python versions.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use gocore_etcd_tests::python::{self, Python};
use gocore_etcd_tests::{needs, skip_or_fail_in_ci};

use crate::pytest;

/// `tests/data/allowed_skips.txt` allows the skips with these words.
const ELSEWHERE: &str = " on another Python";

#[test]
fn the_installed_wheel_passes_pytest() {
    needs!(Python);
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    let module_path =
        python.output(["-c", "import gocore_etcd; print(gocore_etcd.__file__)"]).expect("it can be imported");
    assert!(module_path.contains("site-packages"), "{module_path}");
    pytest(&python, "");
}

/// One wheel works with all interpreters. They differ in how they and asyncio shut down.
#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_same_wheel_works_with_the_other_interpreters_of_the_machine() {
    needs!(Python);
    let other_pythons = Python::other_versions();
    if other_pythons.is_empty() {
        return skip_or_fail_in_ci("the wheel on other Pythons", "this machine has one that it supports");
    }
    let dir = tempfile::tempdir().expect("a directory");
    let wheel = python::wheel("dev", dir.path()).unwrap_or_else(|why| panic!("{why:#}"));
    for other in other_pythons {
        let python = other.install_with_own_tools(&wheel, &dir.path().join("env"));
        pytest(&python.unwrap_or_else(|why| panic!("{why:#}")), ELSEWHERE);
    }
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_same_wheel_works_with_the_newest_interpreter() {
    pytest_with("the wheel on the newest Python", Python::newest, |_, out| python::wheel("dev", out));
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_package_works_without_the_gil() {
    pytest_with("free-threaded Python", Python::free_threaded, |python, out| python::wheel_for(python, "dev", out));
}

fn pytest_with<E: Display>(
    what: &str,
    install: fn() -> Result<Python, E>,
    build: fn(&Python, &Path) -> Result<PathBuf, E>,
) {
    needs!(Python);
    let python = match install() {
        Ok(python) => python,
        Err(why) => return skip_or_fail_in_ci(what, format!("{why:#}").lines().next().unwrap_or_default()),
    };
    let dir = tempfile::tempdir().expect("a directory");
    let wheel = build(&python, dir.path()).unwrap_or_else(|why| panic!("{why:#}"));
    pytest(
        &python.install_with_own_tools(&wheel, &dir.path().join("env")).unwrap_or_else(|why| panic!("{why:#}")),
        ELSEWHERE,
    );
}
