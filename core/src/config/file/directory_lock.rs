//! Keeps programs with this library from replacing a file between another one's comparison and its renaming.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

// `File::try_lock` needs a newer Rust than we ask for.
use rustix::fs::{FlockOperation, flock};

/// Whoever holds the lock for longer is stopped, or uses it for something else, as `flock DIRECTORY COMMAND` does.
const MAX_WAIT: Duration = Duration::from_millis(250);
const RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// Takes the locks of one source.
#[derive(Debug, Default)]
pub(super) struct DirectoryLocker {
    has_failed: AtomicBool,
}

impl DirectoryLocker {
    /// None if the directory cannot be locked, or not in time. After that, it does not wait again until it has had the
    /// lock.
    pub(super) fn lock(&self, directory: &Path) -> Option<DirectoryLock> {
        let lock = DirectoryLock::acquire(directory, self.max_wait());
        self.has_failed.store(lock.is_err(), Ordering::Relaxed);
        lock.inspect_err(|error| tracing::debug!(%error, "saving without a lock on the directory")).ok()
    }

    fn max_wait(&self) -> Duration {
        if self.has_failed.load(Ordering::Relaxed) { Duration::ZERO } else { MAX_WAIT }
    }
}

/// An advisory lock on a directory.
pub(super) struct DirectoryLock(File);

impl DirectoryLock {
    fn acquire(directory: &Path, max_wait: Duration) -> io::Result<Self> {
        let (directory, start) = (File::open(directory)?, Instant::now());
        while let Err(error) = flock(&directory, FlockOperation::NonBlockingLockExclusive) {
            if error.kind() != io::ErrorKind::WouldBlock || start.elapsed() >= max_wait {
                return Err(error.into());
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
        Ok(Self(directory))
    }
}

impl Drop for DirectoryLock {
    /// Closing would not release the lock if the process has forked meanwhile.
    fn drop(&mut self) {
        if let Err(error) = flock(&self.0, FlockOperation::Unlock) {
            tracing::debug!(%error, "unlocking the directory failed");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_waits_in_vain_only_once_until_it_has_had_the_lock() {
        let (directory, locker) = (tempfile::tempdir().unwrap(), DirectoryLocker::default());
        let other = DirectoryLocker::default().lock(directory.path()).unwrap();
        assert!(locker.lock(directory.path()).is_none());
        assert_eq!(locker.max_wait(), Duration::ZERO);

        let _as_in_a_forked_child = other.0.try_clone().unwrap();
        drop(other);
        assert!(locker.lock(directory.path()).is_some());
        assert_eq!(locker.max_wait(), MAX_WAIT);
    }
}
