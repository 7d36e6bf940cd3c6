//! Global state of which each process has its own. A forked child starts without it and touches none of its parent's
//! locks.

use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::ForkGeneration;

/// A value that is created again in each process that uses it.
#[derive(Debug)]
pub struct PerProcess<T: 'static>(AtomicPtr<(ForkGeneration, T)>);

impl<T: Default + Sync> PerProcess<T> {
    /// Creates an instance without a value, to initialize a static.
    pub const fn new() -> Self {
        Self(AtomicPtr::new(ptr::null_mut()))
    }

    /// The value of this process; creates it if there is none.
    pub fn get(&self) -> &'static T {
        let generation = ForkGeneration::current();
        let found = self.0.load(Ordering::Acquire);
        if let Some(value) = value_if_created_in(found, generation) {
            return value;
        }
        let new = Box::into_raw(Box::new((generation, T::default())));
        match self.0.compare_exchange(found, new, Ordering::AcqRel, Ordering::Acquire) {
            // SAFETY: just created and published, and never freed from now on.
            Ok(_) => unsafe { &(*new).1 },
            Err(theirs) => {
                // SAFETY: `new` was never published; `theirs` was, by a thread of this process, and is never freed.
                unsafe {
                    drop(Box::from_raw(new));
                    &(*theirs).1
                }
            }
        }
    }

    /// The value of this process, if there is one.
    pub fn get_if_created(&self) -> Option<&'static T> {
        value_if_created_in(self.0.load(Ordering::Acquire), ForkGeneration::current())
    }
}

impl<T: Default + Sync> Default for PerProcess<T> {
    fn default() -> Self {
        Self::new()
    }
}

/// Returns the value behind the pointer if it was created in the process that `generation` identifies.
fn value_if_created_in<T>(value: *const (ForkGeneration, T), generation: ForkGeneration) -> Option<&'static T> {
    // SAFETY: null, or published by `get` and never freed. One value leaks for each fork whose child uses the
    // library.
    let (created_in, value) = unsafe { value.as_ref() }?;
    (*created_in == generation).then_some(value)
}
