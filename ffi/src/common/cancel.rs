//! Timeouts and cancelling
//!
//! Every call that blocks has a timeout in milliseconds. For gocore_etcd_client_connect it is `dial_timeout_ms` in the
//! configuration. Calls that wait for other clients also take a cancel token. Any thread may cancel it: then every call
//! that it was passed to ends with GOCORE_ETCD_STATUS_CANCELLED and cleans up in the background.

use std::sync::Arc;

use gocore_etcd_core::bridge::{CancelToken, ForkGuarded};

use crate::common::args::{Handle, optional_handle, read_with_signals_blocked_or};
use crate::common::entry_point::ffi_call_without_status;
use crate::common::out;
use gocore_etcd_core::Result;

/// No timeout. (A timeout of 0 is the call's default.)
pub const GOCORE_ETCD_WAIT_FOREVER: i64 = -1;

/// Cancels the calls that it was passed to.
///
/// Ownership: freed with gocore_etcd_cancel_token_free, also while these calls still run. Threads: any.
pub struct gocore_etcd_cancel_token(ForkGuarded<Arc<CancelToken>>);

impl Handle for gocore_etcd_cancel_token {
    type Shared = CancelToken;
    fn shared(&self) -> &ForkGuarded<Arc<CancelToken>> {
        &self.0
    }
}

/// Creates a token that is not cancelled.
///
/// Ownership: the caller frees it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cancel_token_new() -> *mut gocore_etcd_cancel_token {
    let new = ffi_call_without_status("cancel_token.new", || {
        Ok(out::into_raw(gocore_etcd_cancel_token(ForkGuarded::new(Arc::new(CancelToken::new())))))
    });
    new.unwrap_or(std::ptr::null_mut())
}

/// Cancels every call that the token was or will be passed to. It cannot be reset. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cancel_token_cancel(token: *mut gocore_etcd_cancel_token) {
    let op = "cancel_token.cancel";
    let cancelled = ffi_call_without_status(op, || {
        if let Some(token) = optional_handle(op, token)? {
            token.cancel();
        }
        Ok(())
    });
    // In a forked child, the parent's token has nothing to cancel.
    drop(cancelled);
}

/// Whether the token was cancelled.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cancel_token_is_cancelled(token: *const gocore_etcd_cancel_token) -> bool {
    read_with_signals_blocked_or(token, false, |token| {
        token.0.get("cancel_token.is_cancelled").is_ok_and(|token| token.is_cancelled())
    })
}

/// Frees a token. The calls that it was passed to continue, and it can no longer cancel them. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cancel_token_free(token: *mut gocore_etcd_cancel_token) {
    out::free_with_signals_blocked(token);
}

/// The cancel token of a call. NULL means one that is never cancelled.
pub(crate) fn cancel_token(op: &'static str, token: *const gocore_etcd_cancel_token) -> Result<CancelToken> {
    Ok(optional_handle(op, token)?.map(|token| CancelToken::clone(&token)).unwrap_or_default())
}
