//! Watch: updates
//!
//! What a watch returns. Updates are plain values: they belong to no client and outlive it.

use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::{Change, Error, KeyValue, WatchUpdate};

use crate::common::args::read_handle_or;
use crate::common::error::gocore_etcd_error;
use crate::common::out::{self, OutValue, borrowed_bytes};
use crate::kv::entry::gocore_etcd_kv_entry;

/// All keys of the range at one revision. They replace everything that was received before.
pub const GOCORE_ETCD_UPDATE_SNAPSHOT: i32 = 1;
/// The changes of one revision, in no particular order.
pub const GOCORE_ETCD_UPDATE_CHANGES: i32 = 2;
/// The watch was connected or disconnected. While it is disconnected, changes are delayed.
pub const GOCORE_ETCD_UPDATE_CONNECTED: i32 = 3;
/// etcd denies access to the range (PERMISSION_DENIED, UNAUTHENTICATED and similar errors). The watch tries again, and
/// then continues where it was. Or, with the status COMPACTED, a lossless watch has ended.
pub const GOCORE_ETCD_UPDATE_PROBLEM: i32 = 4;

/// The key was put. If the version of its entry is 1, it was created.
pub const GOCORE_ETCD_CHANGE_PUT: i32 = 1;
/// The key was deleted, or its lease ended.
pub const GOCORE_ETCD_CHANGE_DELETE: i32 = 2;

/// One update of a watch.
///
/// Ownership: borrowed for the callback that receives it. The caller frees one from gocore_etcd_kv_update_clone with
/// gocore_etcd_kv_update_free. Threads: any number may read it at once.
pub struct gocore_etcd_kv_update(Arc<Update>);

/// The content, shared by all clones.
enum Update {
    Snapshot { revision: i64, entries: Vec<gocore_etcd_kv_entry> },
    Changes { revision: i64, changes: Vec<KeyChange>, coalesced: bool },
    Connected(bool),
    Problem(gocore_etcd_error),
}

struct KeyChange {
    now: KeyState,
    /// The previous entry, if the watch requested it and etcd has not compacted it.
    before: Option<gocore_etcd_kv_entry>,
}

/// The state of a key after a change: its new entry, or the key that was deleted.
enum KeyState {
    Put(gocore_etcd_kv_entry),
    Deleted(Vec<u8>),
}

impl KeyChange {
    fn new(now: KeyState, before: Option<KeyValue>) -> Self {
        Self { now, before: before.map(Into::into) }
    }
}

impl gocore_etcd_kv_update {
    /// None for kinds of updates that the core may add later.
    pub(crate) fn new(update: WatchUpdate) -> Option<Self> {
        let update = match update {
            WatchUpdate::Snapshot { revision, kvs } => {
                Update::Snapshot { revision, entries: kvs.into_iter().map(Into::into).collect() }
            }
            WatchUpdate::Changes { revision, changes, coalesced } => {
                let changes = changes.into_iter().filter_map(|change| match change {
                    Change::Put(kv) => Some(KeyChange::new(KeyState::Put(kv.into()), None)),
                    Change::PutWithPrev { kv, prev_kv } => Some(KeyChange::new(KeyState::Put(kv.into()), prev_kv)),
                    Change::Delete { key, .. } => Some(KeyChange::new(KeyState::Deleted(key), None)),
                    Change::DeleteWithPrev { key, prev_kv, .. } => {
                        Some(KeyChange::new(KeyState::Deleted(key), prev_kv))
                    }
                    _ => None,
                });
                Update::Changes { revision, changes: changes.collect(), coalesced }
            }
            WatchUpdate::Connected(connected) => Update::Connected(connected),
            _ => return None,
        };
        Some(Self(Arc::new(update)))
    }

    pub(crate) fn from_error(error: Error) -> Self {
        Self(Arc::new(Update::Problem(error.into())))
    }

    fn entry(&self, index: usize) -> Option<&gocore_etcd_kv_entry> {
        match &*self.0 {
            Update::Snapshot { entries, .. } => entries.get(index),
            Update::Changes { changes, .. } => match &changes.get(index)?.now {
                KeyState::Put(entry) => Some(entry),
                KeyState::Deleted(_) => None,
            },
            Update::Connected(_) | Update::Problem(_) => None,
        }
    }

    fn prev_kv(&self, index: usize) -> Option<&gocore_etcd_kv_entry> {
        match &*self.0 {
            Update::Changes { changes, .. } => changes.get(index)?.before.as_ref(),
            Update::Snapshot { .. } | Update::Connected(_) | Update::Problem(_) => None,
        }
    }

    fn deleted_key(&self, index: usize) -> Option<&[u8]> {
        match &*self.0 {
            Update::Changes { changes, .. } => match &changes.get(index)?.now {
                KeyState::Deleted(key) => Some(key),
                KeyState::Put(_) => None,
            },
            Update::Snapshot { .. } | Update::Connected(_) | Update::Problem(_) => None,
        }
    }
}

/// The kind of the update: GOCORE_ETCD_UPDATE_SNAPSHOT, _CHANGES, _CONNECTED or _PROBLEM.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_kind(update: *const gocore_etcd_kv_update) -> i32 {
    read_handle_or(update, 0, |update| match &*update.0 {
        Update::Snapshot { .. } => GOCORE_ETCD_UPDATE_SNAPSHOT,
        Update::Changes { .. } => GOCORE_ETCD_UPDATE_CHANGES,
        Update::Connected(_) => GOCORE_ETCD_UPDATE_CONNECTED,
        Update::Problem(_) => GOCORE_ETCD_UPDATE_PROBLEM,
    })
}

/// The revision of the snapshot or of the changes. 0 for the other kinds.
///
/// Revisions never decrease, with one exception: after the cluster was restored from a backup, a snapshot with a lower
/// revision can come, and later revisions continue from there. So always accept a snapshot as the current state, and
/// never skip an update because its revision is not higher than the last one.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_revision(update: *const gocore_etcd_kv_update) -> i64 {
    read_handle_or(update, 0, |update| match &*update.0 {
        Update::Snapshot { revision, .. } | Update::Changes { revision, .. } => *revision,
        Update::Connected(_) | Update::Problem(_) => 0,
    })
}

/// For GOCORE_ETCD_UPDATE_CHANGES: whether the callback was so slow that only the newest change of each key is
/// included.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_coalesced(update: *const gocore_etcd_kv_update) -> bool {
    read_handle_or(update, false, |update| matches!(&*update.0, Update::Changes { coalesced: true, .. }))
}

/// For GOCORE_ETCD_UPDATE_CONNECTED: true if changes now arrive as they happen, false if etcd is unavailable.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_connected(update: *const gocore_etcd_kv_update) -> bool {
    read_handle_or(update, false, |update| matches!(&*update.0, Update::Connected(true)))
}

/// For GOCORE_ETCD_UPDATE_PROBLEM: the error. NULL for the other kinds.
///
/// Ownership: borrowed from `update`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_problem(update: *const gocore_etcd_kv_update) -> *const gocore_etcd_error {
    read_handle_or(update, ptr::null(), |update| match &*update.0 {
        Update::Problem(error) => ptr::from_ref(error),
        _ => ptr::null(),
    })
}

/// The number of entries in a snapshot, or of changes.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_len(update: *const gocore_etcd_kv_update) -> usize {
    read_handle_or(update, 0, |update| match &*update.0 {
        Update::Snapshot { entries, .. } => entries.len(),
        Update::Changes { changes, .. } => changes.len(),
        Update::Connected(_) | Update::Problem(_) => 0,
    })
}

/// The kind of the change at `index`: GOCORE_ETCD_CHANGE_PUT or _DELETE. 0 beyond the last, and in a snapshot.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_change(update: *const gocore_etcd_kv_update, index: usize) -> i32 {
    read_handle_or(update, 0, |update| match &*update.0 {
        Update::Changes { changes, .. } => match changes.get(index).map(|change| &change.now) {
            Some(KeyState::Put(_)) => GOCORE_ETCD_CHANGE_PUT,
            Some(KeyState::Deleted(_)) => GOCORE_ETCD_CHANGE_DELETE,
            None => 0,
        },
        Update::Snapshot { .. } | Update::Connected(_) | Update::Problem(_) => 0,
    })
}

/// In a snapshot, the entry at `index`, in the order of the keys. In a list of changes, the entry that the change at
/// `index` put, or NULL for a delete. NULL beyond the last.
///
/// Ownership: borrowed from `update`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_entry(
    update: *const gocore_etcd_kv_update,
    index: usize,
) -> *const gocore_etcd_kv_entry {
    read_handle_or(update, ptr::null(), |update| update.entry(index).map_or(ptr::null(), ptr::from_ref))
}

/// The key that the change at `index` deleted. `*len` (which may be NULL) is its length. NULL for a put, in a snapshot,
/// and beyond the last. Not NUL-terminated.
///
/// Ownership: bytes that live as long as `update`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_deleted(
    update: *const gocore_etcd_kv_update,
    index: usize,
    len: *mut usize,
) -> *const u8 {
    // Sets `*len` to 0, for the cases that return NULL.
    OutValue::new(len);
    read_handle_or(update, ptr::null(), |update| {
        update.deleted_key(index).map_or(ptr::null(), |key| borrowed_bytes(key, len))
    })
}

/// The entry before the change at `index`, if the watch has `prev_kv` in its options. NULL if the key was created or
/// etcd has compacted the previous revision, in a snapshot, and beyond the last.
///
/// Ownership: borrowed from `update`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_prev_kv(
    update: *const gocore_etcd_kv_update,
    index: usize,
) -> *const gocore_etcd_kv_entry {
    read_handle_or(update, ptr::null(), |update| update.prev_kv(index).map_or(ptr::null(), ptr::from_ref))
}

/// A second handle of the same update, for a callback that wants to keep it. The content is shared, not copied. Returns
/// NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_kv_update_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_clone(update: *const gocore_etcd_kv_update) -> *mut gocore_etcd_kv_update {
    read_handle_or(update, ptr::null_mut(), |update| out::into_raw(gocore_etcd_kv_update(update.0.clone())))
}

/// Frees an update from gocore_etcd_kv_update_clone. Updates that a callback borrows must not be freed. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_update_free(update: *mut gocore_etcd_kv_update) {
    out::free(update);
}
