//! Files below `target/` that are made from sources of the workspace, and made again only when a source has changed.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use crate::paths::{lock, workspace};

/// Calls `make` to create `place`, unless it was already made from the same `sources` and `circumstances`. Sources are
/// files and directories of the workspace.
///
/// # Errors
/// Those of `make`, or why a source cannot be read.
pub fn made(
    place: &Path,
    sources: &[impl AsRef<Path>],
    circumstances: &str,
    make: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    let beside = |ending: &str| PathBuf::from(format!("{}.{ending}", place.display()));
    let stamp = beside("stamp");
    fs::create_dir_all(place.parent().unwrap_or(place)).map_err(|error| format!("{}: {error}", place.display()))?;
    // Only one process makes it if several need it at the same time.
    let _lock = lock(&beside("lock")).map_err(|error| format!("{}: {error}", beside("lock").display()))?;
    let wanted = format!("{:016x}", fingerprint(sources, circumstances)?);
    if place.exists() && fs::read_to_string(&stamp).is_ok_and(|made_from| made_from == wanted) {
        return Ok(());
    }
    // The stamp is written last, so that an incomplete result is never used.
    let _ = fs::remove_file(&stamp);
    make()?;
    fs::write(&stamp, wanted).map_err(|error| format!("{}: {error}", stamp.display()))
}

fn fingerprint(sources: &[impl AsRef<Path>], circumstances: &str) -> Result<u64, String> {
    let mut hasher = DefaultHasher::new();
    circumstances.hash(&mut hasher);
    for source in sources {
        add(&workspace().join(source), &mut hasher)?;
    }
    Ok(hasher.finish())
}

fn add(path: &Path, hasher: &mut DefaultHasher) -> Result<(), String> {
    let with_path = |error| format!("{}: {error}", path.display());
    path.hash(hasher);
    if !path.is_dir() {
        fs::read(path).map_err(with_path)?.hash(hasher);
        return Ok(());
    }
    let entries: Result<Vec<_>, _> = fs::read_dir(path).map_err(with_path)?.map(|entry| Ok(entry?.path())).collect();
    let mut entries = entries.map_err(with_path)?;
    entries.sort_unstable();
    // Importing a Python module creates this directory.
    entries.iter().filter(|path| !path.ends_with("__pycache__")).try_for_each(|path| add(path, hasher))
}

#[cfg(test)]
mod tests;
