//! The Rust crate as one archive, which a program can unpack and name as its `path`.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::VERSION;
use crate::cargo::{cargo, output_of};
use crate::paths::target;

const CORE: &str = "gocore-etcd-core";

/// Packages the core into `out`. Cargo's own package would look for the core's parts in a registry, so this one has
/// them in subfolders.
pub(super) fn package(out: &Path) -> Result<()> {
    output_of(&mut cargo(&["package", "--locked", "--package", &format!("{CORE}*"), "--no-verify", "--allow-dirty"]))?;
    let staged = tempfile::tempdir()?;
    let name = format!("{CORE}-{VERSION}");
    let core = staged.path().join(&name);
    unpack(CORE, &core, &[("common", "common"), ("settings", "settings")])?;
    unpack(&format!("{CORE}-common"), &core.join("common"), &[])?;
    unpack(&format!("{CORE}-settings"), &core.join("settings"), &[("common", "../common")])?;
    super::pack(staged.path(), &name, &out.join(format!("{name}.crate")))
}

/// Unpacks what cargo has packaged, and gives each of these dependencies its path.
fn unpack(package: &str, dir: &Path, paths: &[(&str, &str)]) -> Result<()> {
    fs::create_dir_all(dir)?;
    let made = target().join(format!("package/{package}-{VERSION}.crate"));
    let mut tar = Command::new("tar");
    // The lock file names the registry too, and a dependency's is not read.
    tar.args(["--extract", "--strip-components=1", "--exclude=Cargo.lock", "--file"]).arg(made);
    output_of(tar.arg("--directory").arg(dir))?;
    let manifest = dir.join("Cargo.toml");
    let mut text = fs::read_to_string(&manifest).with_context(|| manifest.display().to_string())?;
    for (dependency, path) in paths {
        let table = format!("[dependencies.{dependency}]\n");
        ensure!(text.contains(&table), "{package} does not depend on {dependency}");
        text = text.replace(&table, &format!("{table}path = \"{path}\"\n"));
    }
    fs::write(&manifest, text).with_context(|| manifest.display().to_string())
}
