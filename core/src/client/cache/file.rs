//! Reads and replaces a cache file. Blocks on disk I/O.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use super::format::{CacheIdentity, MAX_BYTES, checksum, decode, encode};
use crate::base::time::{wall_clock, wall_clock_since};
use crate::protocol::kv_client::Snapshot;

/// How old a temporary file must be to count as left behind by a killed program.
const ABANDONED_AGE: Duration = Duration::from_secs(60 * 60);

/// How many characters of the key prefix are in the name of a file. They only make the name readable.
const MAX_PREFIX_CHARS: usize = 80;

const EXTENSION: &str = ".cache";

/// A file with the last known state of one range of keys.
#[derive(Debug)]
pub(super) struct CacheFile {
    directory: PathBuf,
    name: String,
    identity: CacheIdentity,
    /// Whether the temporary files of killed programs were removed.
    is_clean: AtomicBool,
}

impl CacheFile {
    pub(super) fn new(directory: &Path, identity: CacheIdentity) -> Self {
        let sanitize = |c: char| if c.is_ascii_alphanumeric() || "-.".contains(c) { c } else { '_' };
        let readable: String = identity.prefix.trim_matches('/').chars().take(MAX_PREFIX_CHARS).map(sanitize).collect();
        // A configuration manager has its own file, because it does not cache documents that it has refused.
        let managed = if identity.manager.is_some() { "\nmanaged" } else { "" };
        let hash = checksum(format!("{}\n{}{managed}", identity.cluster, identity.prefix).as_bytes());
        let manager = identity.manager.as_ref().filter(|name| !name.is_empty());
        let manager = manager.map_or(String::new(), |name| format!("-{:016x}", checksum(name.as_bytes())));
        Self {
            directory: directory.to_owned(),
            name: format!("{readable}-{hash:016x}{manager}{EXTENSION}"),
            identity,
            is_clean: AtomicBool::new(false),
        }
    }

    pub(super) fn path(&self) -> PathBuf {
        self.directory.join(&self.name)
    }

    /// Replaces the file. Readers, also after a crash, find the old or the new content. `age` is how long ago the
    /// state was known to be the newest.
    ///
    /// # Errors
    /// FileTooLarge if this state can never be written.
    pub(super) fn write(&self, snapshot: Snapshot, age: Duration) -> io::Result<()> {
        // Before the slow steps, which would make the content seem newer than that of the range's other file.
        let modified = ago(age);
        let content = encode(&self.identity, snapshot);
        if content.len() > MAX_BYTES {
            // The old content would be wrong forever.
            self.remove()?;
            let why = format!("{} bytes are more than the limit of {MAX_BYTES}", content.len());
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
        }
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        let prefix = format!(".{}", self.name);
        // Its mode is 0600.
        let mut temporary = tempfile::Builder::new().prefix(&prefix).suffix(".tmp").tempfile_in(&self.directory)?;
        temporary.write_all(&content)?;
        temporary.as_file().set_modified(modified)?;
        // Without this, the file could be empty after a power failure, when etcd is most likely to be unavailable.
        temporary.as_file().sync_data()?;
        temporary.persist(self.path())?;
        if !self.is_clean.swap(true, Ordering::Relaxed)
            && let Err(error) = self.remove_stale_temp_files()
        {
            tracing::debug!(%error, "old temporary files could not be removed");
        }
        Ok(())
    }

    /// Removes the file, if there is one.
    pub(super) fn remove(&self) -> io::Result<()> {
        remove(&self.path())
    }

    /// The file of the manager with this name, for the same keys.
    pub(super) fn of_manager(&self, name: &str) -> Self {
        Self::new(&self.directory, CacheIdentity { manager: Some(name.to_owned()), ..self.identity.clone() })
    }

    /// Removes the files of the same keys that are named after a manager, except those in `kept`.
    pub(super) fn remove_files_of_managers(&self, kept: &[PathBuf]) -> io::Result<()> {
        let prefix = format!("{}-", self.of_manager("").name.trim_end_matches(EXTENSION));
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().starts_with(&prefix) && !kept.contains(&entry.path()) {
                remove(&entry.path())?;
            }
        }
        Ok(())
    }

    /// Removes the temporary files of programs that were killed while they wrote this file.
    fn remove_stale_temp_files(&self) -> io::Result<()> {
        let prefix = format!(".{}", self.name);
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            let is_temporary = entry.file_name().to_string_lossy().starts_with(&prefix);
            if is_temporary && wall_clock_since(entry.metadata()?.modified()?) > ABANDONED_AGE {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }

    pub(super) fn is_missing(&self) -> bool {
        fs::metadata(self.path()).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
    }

    /// Notes that the content was still the newest `age` ago. Returns false if there is no file.
    pub(super) fn touch(&self, age: Duration) -> io::Result<bool> {
        // Opening a named pipe would block until it has a writer.
        if !self.path().is_file() {
            return Ok(false);
        }
        match File::open(self.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            file => file?.set_modified(ago(age)).map(|()| true),
        }
    }

    /// The content, and how long ago it was known to be the newest. None if there is no file.
    ///
    /// # Errors
    /// Why the file cannot be used.
    pub(super) fn read(&self) -> Result<Option<(Snapshot, Duration)>, String> {
        let content = || {
            // Opening a named pipe would block until it has a writer.
            let metadata = fs::metadata(self.path())?;
            if !metadata.is_file() {
                return Err(io::Error::other("it is not a file"));
            }
            let mut content = Vec::new();
            // The read is bounded. A file that is cut off here fails to decode.
            File::open(self.path())?.take(MAX_BYTES as u64 + 1).read_to_end(&mut content)?;
            Ok((content, wall_clock_since(metadata.modified()?)))
        };
        match content() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error.to_string()),
            Ok((content, age)) => Ok(Some((decode(&self.identity, &content)?, age))),
        }
    }
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn ago(age: Duration) -> SystemTime {
    wall_clock().checked_sub(age).unwrap_or(SystemTime::UNIX_EPOCH)
}

#[cfg(test)]
mod tests;
