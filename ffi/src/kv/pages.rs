//! Pages
//!
//! A range of many keys is read in pages: gocore_etcd_kv_list with a `limit` reads the first one, and
//! gocore_etcd_kv_next_page each of the others, until there is none.

use std::ffi::c_void;
use std::future::ready;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::{Timeout, invalid, with_op_name};

use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, read_handle_or};
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::Out;
use crate::common::request::{Request, async_call};
use crate::common::subscription::gocore_etcd_user_free;
use crate::kv::callbacks::gocore_etcd_kv_list_callback;
use crate::kv::entry::gocore_etcd_kv_listing;
use crate::kv::list_range;

/// Prepares the request for the page after `page`. Its result is None after the last page.
fn next_page(
    op: &'static str,
    client: &ClientShared,
    page: *const gocore_etcd_kv_listing,
    timeout_ms: i64,
) -> Result<Request<Option<gocore_etcd_kv_listing>>> {
    let next = read_handle_or(page, Err(invalid(op, "page", "must not be NULL")), gocore_etcd_kv_listing::next_page);
    let timeout = parse_timeout(op, timeout_ms)?;
    Ok(match next.map_err(|error| with_op_name(error, op))? {
        None => Box::pin(ready(Ok(None))),
        Some(range) => {
            let request = list_range(op, client, range, timeout);
            Box::pin(async move { request.await.map(Some) })
        }
    })
}

/// Reads the page after `page`, which gocore_etcd_kv_list or this function has read. `*next` is the next page, or NULL
/// if `page` was the last one. In both cases it returns GOCORE_ETCD_STATUS_OK.
///
/// All pages show the store at the revision of the first one. `timeout_ms`: 0 is the client's request timeout.
///
/// Ownership: borrows `page`; the caller frees `*next` and `*err`. Threads: any; blocks. Errors: those of any request;
/// COMPACTED if the revision of the first page was compacted meanwhile; INVALID_ARGUMENT also if `page` is not sorted
/// by key, because etcd can only continue after a key.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_next_page(
    client: *mut gocore_etcd_client,
    page: *const gocore_etcd_kv_listing,
    timeout_ms: i64,
    next: *mut *mut gocore_etcd_kv_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "kv.next_page";
    ffi_call(op, err, || {
        let out = Out::new(op, "next", next)?;
        let client = handle(op, "client", client)?;
        let request = next_page(op, &client, page, timeout_ms)?;
        if let Some(found) = client.wait(op, Timeout::Never, request)? {
            out.give(found);
        }
        Ok(OK)
    })
}

/// As gocore_etcd_kv_next_page, with a callback that frees its listing and error. See CALLS WITH A CALLBACK.
///
/// After the last page, the callback receives NULL and GOCORE_ETCD_STATUS_OK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_next_page_async(
    client: *mut gocore_etcd_client,
    page: *const gocore_etcd_kv_listing,
    timeout_ms: i64,
    callback: gocore_etcd_kv_list_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.next_page_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = next_page(op, &client, page, timeout_ms)?;
        async_call(op, client, request)
    })
}
