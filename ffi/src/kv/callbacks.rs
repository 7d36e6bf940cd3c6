//! Keys and values: callbacks
//!
//! The same requests without blocking, for programs with an event loop.

use std::ffi::c_void;

use crate::client::gocore_etcd_client;
use crate::common::args::handle;
use crate::common::callback::completion::ffi_call_async;
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::request::async_call;
use crate::common::subscription::gocore_etcd_user_free;
use crate::kv::entry::{gocore_etcd_kv_entry, gocore_etcd_kv_listing};
use crate::kv::range::gocore_etcd_range_options;
use crate::kv::txn::result::gocore_etcd_txn_result;
use crate::kv::txn::{self, gocore_etcd_txn};
use crate::kv::{self, Put, gocore_etcd_get_options, gocore_etcd_put_options};

/// Receives the result of gocore_etcd_kv_get_async. With GOCORE_ETCD_STATUS_OK `entry` is the entry, or NULL if the key
/// does not exist, and `err` is NULL. Otherwise `entry` is NULL. The callback owns both and must free them.
pub type gocore_etcd_kv_get_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        entry: *mut gocore_etcd_kv_entry,
        err: *mut gocore_etcd_error,
    ),
>;

/// Receives the result of gocore_etcd_kv_list_async. With GOCORE_ETCD_STATUS_OK `listing` contains the keys and `err`
/// is NULL. Otherwise `listing` is NULL. The callback owns both and must free them.
pub type gocore_etcd_kv_list_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_kv_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// Receives the result of gocore_etcd_kv_put_async, or of the put of a lock or leadership. With GOCORE_ETCD_STATUS_OK
/// `revision` is that of the write and `err` is NULL. Otherwise the callback owns `err` and must free it.
pub type gocore_etcd_kv_put_callback = Option<
    extern "C" fn(user_data: *mut c_void, status: gocore_etcd_status, revision: i64, err: *mut gocore_etcd_error),
>;

/// Receives the result of gocore_etcd_kv_delete_async. With GOCORE_ETCD_STATUS_OK `deleted` is the number of deleted
/// keys and `err` is NULL. Otherwise the callback owns `err` and must free it.
pub type gocore_etcd_kv_delete_callback = Option<
    extern "C" fn(user_data: *mut c_void, status: gocore_etcd_status, deleted: u64, err: *mut gocore_etcd_error),
>;

/// Receives the result of gocore_etcd_kv_txn_async. With GOCORE_ETCD_STATUS_OK `result` is the result of the
/// transaction and `err` is NULL. Otherwise `result` is NULL. The callback owns both and must free them.
pub type gocore_etcd_kv_txn_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        result: *mut gocore_etcd_txn_result,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_kv_get, with a callback that frees its entry and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_get_async(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    options: *const gocore_etcd_get_options,
    timeout_ms: i64,
    callback: gocore_etcd_kv_get_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.get_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = kv::get(op, &client, (key, key_len), options, timeout_ms)?;
        async_call(op, client, request)
    })
}

/// As gocore_etcd_kv_list, with a callback that frees its listing and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_list_async(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    options: *const gocore_etcd_range_options,
    timeout_ms: i64,
    callback: gocore_etcd_kv_list_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.list_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = kv::list(op, &client, (key, key_len), options, timeout_ms)?;
        async_call(op, client, request)
    })
}

/// As gocore_etcd_kv_put, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// After an error, gocore_etcd_error_maybe_applied says whether the key may have been written nevertheless. The writes
/// of one key keep the order of their calls: see ORDER OF WRITES.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_put_async(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    value: *const c_void,
    value_len: usize,
    options: *const gocore_etcd_put_options,
    timeout_ms: i64,
    callback: gocore_etcd_kv_put_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.put_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let put = Put::read(op, (key, key_len), (value, value_len), options, timeout_ms)?;
        let request = kv::put(op, &client, put);
        async_call(op, client, request.queued())
    })
}

/// As gocore_etcd_kv_delete, with a callback that frees its error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_delete_async(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    options: *const gocore_etcd_range_options,
    timeout_ms: i64,
    callback: gocore_etcd_kv_delete_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.delete_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = kv::delete(op, &client, (key, key_len), options, timeout_ms)?;
        async_call(op, client, request.queued())
    })
}

/// As gocore_etcd_kv_txn, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_txn_async(
    client: *mut gocore_etcd_client,
    txn: *const gocore_etcd_txn,
    timeout_ms: i64,
    callback: gocore_etcd_kv_txn_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.txn_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = txn::prepare_commit(op, &client, txn, timeout_ms)?;
        async_call(op, client, request.queued())
    })
}
