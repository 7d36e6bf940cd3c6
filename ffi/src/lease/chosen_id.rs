//! Leases with a chosen id
//!
//! Such a grant is a write like a put. If its response is lost, it is not sent again, and the lease is not revoked,
//! because a lease with this id may be that of another program.

use std::ffi::c_void;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::Timeout;

use crate::client::gocore_etcd_client;
use crate::common::args::handle;
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::request::{Request, async_call};
use crate::common::subscription::{gocore_etcd_done_callback, gocore_etcd_user_free};
use crate::lease::by_id::{checked_id, checked_ttl, lease_request};

fn grant(op: &'static str, client: &ClientShared, id: i64, ttl_ms: i64, timeout_ms: i64) -> Result<Request<()>> {
    let (id, ttl) = (checked_id(op, id)?, checked_ttl(op, ttl_ms)?);
    lease_request(op, client, timeout_ms, move |leases| async move { leases.grant_with_id(id, ttl).await })
}

/// Grants a lease with the given `id`. The cost and the other parameters are those of gocore_etcd_leases_grant.
///
/// Ownership: the caller frees `*err`. Threads: any; blocks. Errors: those of any request; ALREADY_EXISTS if the id was
/// taken before this call: that lease is unchanged; INVALID_ARGUMENT if `id` or `ttl_ms` is not above 0.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leases_grant_with_id(
    client: *mut gocore_etcd_client,
    id: i64,
    ttl_ms: i64,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "leases.grant_with_id";
    ffi_call(op, err, || {
        let client = handle(op, "client", client)?;
        client.wait(op, Timeout::Never, grant(op, &client, id, ttl_ms, timeout_ms)?)?;
        Ok(OK)
    })
}

/// As gocore_etcd_leases_grant_with_id, with a callback that frees its error. See CALLS WITH A CALLBACK. Writes do not
/// wait for the grant, so use the lease only once the callback has run.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leases_grant_with_id_async(
    client: *mut gocore_etcd_client,
    id: i64,
    ttl_ms: i64,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("leases.grant_with_id_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let request = grant(op, &client, id, ttl_ms, timeout_ms)?;
        async_call(op, client, request)
    })
}
