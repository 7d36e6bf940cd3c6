//! Registration: callbacks
//!
//! Changing and ending a registration without blocking, and a callback for its state.

use std::ffi::c_void;

use crate::common::args::{handle, parse_timeout};
use crate::common::callback::completion::ffi_call_async;
use crate::common::callback::stream::ffi_subscribe;
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::registration_state::{gocore_etcd_registration_state_callback, on_state};
use crate::common::releasable;
use crate::common::subscription::{gocore_etcd_done_callback, gocore_etcd_subscription, gocore_etcd_user_free};
use crate::registry::registration::{gocore_etcd_descriptor_update, gocore_etcd_registration, read_update};

/// Runs `callback` with the current state of the registration, and then at every change. `*subscription` is the
/// subscription.
///
/// A slow callback may miss states, but not the newest one. After GOCORE_ETCD_REGISTRATION_DEREGISTERED it is not
/// called again. gocore_etcd_client_close deregisters, and no callback begins after that. `user_free` runs when the
/// subscription has ended.
///
/// Ownership: borrows `registration`, which it does not keep registered; the caller frees `*subscription` (which ends
/// it) and `*err`; `user_data` is freed by `user_free`. Threads: any; never waits. Errors: INVALID_ARGUMENT;
/// RESOURCE_EXHAUSTED if the system provides no thread. After an error the callback never runs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_registration_on_state(
    registration: *mut gocore_etcd_registration,
    callback: gocore_etcd_registration_state_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    subscription: *mut *mut gocore_etcd_subscription,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_subscribe(
        "registration.on_state",
        callback,
        (user_data, user_free),
        subscription,
        err,
        |op, callback, user, out| {
            let registration = handle(op, "registration", registration)?;
            on_state(op, &registration.client, registration.held.changes(), callback, user, out)
        },
    )
}

/// As gocore_etcd_registration_update, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// Ownership: if `registration` is freed meanwhile, it is deregistered after the change. Errors: after INVALID_ARGUMENT
/// nothing changes. After RESOURCE_EXHAUSTED the change is made nevertheless.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_registration_update_async(
    registration: *mut gocore_etcd_registration,
    update: *const gocore_etcd_descriptor_update,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("registration.update_async", callback, (user_data, user_free), err, |op| {
        let registration = handle(op, "registration", registration)?;
        let (update, timeout) = (read_update(op, update)?, parse_timeout(op, timeout_ms)?);
        let updated = registration.held.start_update(update)?;
        // If the handle is freed meanwhile, the instance is deregistered only after the change.
        let keep_registered = registration.clone();
        let work = async move {
            let updated = updated.await;
            drop(keep_registered);
            updated
        };
        Ok(releasable::async_write(op, &registration.client, registration.held.key(), timeout, work))
    })
}

/// As gocore_etcd_registration_pause, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// Ownership: if `registration` is freed meanwhile, it is deregistered. Errors: after INVALID_ARGUMENT nothing changes.
/// After RESOURCE_EXHAUSTED the instance is removed nevertheless.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_registration_pause_async(
    registration: *mut gocore_etcd_registration,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("registration.pause_async", callback, (user_data, user_free), err, |op| {
        let (registration, timeout) = (handle(op, "registration", registration)?, parse_timeout(op, timeout_ms)?);
        let work = registration.held.set_paused(true);
        Ok(releasable::async_write(op, &registration.client, registration.held.key(), timeout, work))
    })
}

/// As gocore_etcd_registration_resume, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// Ownership: if `registration` is freed meanwhile, it is deregistered. Errors: after INVALID_ARGUMENT nothing changes.
/// After RESOURCE_EXHAUSTED the instance is resumed nevertheless.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_registration_resume_async(
    registration: *mut gocore_etcd_registration,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("registration.resume_async", callback, (user_data, user_free), err, |op| {
        let (registration, timeout) = (handle(op, "registration", registration)?, parse_timeout(op, timeout_ms)?);
        let work = registration.held.set_paused(false);
        Ok(releasable::async_write(op, &registration.client, registration.held.key(), timeout, work))
    })
}

/// As gocore_etcd_registration_deregister, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// Ownership: `registration` must still be freed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_registration_deregister_async(
    registration: *mut gocore_etcd_registration,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("registration.deregister_async", callback, (user_data, user_free), err, |op| {
        let registration = handle(op, "registration", registration)?;
        let (to_deregister, timeout) = (registration.held.clone(), parse_timeout(op, timeout_ms)?);
        let work = async move { to_deregister.deregister().await };
        Ok(releasable::async_write(op, &registration.client, registration.held.key(), timeout, work))
    })
}
