//! Guards
//!
//! A guard is the condition that a lock or leadership is still held. After a loss, the `then_ops` of a transaction with
//! a guard never run. What happens instead depends on the rest of the transaction:
//!
//! - With other conditions and `else_ops` that write, nothing runs, and the call fails with LOST. Each guard of such a
//!   transaction lowers the limit of 128 operations by one.
//! - With other conditions and no write in `else_ops`, these run, as if another condition did not hold.
//! - Without other conditions, `else_ops` are your answer to a loss, and run. If there are none, the call fails with
//!   LOST.
//!
//! The guards of a nested transaction protect only that one, and never cause LOST. If nothing of it runs, it has not
//! succeeded and has no results.

use std::ffi::{CString, c_char};
use std::ptr;

use gocore_etcd_core::Guard;

use crate::common::args::{Handle, read_handle_or};
use crate::common::lock_like::{gocore_etcd_leadership, gocore_etcd_lock};

/// The key for a condition with GOCORE_ETCD_TARGET_GUARD, which holds for as long as this lock is held. Its `number`
/// is gocore_etcd_lock_token.
///
/// Ownership: the caller frees the result with gocore_etcd_string_free; NULL if `lock` is NULL. Threads: any; never
/// waits. Errors: none. Since 0.3.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_lock_guard_key(lock: *const gocore_etcd_lock) -> *mut c_char {
    read_handle_or(lock, ptr::null_mut(), |lock| guard_key(lock.shared().get_ignoring_fork().held.guard()))
}

/// The key for a condition with GOCORE_ETCD_TARGET_GUARD, which holds for as long as this leadership is held. Its
/// `number` is gocore_etcd_leadership_token.
///
/// Ownership: the caller frees the result with gocore_etcd_string_free; NULL if `leadership` is NULL. Threads: any;
/// never waits. Errors: none. Since 0.3.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leadership_guard_key(leadership: *const gocore_etcd_leadership) -> *mut c_char {
    read_handle_or(leadership, ptr::null_mut(), |leadership| {
        guard_key(leadership.shared().get_ignoring_fork().held.guard())
    })
}

fn guard_key(guard: Guard) -> *mut c_char {
    // Cannot fail: the core refuses names with NUL.
    CString::new(guard).unwrap_or_default().into_raw()
}
