//! Builds the Python package: wheels and the sdist. Each contains the licences of everything that is linked in.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::{Python, python_work_dir};
use crate::cargo::{cargo, output_of, remove_package_env};
use crate::licences;
use crate::paths::{self, lock};
use crate::platform::{Platform, host};
use crate::zig::Zig;

/// The version of free-threaded CPython that has wheels. Such an interpreter cannot load the wheel for all versions.
pub(super) const FREE_THREADED_VERSION: &str = "3.14";

/// Builds a wheel for this machine into `out`, with one of cargo's profiles, and returns its path.
///
/// # Errors
/// The output of maturin.
pub fn wheel(profile: &str, out: &Path) -> Result<PathBuf> {
    // The wheel works with all versions (abi3). Using the same interpreter every time avoids rebuilding pyo3.
    wheel_for(&Python::with_maturin()?, profile, out)
}

/// As [`wheel`], for this interpreter, which may be free-threaded.
///
/// # Errors
/// The output of maturin.
pub fn wheel_for(python: &Python, profile: &str, out: &Path) -> Result<PathBuf> {
    let interpreter = python.0.to_string_lossy().into_owned();
    run_maturin("whl", out, &["build", "--locked", "--profile", profile, "--interpreter", &interpreter], None)
}

/// Builds the wheels for this platform into `out`, and returns their paths. They work on every Linux distribution with
/// glibc 2.28 or newer or, for a musl platform, with musl 1.2 or newer. With glibc, one is for free-threaded Python.
///
/// # Errors
/// The output of maturin, or why the platform's standard library or zig is missing.
pub fn portable_wheels(platform: Platform, profile: &str, out: &Path) -> Result<Vec<PathBuf>> {
    let (target, zig) = (platform.installed_target()?, Zig::get()?);
    let portable = ["--zig", "--compatibility", platform.wheel_tag(), "--target", &target];
    let build = [&["build", "--locked", "--strip", "--profile", profile], &portable[..]].concat();
    let run = |args: &[&str]| {
        run_maturin(&format!("{}.whl", platform.architecture()), out, &[&build, args].concat(), Some((&zig, platform)))
    };
    let mut wheels = vec![run(&[])?];
    if !platform.is_musl() {
        // maturin knows the settings of this interpreter, so it need not be installed.
        wheels.push(run(&["--interpreter", &format!("python{FREE_THREADED_VERSION}t")])?);
    }
    Ok(wheels)
}

/// Builds the sdist into `out` and returns its path.
///
/// # Errors
/// The output of maturin.
pub fn sdist(out: &Path) -> Result<PathBuf> {
    run_maturin("tar.gz", out, &["sdist"], None)
}

/// The directory for release wheels.
///
/// # Errors
/// If it cannot be created.
pub fn create_wheels_dir() -> Result<PathBuf> {
    let dir = paths::target().join("wheels");
    fs::create_dir_all(&dir).with_context(|| dir.display().to_string())?;
    Ok(dir)
}

/// Runs maturin, and returns the file with this suffix that it has written.
fn run_maturin(suffix: &str, out: &Path, args: &[&str], zig: Option<(&Zig, Platform)>) -> Result<PathBuf> {
    // maturin's output is shown only if it fails.
    eprintln!("gocore_etcd: running maturin {} ...", args[0]);
    let source = paths::workspace().join("python");
    // Only one build may run at a time: the licences and the module are written to the same place for every platform.
    let _lock = lock(&python_work_dir()?.join("maturin.lock"))?;
    write_licences(&source, &zig.map_or_else(host, |(_, platform)| Ok(platform.triple()))?)?;
    let mut maturin = Python::with_maturin()?.command();
    maturin.current_dir(source).args(["-m", "maturin"]).args(args).arg("--out").arg(out);
    // `cargo-for-tests` reuses the crates that were compiled for the tests. Not on macOS, where the module needs
    // maturin's arguments for the linker.
    if cfg!(target_os = "linux") && zig.is_none() && args.contains(&"dev") {
        maturin.env("GOCORE_ETCD_CARGO", cargo(&[]).get_program());
        maturin.env("CARGO", paths::workspace().join("tools/cargo-for-tests"));
    }
    if let Some((zig, platform)) = zig {
        zig.build_for(platform, &mut maturin)?;
    }
    output_of(remove_package_env(&mut maturin))?;
    newest(out, suffix).with_context(|| format!("maturin wrote no {suffix} in {}", out.display()))
}

/// The file with this suffix that was written last. The directory may have packages of other versions, and wheels that
/// pip has built for this machine alone.
fn newest(dir: &Path, suffix: &str) -> Option<PathBuf> {
    let files = fs::read_dir(dir).ok()?.flatten().filter(|entry| entry.file_name().to_string_lossy().ends_with(suffix));
    files.max_by_key(|entry| entry.metadata().and_then(|found| found.modified()).ok()).map(|entry| entry.path())
}

/// Writes the licences of the linked libraries to where maturin looks for licences. Git ignores the file.
fn write_licences(source: &Path, target: &str) -> Result<()> {
    let text = licences::third_party("gocore-etcd-python", target)?;
    let write = || {
        // Other processes may be building too. They must not read half a file.
        let mut file = tempfile::NamedTempFile::new_in(source)?;
        file.write_all(text.as_bytes())?;
        file.persist(source.join(licences::THIRD_PARTY_FILE_NAME)).map_err(|error| error.error).map(drop)
    };
    write().with_context(|| source.display().to_string())
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn the_wheel_that_was_written_last_is_the_result() {
        let dir = tempfile::tempdir().expect("a directory");
        for (age, name) in
            [(2, "a-linux_x86_64.whl"), (1, "a-manylinux_x86_64.whl"), (3, "b-linux_x86_64.whl"), (0, "a.tar.gz")]
        {
            let file = File::create(dir.path().join(name)).expect("a file");
            file.set_modified(SystemTime::now() - Duration::from_secs(age)).expect("its time");
        }
        assert_eq!(newest(dir.path(), "x86_64.whl"), Some(dir.path().join("a-manylinux_x86_64.whl")));
        assert_eq!(newest(dir.path(), "aarch64.whl"), None);
    }
}
