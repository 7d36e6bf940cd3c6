//! Builds everything that a release consists of; `cargo xtask dist` is the command.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::cargo::output_of;
use crate::install::{install, install_program};
use crate::library::{self, Library};
use crate::paths::workspace;
use crate::platform::Platform;
use crate::{program, python};

mod deb_and_rpm;
mod rust_crate;

/// The version of everything in the release.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Cargo's profile for the packages of a release, and for the benchmarks.
pub const PROFILE: &str = "dist";

/// The name of the checksum file.
pub const CHECKSUMS_FILE: &str = "SHA256SUMS";

/// Builds the packages for these platforms with one of cargo's profiles, and the sources. Puts them into the directory
/// `out`, and returns the files. Files of the same names are replaced; everything else in `out` stays as it is.
///
/// # Errors
/// What failed, with its output.
pub fn make(platforms: &[Platform], profile: &str, out: &Path) -> Result<Vec<PathBuf>> {
    build_into_directory(out, |staged| {
        for &platform in platforms {
            let step = |what: &str| eprintln!("gocore_etcd: building {what} for {} ...", platform.name());
            step("the C library");
            let library = library::build_for(platform, profile)?;
            step("the command line program");
            let program = program::build_for(platform, profile)?;
            archive(&library, &program, platform, staged)?;
            if !platform.is_musl() {
                step(".deb and .rpm");
                deb_and_rpm::packages(&library, &program, platform, staged)?;
            }
            step("the wheels");
            python::portable_wheels(platform, profile, staged)?;
            program::wheel(&program, platform, staged)?;
        }
        eprintln!("gocore_etcd: packing the wheel etcd3, the sdist and the crate ...");
        python::etcd3_wheel(staged)?;
        python::sdist(staged)?;
        rust_crate::package(staged)
    })
}

/// Lets `build` fill an empty directory, and moves its files to `out` with their checksums. So the checksums list no
/// file of an earlier build, and a build that fails changes nothing.
fn build_into_directory(out: &Path, build: impl FnOnce(&Path) -> Result<()>) -> Result<Vec<PathBuf>> {
    let out_path = || out.display().to_string();
    let earlier = fs::read(out.join(CHECKSUMS_FILE)).unwrap_or_default();
    if !String::from_utf8_lossy(&earlier).lines().all(|line| line.contains("gocore")) {
        bail!("{} has the checksums of other files: choose another directory", out.join(CHECKSUMS_FILE).display());
    }
    fs::create_dir_all(out).with_context(out_path)?;
    // The path must be absolute, because the tools run in other directories.
    let staged = tempfile::tempdir_in(std::path::absolute(out).with_context(out_path)?).with_context(out_path)?;
    build(staged.path())?;
    let moved = |name: OsString| fs::rename(staged.path().join(&name), out.join(&name)).map(|()| out.join(name));
    write_sums(staged.path())?.into_iter().map(moved).collect::<Result<_, _>>().with_context(out_path)
}

/// The name of the C library's archive without its suffix. The archive contains one directory of this name.
pub fn name(platform: Platform) -> String {
    format!("gocore_etcd-{VERSION}-linux-{}", platform.name())
}

/// The C library and the command line program in a relocatable directory, which CMake's FetchContent can use.
fn archive(library: &Library, program: &Path, platform: Platform, out: &Path) -> Result<()> {
    let staged = tempfile::tempdir_in(out).with_context(|| out.display().to_string())?;
    let name = name(platform);
    let tree = staged.path().join(&name);
    install(library, &tree, "lib")?;
    install_program(program, platform, &tree)?;
    let project = workspace().join("ffi/install/CMakeLists.txt");
    fs::copy(&project, tree.join("CMakeLists.txt")).with_context(|| project.display().to_string())?;
    pack(staged.path(), &name, &out.join(format!("{name}.tar.gz")))
}

/// Packs the folder `name` of `parent` into `file`.
fn pack(parent: &Path, name: &str, file: &Path) -> Result<()> {
    let mut tar = Command::new("tar");
    tar.args(["--create", "--owner=root:0", "--group=root:0", "--sort=name", "--use-compress-program=gzip -n"]);
    tar.arg("--file").arg(file).arg("--directory").arg(parent).arg(name);
    output_of(&mut tar).map(drop)
}

/// Writes the checksums of all files, and returns their names.
fn write_sums(out: &Path) -> Result<Vec<OsString>> {
    let out_path = || out.display().to_string();
    let entries: std::io::Result<Vec<_>> =
        fs::read_dir(out).with_context(out_path)?.map(|entry| Ok(entry?.file_name())).collect();
    let mut names = entries.with_context(out_path)?;
    names.sort_unstable();
    let sums = output_of(Command::new("sha256sum").current_dir(out).args(&names))?;
    fs::write(out.join(CHECKSUMS_FILE), sums).with_context(out_path)?;
    names.push(CHECKSUMS_FILE.into());
    Ok(names)
}

#[cfg(test)]
mod tests;
