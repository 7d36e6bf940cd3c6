//! Cluster
//!
//! The members of the cluster and their status, the current revision, and compaction. Each call is retried until its
//! timeout. Some versions of etcd allow these calls only to root; other users get PERMISSION_DENIED.

pub mod members;
pub mod raw_call;

use std::ffi::c_void;

use gocore_etcd_core::bridge::{Timeout, invalid, with_op_name};
use gocore_etcd_core::{Cluster, Result};

use crate::client::gocore_etcd_client;
use crate::cluster::members::gocore_etcd_member_listing;
use crate::common::args::{handle, parse_timeout};
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{Out, OutValue};
use crate::common::request::{Request, async_call};
use crate::common::subscription::{gocore_etcd_done_callback, gocore_etcd_user_free};

/// Receives the result of gocore_etcd_cluster_members_async or gocore_etcd_cluster_status_async. With another status
/// than GOCORE_ETCD_STATUS_OK, `listing` is NULL. The callback owns it and `err`, and must free them.
pub type gocore_etcd_cluster_members_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_member_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// Receives the result of gocore_etcd_cluster_revision_async. With another status than GOCORE_ETCD_STATUS_OK,
/// `revision` is 0, and the callback owns `err` and must free it.
pub type gocore_etcd_cluster_revision_callback = Option<
    extern "C" fn(user_data: *mut c_void, status: gocore_etcd_status, revision: i64, err: *mut gocore_etcd_error),
>;

fn request<T, F: Future<Output = Result<T>> + Send>(
    op: &'static str,
    client: &ClientShared,
    timeout_ms: i64,
    send: impl FnOnce(Cluster) -> F + Send + 'static,
) -> Result<Request<T>> {
    let mut cluster = client.client.cluster();
    if let Some(timeout) = parse_timeout(op, timeout_ms)?.for_request() {
        cluster = cluster.with_timeout(timeout);
    }
    Ok(Box::pin(async move { send(cluster).await.map_err(|error| with_op_name(error, op)) }))
}

async fn members(cluster: Cluster) -> Result<gocore_etcd_member_listing> {
    cluster.members().await.map(gocore_etcd_member_listing::from_members)
}

async fn status(cluster: Cluster) -> Result<gocore_etcd_member_listing> {
    cluster.status().await.map(gocore_etcd_member_listing::from_status)
}

async fn current_revision(cluster: Cluster) -> Result<i64> {
    cluster.revision().await
}

fn compact(op: &'static str, client: &ClientShared, revision: i64, timeout_ms: i64) -> Result<Request<()>> {
    if revision <= 0 {
        return Err(invalid(op, "revision", "must be above 0"));
    }
    request(op, client, timeout_ms, move |cluster| async move { cluster.compact(revision).await })
}

/// Lists the members, sorted by name and without their status. Needs a quorum.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request, no proposal.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks. Errors: those of any request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_members(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_member_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "cluster.members";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, members)?;
        out.give(client.wait(op, Timeout::Never, work)?);
        Ok(OK)
    })
}

/// As gocore_etcd_cluster_members, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_members_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_cluster_members_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("cluster.members_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, members)?;
        async_call(op, client, work)
    })
}

/// Lists the members, sorted by name, each with its status. Works without a quorum.
///
/// The members are asked at the client's endpoints and at the URLs that they advertise, with the client's TLS settings
/// and token. For a member that does not answer, the call waits until the timeout; gocore_etcd_member_listing_error
/// then says why.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request, and one on a new connection for each of these
/// addresses; no proposal.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks. Errors: those of any request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_status(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_member_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "cluster.status";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, status)?;
        out.give(client.wait(op, Timeout::Never, work)?);
        Ok(OK)
    })
}

/// As gocore_etcd_cluster_status, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_status_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_cluster_members_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("cluster.status_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, status)?;
        async_call(op, client, work)
    })
}

/// Reads the current revision of the store. It includes every write that was finished before.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request, no proposal.
///
/// Ownership: the caller frees `*err`. Threads: any; blocks. Errors: those of any request; PERMISSION_DENIED if the
/// user may not read below the client's prefix.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_revision(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    revision: *mut i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "cluster.revision";
    ffi_call(op, err, || {
        let out = OutValue::new(revision);
        if revision.is_null() {
            return Err(invalid(op, "revision", "must not be NULL"));
        }
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, current_revision)?;
        out.put(client.wait(op, Timeout::Never, work)?);
        Ok(OK)
    })
}

/// As gocore_etcd_cluster_revision, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_revision_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_cluster_revision_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("cluster.revision_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = request(op, &client, timeout_ms, current_revision)?;
        async_call(op, client, work)
    })
}

/// Removes the history before `revision`, for all keys of all users. The current values stay. It is not an error if
/// that history was removed already.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request, one proposal.
///
/// Ownership: the caller frees `*err`. Threads: any; blocks. Errors: those of any request; INVALID_ARGUMENT if
/// `revision` is not above 0 or was not reached yet.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_compact(
    client: *mut gocore_etcd_client,
    revision: i64,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "cluster.compact";
    ffi_call(op, err, || {
        let client = handle(op, "client", client)?;
        let work = compact(op, &client, revision, timeout_ms)?;
        client.wait(op, Timeout::Never, work)?;
        Ok(OK)
    })
}

/// As gocore_etcd_cluster_compact, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_cluster_compact_async(
    client: *mut gocore_etcd_client,
    revision: i64,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("cluster.compact_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = compact(op, &client, revision, timeout_ms)?;
        async_call(op, client, work)
    })
}
