//! Packages of Debian or Ubuntu, unpacked without installing them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::binary::target;
use crate::build_cache::build_if_changed;
use crate::cargo::output_of;

/// Downloads a package and unpacks this file or directory of it (`./usr/bin/name`) into `to`.
fn unpack(package: &str, path_in_package: &str, to: &Path) -> Result<()> {
    unpack_with(Path::new("apt-get"), package, path_in_package, to)
}

/// Like [`unpack`], with this `apt-get`.
pub(crate) fn unpack_with(apt_get: &Path, package: &str, path_in_package: &str, to: &Path) -> Result<()> {
    let to_name = || to.display().to_string();
    fs::create_dir_all(to).with_context(to_name)?;
    let downloaded = tempfile::tempdir_in(to).with_context(to_name)?;
    eprintln!("gocore_etcd: downloading the package {package}, once ...");
    output_of(Command::new(apt_get).current_dir(downloaded.path()).args(["-qq", "download", package]))?;
    let file = fs::read_dir(downloaded.path()).with_context(to_name)?.next();
    let file = file.with_context(|| format!("apt-get has downloaded no {package}"))?.with_context(to_name)?.path();
    let contents = downloaded.path().join("contents.tar");
    output_of(
        Command::new("sh").args(["-c", "dpkg-deb --fsys-tarfile \"$1\" > \"$2\"", "sh"]).arg(file).arg(&contents),
    )?;
    output_of(Command::new("tar").arg("xf").arg(contents).arg("-C").arg(to).arg(path_in_package)).map(drop)
}

/// The directory with this file or directory of a package. It is downloaded once.
///
/// # Errors
/// The output of the tool that failed.
pub fn unpack_package(package: &str, path_in_package: &str) -> Result<PathBuf> {
    let directory = target().join("debian").join(package);
    build_if_changed(&directory, &[""; 0], path_in_package, || unpack(package, path_in_package, &directory))?;
    Ok(directory)
}

/// The directory with a whole package, and with all packages that it needs and that are not installed. They are
/// downloaded once.
///
/// # Errors
/// The output of the tool that failed.
pub fn unpack_with_dependencies(package: &str) -> Result<PathBuf> {
    unpack_together(&[package])
}

/// As [`unpack_with_dependencies`], for several packages in one directory.
///
/// # Errors
/// The output of the tool that failed.
pub fn unpack_together(packages: &[&str]) -> Result<PathBuf> {
    let plan =
        output_of(Command::new("apt-get").args(["--simulate", "--no-install-recommends", "install"]).args(packages))?;
    let missing: Vec<_> = plan.lines().filter_map(|line| line.strip_prefix("Inst ")?.split(' ').next()).collect();
    let directory = target().join("debian").join(packages.join("_"));
    build_if_changed(&directory, &[""; 0], &missing.join(" "), || {
        fs::create_dir_all(&directory)?;
        missing.iter().try_for_each(|name| unpack(name, ".", &directory))
    })?;
    Ok(directory)
}
