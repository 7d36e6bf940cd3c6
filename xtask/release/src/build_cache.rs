//! A build cache: files below `target/` are built from sources of the workspace, and rebuilt only if one has changed.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::paths::{lock, workspace};

/// Calls `make` to create `output`, unless it was already built from the same `sources` and `settings`. Sources are
/// files and directories of the workspace.
///
/// # Errors
/// Those of `make`, or why a source cannot be read.
pub fn build_if_changed(
    output: &Path,
    sources: &[impl AsRef<Path>],
    settings: &str,
    make: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let with_suffix = |suffix: &str| PathBuf::from(format!("{}.{suffix}", output.display()));
    let stamp = with_suffix("stamp");
    fs::create_dir_all(output.parent().unwrap_or(output)).with_context(|| output.display().to_string())?;
    // Only one process builds it if several need it at the same time.
    let _lock = lock(&with_suffix("lock")).with_context(|| with_suffix("lock").display().to_string())?;
    let wanted = format!("{:016x}", fingerprint(sources, settings)?);
    if output.exists() && fs::read_to_string(&stamp).is_ok_and(|made_from| made_from == wanted) {
        return Ok(());
    }
    // The stamp is written last, so that an incomplete result is never used.
    let _ = fs::remove_file(&stamp);
    make()?;
    fs::write(&stamp, wanted).with_context(|| stamp.display().to_string())
}

fn fingerprint(sources: &[impl AsRef<Path>], settings: &str) -> Result<u64> {
    let mut hasher = DefaultHasher::new();
    settings.hash(&mut hasher);
    for source in sources {
        hash_path(&workspace().join(source), &mut hasher)?;
    }
    Ok(hasher.finish())
}

fn hash_path(path: &Path, hasher: &mut DefaultHasher) -> Result<()> {
    let path_text = || path.display().to_string();
    path.hash(hasher);
    if !path.is_dir() {
        fs::read(path).with_context(path_text)?.hash(hasher);
        return Ok(());
    }
    let entries: std::io::Result<Vec<_>> =
        fs::read_dir(path).with_context(path_text)?.map(|entry| Ok(entry?.path())).collect();
    let mut entries = entries.with_context(path_text)?;
    entries.sort_unstable();
    // Importing a Python module creates this directory.
    entries.iter().filter(|path| !path.ends_with("__pycache__")).try_for_each(|path| hash_path(path, hasher))
}

#[cfg(test)]
mod tests;
