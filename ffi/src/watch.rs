//! Watch
//!
//! A watch reports the keys of a range and their changes to a callback.

pub mod update;

use std::ffi::c_void;
use std::future::ready;

use futures_util::{Stream, StreamExt};
use gocore_etcd_core::bridge::{Timeout, stream_until_end};
use gocore_etcd_core::{ErrorKind, KvWatch, Result};

use crate::client::gocore_etcd_client;
use crate::common::args::handle;
use crate::common::callback::stream::{ffi_subscribe, subscribe};
use crate::common::callback::user_data::UserData;
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::subscription::{gocore_etcd_subscription, gocore_etcd_user_free};
use crate::kv::range::{self, RangeUsage, gocore_etcd_range_options};
use crate::watch::update::gocore_etcd_kv_update;

/// Receives the updates of a watch, in order. `update` is borrowed for the call; gocore_etcd_kv_update_clone keeps it.
pub type gocore_etcd_kv_watch_callback =
    Option<extern "C" fn(user_data: *mut c_void, update: *const gocore_etcd_kv_update)>;

/// Watches the range that `key` and `options` select: `callback` receives a snapshot of its keys, then each change
/// once, in order, also across lost connections. `*subscription` is the subscription.
///
/// For a slow callback or after a compaction, the watch can report only the newest change of each key, or a new
/// snapshot. After a restore without `--bump-revision --mark-compacted`, it can keep wrong data without a sign. See "No
/// missed changes" in docs/guarantees.md.
///
/// `options` may be NULL: then it is this one key. Its fields `scope`, `end`, `start_revision`, `prev_kv`, `no_put`,
/// `no_delete`, `lossless` and `no_snapshot` can be used for watching.
///
/// The range may have any size. The first update is a snapshot, apart from updates of the kind
/// GOCORE_ETCD_UPDATE_CONNECTED, which report whenever the connection is lost or restored; at the beginning it counts
/// as lost. While etcd is unavailable, the watch waits. If etcd denies access to the range, this is reported once, as
/// GOCORE_ETCD_UPDATE_PROBLEM, and the watch tries again.
///
/// With `lossless`, the watch pauses for a slow callback, and only its first update can be a snapshot. If etcd no
/// longer has its next changes, its last update is a GOCORE_ETCD_UPDATE_PROBLEM with the status COMPACTED (see
/// gocore_etcd_error_compact_revision). See "Every change, for a queue or a log" in docs/keys.md.
///
/// With a `start_revision`, the watch starts with the changes of that revision instead of a snapshot. If the store has
/// not reached the revision yet, the watch waits for it. If etcd has compacted these changes, a snapshot still comes
/// first, but a lossless watch ends with COMPACTED.
///
/// With `no_snapshot` and no `start_revision`, the watch has every write that begins after this call has returned. For
/// that, the call reads the current revision: it blocks for at most the client's request timeout, and has the errors of
/// gocore_etcd_kv_get.
///
/// The watch continues after gocore_etcd_client_free, until the subscription is cancelled or freed.
/// gocore_etcd_client_close ends it, and no callback begins after that. `user_free` runs when the watch has ended.
///
/// Cost: a snapshot is one request for up to 1,000 keys. The first watch of a client opens a stream, which the
/// others share. Changes cost no request.
///
/// Ownership: the caller frees `*subscription` (which ends it) and `*err`; `user_data` is freed by `user_free`.
/// Threads: any; never waits, except with `no_snapshot`. Errors: INVALID_ARGUMENT; CLOSED; RESOURCE_EXHAUSTED if the
/// system provides no thread. After an error the callback never runs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_watch(
    client: *mut gocore_etcd_client,
    key: *const c_void,
    key_len: usize,
    options: *const gocore_etcd_range_options,
    callback: gocore_etcd_kv_watch_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    subscription: *mut *mut gocore_etcd_subscription,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_subscribe("kv.watch", callback, (user_data, user_free), subscription, err, |op, callback, user, out| {
        let client = handle(op, "client", client)?;
        let range = range::read(op, key, key_len, options, RangeUsage::Watch)?;
        let (kv, (options, is_from_now)) = (client.client.kv(), range::watch_options(op, options)?);
        let watch = match is_from_now {
            true => client.wait(op, Timeout::Default, async move { kv.watch_from_now(range, options).await })?,
            false => kv.watch_with(range, options)?,
        };
        let call = move |user: &UserData, update: Result<_>| match update {
            Ok(update) => user.call(|data| callback(data, &update)),
            // Only after a bug in the library. The watch ends, and `user_free` runs.
            Err(error) => tracing::error!(%error, "a watch has ended"),
        };
        subscribe(op, &client, updates(watch), user, call, |subscriber| out.give(subscriber.into()))
    })
}

/// The updates of a watch, until it has ended.
fn updates(watch: KvWatch) -> impl Stream<Item = Result<gocore_etcd_kv_update>> + Send {
    stream_until_end!(watch).filter_map(|update| {
        let update = match update {
            Ok(update) => gocore_etcd_kv_update::new(update),
            Err(error) if error.kind() == ErrorKind::Closed => None,
            Err(error) => Some(gocore_etcd_kv_update::from_error(error)),
        };
        ready(update.map(Ok))
    })
}
