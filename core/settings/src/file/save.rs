//! Replaces a file atomically: writes a temporary file in the same directory and renames it.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::directory_lock::DirectoryLock;
use super::links::link_target;
use super::permissions::copy_permissions;

/// The new content of a file, in a temporary file in the same directory. Dropping this removes the temporary file.
pub(super) struct NewFile {
    temporary: NamedTempFile,
    target: PathBuf,
}

impl NewFile {
    pub(super) fn write(file: &Path, content: &[u8]) -> io::Result<Self> {
        let target = link_target(file)?;
        let directory = directory(&target);
        DirBuilder::new().recursive(true).mode(0o750).create(directory)?;
        // The temporary file is hidden and has another extension, so that programs which read all files of a directory
        // skip it.
        let mut prefix = OsString::from(".");
        prefix.push(target.file_name().unwrap_or_default());
        let mut temporary = tempfile::Builder::new().prefix(&prefix).suffix(".tmp").tempfile_in(directory)?;
        temporary.write_all(content)?;
        match fs::metadata(&target) {
            Ok(before) => copy_permissions(temporary.as_file(), &target, &before)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        temporary.as_file().sync_all()?;
        Ok(Self { temporary, target })
    }

    pub(super) fn directory(&self) -> &Path {
        directory(&self.target)
    }

    /// Replaces the file atomically. Readers find either the old or the new content, even after a crash. The lock
    /// is released before the wait for the disk.
    pub(super) fn replace(self, lock: Option<DirectoryLock>) -> io::Result<()> {
        self.temporary.persist(&self.target)?;
        drop(lock);
        sync_directory(directory(&self.target));
        Ok(())
    }

    /// Puts the file in place. Fails with `AlreadyExists` if there is one.
    pub(super) fn create(self) -> io::Result<()> {
        self.temporary.persist_noclobber(&self.target)?;
        sync_directory(directory(&self.target));
        Ok(())
    }
}

fn directory(file: &Path) -> &Path {
    match file.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

/// Makes the renaming of a file durable. Some file systems do not support that, but the file is already in place.
fn sync_directory(directory: &Path) {
    if let Err(error) = File::open(directory).and_then(|directory| directory.sync_all()) {
        log!(DEBUG, %error, directory = %directory.display(), "the directory could not be synced");
    }
}
