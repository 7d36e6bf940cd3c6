//! Client
//!
//! The connection to etcd, with its background tasks. A program has one, or one for each cluster or prefix that it
//! uses.

pub mod closing;
pub mod config;
pub mod dispatch;

use std::ffi::{CString, c_char};
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::{CancelToken, ForkGuarded, Runtime, Timeout};

use crate::client::config::{Settings, gocore_etcd_client_config};
use crate::common::args::{Handle, array, handle, parse_timeout, read_handle_or, read_with_signals_blocked_or, string};
use crate::common::background::Background;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call, wait};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::executor::CallbackExecutor;
use crate::common::executor::dispatch::Queue;
use crate::common::out::{self, Out};

/// How long closing waits for callbacks if the caller sets no timeout.
pub(crate) const CALLBACK_TIMEOUT: Duration = Duration::from_secs(10);

/// A client of an etcd cluster.
///
/// Ownership: freed with gocore_etcd_client_free; locks, subscriptions and other objects of the client keep it alive.
/// Threads: any number at once.
pub struct gocore_etcd_client {
    shared: ForkGuarded<Arc<ClientShared>>,
    prefix: CString,
}

impl Handle for gocore_etcd_client {
    type Shared = ClientShared;
    fn shared(&self) -> &ForkGuarded<Arc<ClientShared>> {
        &self.shared
    }
}

/// After the handle was freed, the application can no longer run queued callbacks on its own threads.
impl Drop for gocore_etcd_client {
    fn drop(&mut self) {
        if let Ok(shared) = self.shared.get("client.free")
            && let CallbackExecutor::Dispatch(queue) = &shared.executor
        {
            queue.switch_to_library_threads();
        }
    }
}

/// Connects to etcd and proves within the configuration's dial timeout, which is the timeout of this call, that the
/// connection works.
///
/// `*client` is the client, or NULL on failure. With `lazy` in the configuration this returns at once, and connecting
/// continues in the background.
///
/// Ownership: the caller frees `*client` and `*err`; `config` is only read during the call. Threads: any; blocks.
/// Errors: those of any request. INVALID_ARGUMENT names everything that is wrong with `config`, and UNAVAILABLE the
/// last cause. UNSUPPORTED if `config` uses an option that this version of the library does not have.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_connect(
    config: *const gocore_etcd_client_config,
    client: *mut *mut gocore_etcd_client,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.connect";
    ffi_call(op, err, || {
        let out = Out::new(op, "client", client)?;
        let Settings { core: config, dispatched, close_timeout } = config::read(op, config)?;
        config.validate()?;
        let executor =
            if dispatched { CallbackExecutor::Dispatch(Arc::new(Queue::new(op)?)) } else { CallbackExecutor::Threads };
        let runtime = Runtime::with_io(op)?;
        let client = wait(&runtime, op, Timeout::Never, CancelToken::new(), runtime.clone().connect(config))?;
        let prefix = CString::new(client.prefix()).unwrap_or_default();
        let background = Background::new(runtime.for_client(&client), executor);
        let shared = ClientShared::new(client, background, close_timeout);
        out.give(gocore_etcd_client { shared: ForkGuarded::new(Arc::new(shared)), prefix });
        Ok(OK)
    })
}

/// Where this client stores locks, elections, services and configurations. It is not added to your own keys.
///
/// Ownership: a string that lives as long as `client`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_prefix(client: *const gocore_etcd_client) -> *const c_char {
    read_handle_or(client, std::ptr::null(), |client| client.prefix.as_ptr())
}

/// Builds a key below the prefix from `parts`. Slashes around each part are trimmed, and empty parts are skipped.
///
/// Ownership: the caller frees `*key` with gocore_etcd_string_free, and `*err`. Threads: any; never waits. Errors:
/// INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_key(
    client: *const gocore_etcd_client,
    parts: *const *const c_char,
    parts_len: usize,
    key: *mut *mut c_char,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.key";
    ffi_call(op, err, || {
        let out = Out::new(op, "key", key)?;
        out.give_string(key_from_parts(op, client, parts, parts_len, "")?);
        Ok(OK)
    })
}

/// The prefix of all keys below the key that gocore_etcd_client_key builds from the same parts, without that key
/// itself. For use with GOCORE_ETCD_SCOPE_PREFIX. It ends with a slash, so that `user/1` does not cover `user/10`.
///
/// Ownership: the caller frees `*prefix` with gocore_etcd_string_free, and `*err`. Threads: any; never waits. Errors:
/// INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_below(
    client: *const gocore_etcd_client,
    parts: *const *const c_char,
    parts_len: usize,
    prefix: *mut *mut c_char,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.below";
    ffi_call(op, err, || {
        let out = Out::new(op, "prefix", prefix)?;
        out.give_string(key_from_parts(op, client, parts, parts_len, "/")?);
        Ok(OK)
    })
}

/// Whether the client is connected to etcd, as `connected` of gocore_etcd_client_status_json. Sends no request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_is_connected(client: *const gocore_etcd_client) -> bool {
    read_with_signals_blocked_or(client, false, |client| {
        client.shared.get("client.status").is_ok_and(|shared| shared.client.is_connected())
    })
}

/// The state of the client as a JSON object: `connected` and `since`; `endpoints` with `address`, `ip`, `cluster_id`,
/// `state`, `in_use` and `failure`; `last_error` with `at`, `kind` and `message`, or null; `locks`, `leaderships`,
/// `instances`, `leases` and `watches` with `key`, `state` and `since`, and for watches `age_seconds`. Times are
/// seconds since 1970. Sends no request.
///
/// An endpoint that is not in use keeps its last known state. See "Failure detection times" in docs/monitoring.md.
///
/// Ownership: the caller frees `*json` with gocore_etcd_string_free, and `*err`. Threads: any; never waits. Errors:
/// INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_status_json(
    client: *const gocore_etcd_client,
    json: *mut *mut c_char,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.status";
    ffi_call(op, err, || {
        let out = Out::new(op, "json", json)?;
        // Cannot fail: JSON escapes NUL.
        out.give_string(CString::new(handle(op, "client", client)?.client.status().to_json()).unwrap_or_default());
        Ok(OK)
    })
}

/// The metrics of the client since it was created, in the text format of Prometheus (text/plain; version=0.0.4). Sends
/// no request. See "Metrics" in docs/monitoring.md.
///
/// Ownership: the caller frees `*text` with gocore_etcd_string_free, and `*err`. Threads: any; never waits. Errors:
/// INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_metrics(
    client: *const gocore_etcd_client,
    text: *mut *mut c_char,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.metrics";
    ffi_call(op, err, || {
        let out = Out::new(op, "text", text)?;
        // The text contains no NUL: the keys in the labels are escaped.
        out.give_string(CString::new(handle(op, "client", client)?.client.metrics()).unwrap_or_default());
        Ok(OK)
    })
}

/// Replaces the user's password, or the file with it. Sends no request. The client uses it as soon as etcd refuses its
/// token. Call this before the password changes in etcd, so that locks and instances stay. See "Passwords" in
/// docs/connecting.md.
///
/// Ownership: `password` is copied; the caller frees `*err`. Threads: any; never waits. Errors: INVALID_ARGUMENT;
/// UNAUTHENTICATED if the client has no user; CLOSED.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_set_password(
    client: *const gocore_etcd_client,
    password: *const c_char,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.set_password";
    ffi_call(op, err, || {
        handle(op, "client", client)?.client.set_password(string(op, "password", password)?)?;
        Ok(OK)
    })
}

/// Builds a key from the parts, followed by `end`.
fn key_from_parts(
    op: &'static str,
    client: *const gocore_etcd_client,
    parts: *const *const c_char,
    parts_len: usize,
    end: &str,
) -> Result<CString> {
    let client = handle(op, "client", client)?;
    let parts = array(op, "parts", parts, parts_len)?;
    let parts: Result<Vec<&str>> = parts.iter().map(|part| string(op, "parts", *part)).collect();
    // Cannot fail: C strings contain no NUL.
    Ok(CString::new(client.client.key(parts?) + end).unwrap_or_default())
}

/// Closes the client: releases locks, revokes leases, and ends its background tasks and connections. Waits for this and
/// for the resulting callbacks (but not inside a callback, and not for callbacks that the application dispatches).
/// Idempotent. A program should close its client before it ends.
///
/// Reads, waits and later calls fail with CLOSED at once. The work of gocore_etcd_election_run and gocore_etcd_job_run
/// is asked to stop. Closing waits up to 2.5 s for the writes that have begun, and for that work, unless it is the
/// caller. If the work still runs then, its leadership or lock is lost and left to expire. Stop any other work first,
/// or it can overlap with the next owner's: its callbacks for a loss do not run. See "Closing" in docs/lifecycle.md, and ORDER OF WRITES for queued writes.
///
/// `timeout_ms`: 0 is the configuration's `close_timeout_ms`, else 10 s. Releasing takes at most 5 s of it; the rest is
/// for callbacks that still run.
///
/// If no other client is open, and no log subscription, configuration manager or file source exists, this also waits
/// until the library's threads have ended.
///
/// Ownership: borrows `client`, which must still be freed; the caller frees `*err`. Threads: any; blocks. Errors:
/// INVALID_ARGUMENT; DEADLINE_EXCEEDED if not everything could be released in time, or if a callback still runs. In the
/// first case this has still waited for the callbacks, releasing continues in the background, and what is not
/// released ends with its TTL. DEADLINE_EXCEEDED also if queued writes of keys were not sent although etcd was
/// answering, or if `_async` writes of a manager may not be stored; only the first call reports them.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_close(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "client.close";
    ffi_call(op, err, || {
        let client = handle(op, "client", client)?;
        let until = client.set_close_deadline(parse_timeout(op, timeout_ms)?, CALLBACK_TIMEOUT);
        client.close(op, until).map(|()| OK)
    })
}

/// Frees a client. Objects that were made with it keep it alive; when the last of them is freed, it closes in the
/// background. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_client_free(client: *mut gocore_etcd_client) {
    out::free_with_signals_blocked(client);
}

/// Frees a string that a function of this library returned to the caller. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_string_free(text: *mut c_char) {
    out::free_string(text);
}
