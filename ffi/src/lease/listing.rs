//! List of leases
//!
//! The ids of all leases in etcd.

use std::ffi::c_void;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::Timeout;

use crate::client::gocore_etcd_client;
use crate::common::args::{handle, read_handle_or};
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out};
use crate::common::request::{Request, async_call};
use crate::common::subscription::gocore_etcd_user_free;
use crate::lease::by_id::lease_request;

/// The ids of leases.
///
/// Ownership: freed with gocore_etcd_lease_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_lease_listing(Vec<i64>);

/// Receives the result of gocore_etcd_leases_list_async. With another status than GOCORE_ETCD_STATUS_OK, `listing` is
/// NULL. The callback owns it and `err`, and must free them.
pub type gocore_etcd_leases_list_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_lease_listing,
        err: *mut gocore_etcd_error,
    ),
>;

fn list(op: &'static str, client: &ClientShared, timeout_ms: i64) -> Result<Request<gocore_etcd_lease_listing>> {
    lease_request(op, client, timeout_ms, |leases| async move { leases.list().await.map(gocore_etcd_lease_listing) })
}

/// Lists the ids of all leases of all clients, in ascending order. One member answers from its own state, so a lease
/// that was just granted at another member may be missing.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request, no proposal.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks. Errors: those of any request;
/// PERMISSION_DENIED if the user may not read the keys of the leases.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leases_list(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_lease_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "leases.list";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        let work = list(op, &client, timeout_ms)?;
        out.give(client.wait(op, Timeout::Never, work)?);
        Ok(OK)
    })
}

/// As gocore_etcd_leases_list, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leases_list_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_leases_list_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("leases.list_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = list(op, &client, timeout_ms)?;
        async_call(op, client, work)
    })
}

/// The number of leases.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_lease_listing_len(listing: *const gocore_etcd_lease_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The id at `index`, or 0 beyond the last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_lease_listing_id(listing: *const gocore_etcd_lease_listing, index: usize) -> i64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).copied().unwrap_or(0))
}

/// Frees `listing`. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_lease_listing_free(listing: *mut gocore_etcd_lease_listing) {
    out::free(listing);
}
