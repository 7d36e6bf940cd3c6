//! Contenders
//!
//! Who holds a lock or leads an election, and who waits. Listings are plain values: they belong to no client and
//! outlive it.

use std::ffi::{c_char, c_void};
use std::mem::take;
use std::ptr;

use gocore_etcd_core::bridge::{CancelToken, unix_millis};
use gocore_etcd_core::{Contender, ContenderKind};

use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, read_handle_or, string};
use crate::common::callback::completion::{AsyncCall, ffi_call_async};
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out, OutValue, StringLentToC};
use crate::common::subscription::gocore_etcd_user_free;

/// A holder of a lock or leadership, or a waiter for it.
///
/// Ownership: borrowed from its listing. Threads: any number may read it at once.
pub struct gocore_etcd_contender {
    identity: StringLentToC,
    host: StringLentToC,
    program: StringLentToC,
    value: Contender,
}

/// Contenders in order of arrival.
///
/// Ownership: freed with gocore_etcd_contender_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_contender_listing(Vec<gocore_etcd_contender>);

impl From<Vec<Contender>> for gocore_etcd_contender_listing {
    fn from(contenders: Vec<Contender>) -> Self {
        let convert = |mut value: Contender| gocore_etcd_contender {
            identity: take(&mut value.identity).into(),
            host: take(&mut value.host).into(),
            program: take(&mut value.program).into(),
            value,
        };
        Self(contenders.into_iter().map(convert).collect())
    }
}

/// Lists who holds the lock `name` or leads the election `name`, and who waits, in order of arrival. If both exist, the
/// contenders of the lock come first. If the user may read only locks or only elections, those are listed.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contenders_list(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_contender_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "contenders.list";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        let (name, timeout) = (string(op, "name", name)?, parse_timeout(op, timeout_ms)?);
        out.give(client.wait(op, timeout, client.client.prepare_contenders(name)?)?.into());
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_contenders_list_async. With GOCORE_ETCD_STATUS_OK `err` is NULL. Otherwise
/// `listing` is NULL. The callback owns both and must free them.
pub type gocore_etcd_contenders_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_contender_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_contenders_list, with a callback that frees its listing and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contenders_list_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_contenders_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("contenders.list_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let name = string(op, "name", name)?;
        let timeout_and_cancel = (parse_timeout(op, timeout_ms)?, CancelToken::new());
        let work = client.client.prepare_contenders(name)?;
        let convert = |contenders, _| gocore_etcd_contender_listing::from(contenders);
        Ok(AsyncCall { owner: client, timeout_and_cancel, key: name.to_owned(), writes: false, work, convert })
    })
}

/// The number of contenders.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_listing_len(listing: *const gocore_etcd_contender_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The contender at `index`, or NULL beyond the last.
///
/// Ownership: borrowed from `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_listing_contender(
    listing: *const gocore_etcd_contender_listing,
    index: usize,
) -> *const gocore_etcd_contender {
    read_handle_or(listing, ptr::null(), |listing| listing.0.get(index).map_or(ptr::null(), ptr::from_ref))
}

/// Frees a listing and its contenders. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_listing_free(listing: *mut gocore_etcd_contender_listing) {
    out::free(listing);
}

/// Whether it contends in an election. False for a lock.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_is_candidate(contender: *const gocore_etcd_contender) -> bool {
    read_handle_or(contender, false, |contender| contender.value.kind == ContenderKind::Election)
}

/// Whether it holds the lock or leads. False if it waits.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_holds(contender: *const gocore_etcd_contender) -> bool {
    read_handle_or(contender, false, |contender| contender.value.holds)
}

/// Whether it shares the lock with other holders: a reader, or a contender whose limit of holders is above 1.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_shared(contender: *const gocore_etcd_contender) -> bool {
    read_handle_or(contender, false, |contender| contender.value.shared)
}

/// The limit of simultaneous holders that it has asked for, if that is above 1. Otherwise 0.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_limit(contender: *const gocore_etcd_contender) -> i64 {
    read_handle_or(contender, 0, |contender| contender.value.limit.map_or(0, i64::from))
}

/// What a candidate campaigns with. Empty for locks. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `contender`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_identity(
    contender: *const gocore_etcd_contender,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(contender, ptr::null(), |contender| contender.identity.as_ptr_and_len(&len))
}

/// The fencing token that it has, or will have once it holds.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_token(contender: *const gocore_etcd_contender) -> i64 {
    read_handle_or(contender, 0, |contender| contender.value.token)
}

/// The id of its lease.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_lease(contender: *const gocore_etcd_contender) -> i64 {
    read_handle_or(contender, 0, |contender| contender.value.lease)
}

/// The host name of its process. Empty if it is unknown, as for programs that use the Go package go-core/etcd. `*len`
/// (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `contender`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_host(
    contender: *const gocore_etcd_contender,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(contender, ptr::null(), |contender| contender.host.as_ptr_and_len(&len))
}

/// The name of its program. Empty if it is unknown. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `contender`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_program(
    contender: *const gocore_etcd_contender,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(contender, ptr::null(), |contender| contender.program.as_ptr_and_len(&len))
}

/// The id of its process. 0 if it is unknown.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_pid(contender: *const gocore_etcd_contender) -> i64 {
    read_handle_or(contender, 0, |contender| contender.value.pid.into())
}

/// When its lease was granted, in milliseconds since 1970. 0 if it is unknown. A client's locks and leaderships of one
/// TTL share a lease.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_contender_since_ms(contender: *const gocore_etcd_contender) -> i64 {
    read_handle_or(contender, 0, |contender| contender.value.since.map_or(0, unix_millis))
}
