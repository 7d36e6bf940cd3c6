//! The workspace in which the simulation is built: a copy of the core with all mutations applied, and symbolic links to
//! everything else. A mutation is a deliberate bug that can be switched on at run time. Only files that differ are
//! written, so unchanged sources cause no rebuild.

#[path = "../../../tests/simulation/src/mutations/table.rs"]
#[allow(dead_code, unreachable_pub, reason = "the simulation exports this module and reads the other fields")]
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use table::Mutation;

const CORE: &str = "core";
/// The code that selects the active mutation.
const SWITCH: &str = "tests/simulation/src/mutations/switch.rs";

/// The content of files, by their relative paths.
type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Creates or updates the workspace `copy` from the one at `root`.
pub(super) fn prepare(root: &Path, copy: &Path) -> Result<()> {
    let mut core = read(&root.join(CORE))?;
    apply(&mut core, table::ALL)?;
    // The switch is in the lowest crate, and is `crate::simulation` in both that have mutations.
    core.insert("common/src/simulation.rs".into(), fs::read(root.join(SWITCH)).context(SWITCH)?);
    core.entry("common/src/lib.rs".into()).or_default().extend(b"/// Mutations.\npub mod simulation;\n");
    core.entry("src/base/simulation.rs".into()).or_default().extend(b"pub use common::simulation::*;\n");
    write(&copy.join(CORE), &core)?;
    for entry in fs::read_dir(root)? {
        let entry = entry?;
        let (name, original) = (entry.file_name(), entry.path());
        let link = copy.join(&name);
        let is_needed = name != CORE && !copy.starts_with(&original) && !name.as_encoded_bytes().starts_with(b".");
        if is_needed && fs::read_link(&link).ok().as_ref() != Some(&original) {
            // There is an old link only if the checkout has moved.
            let _ = fs::remove_file(&link);
            symlink(&original, &link).with_context(|| link.display().to_string())?;
        }
    }
    Ok(())
}

/// Applies the mutations to the files of the core. The error names all that do not apply.
fn apply(core: &mut Files, mutations: &[Mutation]) -> Result<()> {
    let failed = |mutation: &Mutation| {
        let error = apply_one(core, mutation).err()?;
        Some(format!("\n  {}: core/src/{}: {error}", mutation.name, mutation.file))
    };
    let failures: String = mutations.iter().filter_map(failed).collect();
    ensure!(failures.is_empty(), "update these mutations in tests/simulation/src/mutations/table.rs:{failures}");
    Ok(())
}

fn apply_one(core: &mut Files, Mutation { name, file, old, new, .. }: &Mutation) -> Result<()> {
    let path = file.strip_prefix("../").map_or_else(|| Path::new("src").join(file), PathBuf::from);
    let content = core.get_mut(&path).context("no such file")?;
    let source = str::from_utf8(content)?;
    let count = source.matches(old).count();
    ensure!(count == 1, "{old:?} occurs {count} times instead of once");
    let new = new.replace("MUTATED", &format!("crate::simulation::is_mutated({name:?})"));
    *content = source.replace(old, &new).into_bytes();
    Ok(())
}

/// All files below `directory`.
fn read(directory: &Path) -> Result<Files> {
    let (mut files, mut pending) = (Files::new(), vec![directory.to_owned()]);
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            for entry in fs::read_dir(&path)? {
                pending.push(entry?.path());
            }
        } else if path.is_file() {
            let content = fs::read(&path).with_context(|| path.display().to_string())?;
            files.insert(path.strip_prefix(directory)?.to_owned(), content);
        }
    }
    Ok(files)
}

/// Makes `files` the only files below `directory`.
fn write(directory: &Path, files: &Files) -> Result<()> {
    let existing = read(directory)?;
    for path in existing.keys().filter(|path| !files.contains_key(*path)) {
        fs::remove_file(directory.join(path))?;
    }
    for (path, content) in files.iter().filter(|(path, content)| existing.get(*path) != Some(content)) {
        let path = directory.join(path);
        fs::create_dir_all(path.parent().unwrap_or(directory))?;
        fs::write(&path, content).with_context(|| path.display().to_string())?;
    }
    Ok(())
}
