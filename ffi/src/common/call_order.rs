//! Tells ThreadSanitizer that what a thread does before it enters the library happens before what another does after a
//! later call, or in a later callback. For example, one has released a lock and the other has acquired it.

use gocore_etcd_core::bridge::{happens_after, happens_before};

/// Only its address is used.
static ORDER: u8 = 0;

/// Call this when control passes from the application to the library.
pub(crate) fn leave_application() {
    happens_before(&ORDER);
}

/// Call this when control passes from the library to the application.
pub(crate) fn enter_application() {
    happens_after(&ORDER);
}
