//! Keeps built and downloaded binaries in `target/etcd/`. Each is made only once, even if several processes need it at
//! the same time.

use std::fs;
use std::path::{Path, PathBuf};

use super::lock;

/// Returns the binary `name` in `dir`. If it does not exist, `make` creates it by writing to the file that it is given.
pub(super) fn get_or_create(
    dir: &Path,
    name: &str,
    make: impl FnOnce(&Path) -> Result<(), String>,
) -> Result<PathBuf, String> {
    let path = dir.join(name);
    if path.is_file() {
        return Ok(path);
    }
    fs::create_dir_all(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let _lock = lock(&dir.join("lock")).map_err(|error| format!("{}/lock: {error}", dir.display()))?;
    if path.is_file() {
        return Ok(path);
    }
    // Write to another name and rename, so that an incomplete file is never used.
    let unfinished = dir.join(format!("{name}.unfinished"));
    make(&unfinished)?;
    fs::rename(&unfinished, &path).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(path)
}
