//! Guards
//!
//! A guard is the condition that a lock or leadership is still held. The `then_ops` of a transaction with a guard run
//! only while it is, unless a restore of etcd has brought back a former owner.
//!
//! After a loss, the call fails with LOST. But if guards are the only conditions and there are `else_ops`, a loss runs
//! these, writes included. The guards of a nested transaction protect only that one.
//!
//! While the owner holds it, a guarded write of its client whose call has ended never takes effect after a later one.
//! See "Transactions" in docs/keys.md.

use std::ffi::{CString, c_char};
use std::ptr;

use gocore_etcd_core::Guard;

use crate::common::args::{Handle, read_handle_or};
use crate::common::lock_like::{gocore_etcd_leadership, gocore_etcd_lock};

/// The key for a condition with GOCORE_ETCD_TARGET_GUARD, which holds for as long as this lock is held. Its `number`
/// is gocore_etcd_lock_token.
///
/// Ownership: the caller frees the result with gocore_etcd_string_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_lock_guard_key(lock: *const gocore_etcd_lock) -> *mut c_char {
    read_handle_or(lock, ptr::null_mut(), |lock| guard_key(lock.shared().get_ignoring_fork().held.guard()))
}

/// The key for a condition with GOCORE_ETCD_TARGET_GUARD, which holds for as long as this leadership is held. Its
/// `number` is gocore_etcd_leadership_token.
///
/// Ownership: the caller frees the result with gocore_etcd_string_free.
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
