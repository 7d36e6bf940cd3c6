//! Detects forked children. A child has a copy of the parent's memory but none of its threads, so any lock may stay
//! locked forever.
//!
//! Therefore every entry point compares two numbers before it takes a lock: the generation in which the handle was
//! created and the current one, which `pthread_atfork` increments in the child. Handles of the parent are unusable in
//! the child: calls return WrongContext, and dropping a handle leaks it, because its resources belong to the parent.
//! New handles work.

pub(super) mod per_process;

use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, Ordering};

use once_cell::sync::OnceCell;

use crate::base::error::{Error, ErrorKind, Result};

static GENERATION: AtomicU64 = AtomicU64::new(1);

/// Identifies the process in which a value was created, by the number of forks before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForkGeneration(u64);

impl ForkGeneration {
    /// The generation of this process. The first call installs the fork handler, so call this before creating anything
    /// that a forked child must not use.
    pub fn current() -> Self {
        static HANDLER_INSTALLED: OnceCell<()> = OnceCell::new();
        // This cannot deadlock in a child: there, the handler is either installed or its installation never started,
        // unless the process was forked at the same instant at which a library was loaded. Once the handler is
        // installed, this takes no lock.
        let installed = HANDLER_INSTALLED.get_or_try_init(|| {
            // SAFETY: `in_child` is a function that lives as long as the library, which is never unloaded, and does
            // nothing but an atomic addition, which is allowed in a forked child.
            match unsafe { libc::pthread_atfork(None, None, Some(in_child)) } {
                0 => Ok(()),
                error => Err(std::io::Error::from_raw_os_error(error)),
            }
        });
        if let Err(error) = installed {
            tracing::warn!(%error, "forks are not noticed yet; the next call tries again");
        }
        Self(GENERATION.load(Ordering::Acquire))
    }

    /// Whether this is still the process in which the value was taken.
    pub fn is_current(self) -> bool {
        self.0 == GENERATION.load(Ordering::Acquire)
    }

    /// # Errors
    /// WrongContext in a forked child.
    pub fn check(self, op: &'static str) -> Result<()> {
        if self.is_current() {
            return Ok(());
        }
        let forked = Error::new(ErrorKind::WrongContext, op);
        Err(forked.with_detail("made before a fork: handles of the parent cannot be used in the child, make new ones"))
    }
}

/// The fork handler, which runs in the child process.
unsafe extern "C" fn in_child() {
    GENERATION.fetch_add(1, Ordering::AcqRel);
}

/// A value that belongs to the process in which it was created. Dropping it in a forked child leaks it.
#[derive(Debug)]
pub struct ForkGuarded<T> {
    value: ManuallyDrop<T>,
    generation: ForkGeneration,
}

impl<T> ForkGuarded<T> {
    /// Binds the value to this process.
    pub fn new(value: T) -> Self {
        Self { value: ManuallyDrop::new(value), generation: ForkGeneration::current() }
    }

    /// # Errors
    /// WrongContext in a forked child.
    pub fn get(&self, op: &'static str) -> Result<&T> {
        self.generation.check(op).map(|()| self.value.deref())
    }

    /// Returns the value without checking for a fork. For plain data that none of our threads use (a key, a fencing
    /// token).
    pub fn get_ignoring_fork(&self) -> &T {
        &self.value
    }
}

impl<T> Drop for ForkGuarded<T> {
    fn drop(&mut self) {
        if self.generation.is_current() {
            // SAFETY: dropped once, here, and not used afterwards.
            unsafe { ManuallyDrop::drop(&mut self.value) };
        }
    }
}
