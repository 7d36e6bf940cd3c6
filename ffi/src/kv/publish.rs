//! Published keys
//!
//! A key in a layout of your own that stays in etcd as long as its program lives. If it disappears, or is overwritten
//! without a lease, it is written again with the newest value as soon as etcd answers. If another process overwrites
//! it under a lease, the state is CONFLICT until that process has left the key. Then it is written again too.
//! See "Leases, published keys and views" in docs/keys.md.

use std::ffi::c_void;
use std::time::Duration;

use gocore_etcd_core::bridge::{CancelToken, Span, Timeout, WriteKeys};
use gocore_etcd_core::{Publication, PublishOptions, Result};

use crate::client::gocore_etcd_client;
use crate::common::args::{VersionedStruct, bytes, flag, handle, milliseconds, parse_timeout, versioned_struct};
use crate::common::callback::completion::{AsyncCall, ffi_call_async};
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::Out;
use crate::common::subscription::gocore_etcd_user_free;
use crate::common::write_order::Write;
use crate::kv::kv_with_timeout;
use crate::kv::publication::gocore_etcd_publication;

/// Options for publishing a key.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_publish_options {
    /// Set by GOCORE_ETCD_PUBLISH_OPTIONS_INIT.
    pub struct_size: usize,
    /// How long after this process dies or loses its network others still see the key. 0 is the default of 15 s;
    /// anything else is rounded up to whole seconds, and what the server grants counts.
    pub ttl_ms: i64,
    /// 1: refuse a key that exists already, with ALREADY_EXISTS. With `background`, the call succeeds, and the state
    /// becomes CONFLICT. 0: replace it.
    pub exclusive: i32,
    /// 1: return at once. The key is written as soon as etcd answers, even if a newer process has it by then. Until
    /// then, the state is RECOVERING. 0: wait.
    pub background: i32,
}

// SAFETY: repr(C), begins with the size; numbers.
unsafe impl VersionedStruct for gocore_etcd_publish_options {}

fn publish(
    op: &'static str,
    client: &ClientShared,
    (key, key_len): (*const c_void, usize),
    (value, value_len): (*const c_void, usize),
    options: *const gocore_etcd_publish_options,
    timeout_ms: i64,
) -> Result<Write<Publication>> {
    let (key, value) = (bytes(op, "key", key, key_len)?.to_vec(), bytes(op, "value", value, value_len)?.to_vec());
    let (mut ttl, mut how) = (Duration::ZERO, PublishOptions::new());
    let mut keys = WriteKeys::from(Span::of_key(key.clone()));
    if let Some(given) = versioned_struct(op, "options", options)? {
        ttl = milliseconds(op, "options.ttl_ms", given.ttl_ms)?;
        how = how.exclusive(flag(op, "options.exclusive", given.exclusive)?);
        if flag(op, "options.background", given.background)? {
            how = how.background(true);
            // It must return at once. If an earlier write replaces the value, the publication writes it again.
            keys = WriteKeys::default();
        }
    }
    let (kv, timeout) = (client.client.kv(), parse_timeout(op, timeout_ms)?);
    // Refuses bad arguments now. The timeout is known only when it is this write's turn.
    drop(kv.prepare_publish(key.clone(), value.clone(), ttl, how)?);
    Ok(client.writes.write(op, keys, timeout, async move |left| {
        kv_with_timeout(kv, left).prepare_publish(key, value, ttl, how)?.await
    }))
}

/// Writes a key and keeps it in etcd until gocore_etcd_publication_unpublish. `*publication` is the publication, or
/// NULL on failure. The value has at most 1 MiB.
///
/// `options` may be NULL. `timeout_ms`: 0 is the client's request timeout. After an error, whatever was written is
/// removed in the background, at the latest when its lease ends.
///
/// Cost: two requests; then one message every third of the TTL.
///
/// Ownership: the caller frees `*publication` and `*err`. Threads: any; blocks for a few requests. Errors:
/// those of any request; ALREADY_EXISTS if `exclusive` is set and the key exists.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_publish(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    value: *const c_void,
    value_len: usize,
    options: *const gocore_etcd_publish_options,
    timeout_ms: i64,
    publication: *mut *mut gocore_etcd_publication,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "kv.publish";
    ffi_call(op, err, || {
        let out = Out::new(op, "publication", publication)?;
        let client = handle(op, "client", client)?;
        let work = publish(op, &client, (key, key_len), (value, value_len), options, timeout_ms)?;
        out.give(gocore_etcd_publication::new(client.wait(op, Timeout::Never, work.blocking())?, client));
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_kv_publish_async. With GOCORE_ETCD_STATUS_OK `publication` is the publication and
/// `err` is NULL. Otherwise `publication` is NULL. The callback owns both and must free them.
pub type gocore_etcd_publication_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        publication: *mut gocore_etcd_publication,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_kv_publish, with a callback that frees its publication and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_publish_async(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    value: *const c_void,
    value_len: usize,
    options: *const gocore_etcd_publish_options,
    timeout_ms: i64,
    callback: gocore_etcd_publication_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("kv.publish_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let work = publish(op, &client, (key, key_len), (value, value_len), options, timeout_ms)?.queued();
        let (wait, convert) = ((Timeout::Never, CancelToken::new()), gocore_etcd_publication::new);
        Ok(AsyncCall { owner: client, timeout_and_cancel: wait, key: String::new(), writes: false, work, convert })
    })
}
