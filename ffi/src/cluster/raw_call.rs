//! Raw calls
//!
//! Any unary call of etcd's API, as protobuf bytes.

use std::ffi::{c_char, c_void};
use std::ptr;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::{Timeout, with_op_name};

use crate::client::gocore_etcd_client;
use crate::common::args::{bytes, handle, parse_timeout, read_handle_or, string};
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out, OutValue, borrowed_bytes};
use crate::common::request::{Request, async_call};
use crate::common::subscription::gocore_etcd_user_free;

/// The response to a raw call.
///
/// Ownership: freed with gocore_etcd_raw_response_free. Threads: any number may read it at once.
pub struct gocore_etcd_raw_response(Vec<u8>);

/// Receives the result of gocore_etcd_client_raw_call_async. With another status than GOCORE_ETCD_STATUS_OK, `response`
/// is NULL. The callback owns it and `err`, and must free them.
pub type gocore_etcd_raw_call_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        response: *mut gocore_etcd_raw_response,
        err: *mut gocore_etcd_error,
    ),
>;

fn prepare_request(
    op: &'static str,
    client: &ClientShared,
    method: *const c_char,
    (request, request_len): (*const c_void, usize),
    timeout_ms: i64,
) -> Result<Request<gocore_etcd_raw_response>> {
    let (method, request) =
        (string(op, "method", method)?.to_owned(), bytes(op, "request", request, request_len)?.to_vec());
    let (client, timeout) = (client.client.clone(), parse_timeout(op, timeout_ms)?.for_request());
    Ok(Box::pin(async move {
        let response = match timeout {
            Some(timeout) => client.raw_call_within(&method, request, timeout).await,
            None => client.raw_call(&method, request).await,
        };
        response.map(gocore_etcd_raw_response).map_err(|error| with_op_name(error, op))
    }))
}

/// Sends a unary call of etcd's API with the client's connections, TLS and auth token. `request` and `*response` are
/// protobuf bytes, as etcd's rpc.proto, v3lock.proto and v3election.proto define them.
///
/// `method` is the gRPC name, such as "/etcdserverpb.Maintenance/Alarm". The call goes to any healthy member. It is
/// treated as a write: once it may have been applied (gocore_etcd_error_maybe_applied), the client does not send it
/// again.
///
/// `timeout_ms`: 0 is the client's request timeout. Cost: one request; the Raft proposals depend on the method.
///
/// Ownership: the caller frees `*response` and `*err`. Threads: any; blocks. Errors: those of any request;
/// INVALID_ARGUMENT if `method` is not a unary method of etcd, or etcd cannot decode `request`; the error of the
/// server.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_raw_call(
    client: *mut gocore_etcd_client,
    method: *const c_char,
    request: *const c_void,
    request_len: usize,
    timeout_ms: i64,
    response: *mut *mut gocore_etcd_raw_response,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.raw_call";
    ffi_call(op, err, || {
        let out = Out::new(op, "response", response)?;
        let client = handle(op, "client", client)?;
        let work = prepare_request(op, &client, method, (request, request_len), timeout_ms)?;
        out.give(client.wait(op, Timeout::Never, work)?);
        Ok(OK)
    })
}

/// As gocore_etcd_client_raw_call, with a callback that frees its result and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_raw_call_async(
    client: *mut gocore_etcd_client,
    method: *const c_char,
    request: *const c_void,
    request_len: usize,
    timeout_ms: i64,
    callback: gocore_etcd_raw_call_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("client.raw_call_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = prepare_request(op, &client, method, (request, request_len), timeout_ms)?;
        async_call(op, client, work)
    })
}

/// The encoded message. `*len` (which may be NULL) is its length, which may be 0.
///
/// Ownership: bytes that live as long as `response`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_raw_response_data(
    response: *const gocore_etcd_raw_response,
    len: *mut usize,
) -> *const u8 {
    // Sets `*len` to 0, for the case that `response` is NULL.
    OutValue::new(len);
    read_handle_or(response, ptr::null(), |response| borrowed_bytes(&response.0, len))
}

/// Frees `response`. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_raw_response_free(response: *mut gocore_etcd_raw_response) {
    out::free(response);
}
