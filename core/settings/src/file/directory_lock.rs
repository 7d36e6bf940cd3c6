//! Keeps programs with this library from replacing a file between another one's comparison and its renaming.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

// `File::try_lock` needs a newer Rust than we ask for.
use rustix::fs::{FlockOperation, flock};

use common::time::Deadline;

/// How long a save without a timeout waits for the lock.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
/// A save gives up this long before its caller does, so that the error names the lock.
const TIME_TO_ANSWER: Duration = Duration::from_millis(50);
const RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// How long one save waits for the lock.
pub(super) struct LockWait {
    start: Instant,
    timeout: Duration,
    caller: Weak<()>,
}

impl LockWait {
    /// Until the timeout of the current call, and only while `caller` exists: the thread of a save outlives a call that
    /// was cancelled.
    pub(super) fn of(caller: &Arc<()>) -> Self {
        let left = Deadline::from_task_scope().remaining();
        let timeout = left.map_or(DEFAULT_TIMEOUT, |left| left.saturating_sub(TIME_TO_ANSWER).max(left / 2));
        Self { start: Instant::now(), timeout, caller: Arc::downgrade(caller) }
    }

    fn has_ended(&self) -> bool {
        self.start.elapsed() >= self.timeout || self.caller.strong_count() == 0
    }
}

/// Somebody else has held the lock during the whole wait.
#[derive(Debug)]
pub(super) struct StillLocked;

/// An advisory lock on a directory.
pub(super) struct DirectoryLock(File);

impl DirectoryLock {
    /// None if the directory cannot be locked at all, as on some network file systems.
    pub(super) fn acquire(directory: &Path, wait: &LockWait) -> Result<Option<Self>, StillLocked> {
        match File::open(directory).and_then(|directory| Self::wait_for(directory, wait)) {
            Ok(lock) => Ok(Some(lock)),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(StillLocked),
            Err(error) => {
                log!(DEBUG, %error, "saving without a lock on the directory");
                Ok(None)
            }
        }
    }

    fn wait_for(directory: File, wait: &LockWait) -> io::Result<Self> {
        while let Err(error) = flock(&directory, FlockOperation::NonBlockingLockExclusive) {
            if error.kind() != io::ErrorKind::WouldBlock {
                return Err(error.into());
            }
            std::thread::sleep(RETRY_INTERVAL);
            if wait.has_ended() {
                return Err(error.into());
            }
        }
        Ok(Self(directory))
    }
}

impl Drop for DirectoryLock {
    /// Closing would not release the lock if the process has forked meanwhile.
    fn drop(&mut self) {
        if let Err(error) = flock(&self.0, FlockOperation::Unlock) {
            log!(DEBUG, %error, "unlocking the directory failed");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_ends_with_its_timeout_or_its_caller_and_a_fork_does_not_keep_the_lock() {
        let (directory, caller) = (tempfile::tempdir().unwrap(), Arc::default());
        let acquire = |wait| DirectoryLock::acquire(directory.path(), &wait);
        let other = acquire(LockWait::of(&caller)).unwrap().unwrap();
        assert!(acquire(LockWait { timeout: Duration::ZERO, ..LockWait::of(&caller) }).is_err());
        assert!(acquire(LockWait { timeout: Duration::MAX, caller: Weak::new(), start: Instant::now() }).is_err());

        let _as_in_a_forked_child = other.0.try_clone().unwrap();
        drop(other);
        assert!(acquire(LockWait::of(&caller)).unwrap().is_some());
    }
}
