//! The public names of each language's API, read from its sources.

mod cplusplus;
mod python;
mod rust;

pub(crate) use cplusplus::functions as cplusplus;
pub(crate) use python::{Variant, names as python};
pub(crate) use rust::functions as rust;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) fn workspace_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The files below a folder that have this extension, in order.
pub(crate) fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let mut found = Vec::new();
    for path in entries.map(|entry| entry.expect("a file").path()) {
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|one| one == extension) {
            found.push(path);
        }
    }
    found.sort_unstable();
    found
}

/// The functions that the C library exports. Another test compares them with the header.
pub(crate) fn c() -> BTreeSet<String> {
    read(&workspace_path("ffi/abi/symbols.txt")).lines().map(str::to_owned).collect()
}
