//! The pointer that C passes with a callback. It is freed exactly once.

use std::ffi::c_void;

use gocore_etcd_core::bridge::{ForkGeneration, allow_signals};

use crate::common::subscription::gocore_etcd_user_free;

/// Dropping it runs `user_free`, except in a forked child.
pub(crate) struct UserData {
    data: *mut c_void,
    free: gocore_etcd_user_free,
    /// Identifies the process that created it, to detect a fork.
    created_in: ForkGeneration,
}

// SAFETY: the C API's contract allows using `user_data` on the library's threads. The library only passes it on.
unsafe impl Send for UserData {}
// SAFETY: as above. A shared reference only returns the pointer.
unsafe impl Sync for UserData {}

impl UserData {
    pub(crate) fn new(data: *mut c_void, free: gocore_etcd_user_free) -> Self {
        Self { data, free, created_in: ForkGeneration::current() }
    }

    /// Whether there is neither data to pass on nor a function to free it.
    pub(crate) fn is_empty(&self) -> bool {
        self.data.is_null() && self.free.is_none()
    }

    /// The pointer that the callback receives.
    pub(crate) fn data(&self) -> *mut c_void {
        self.data
    }
}

impl Drop for UserData {
    fn drop(&mut self) {
        if let (Some(free), true) = (self.free, self.created_in.is_current()) {
            allow_signals(|| free(self.data));
        }
    }
}
