//! Configuration documents: changes
//!
//! The changes that a watch on a source returns. They are plain values: they belong to no source and outlive it.

use std::ffi::{CString, c_char};
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::ConfigChange;

use crate::common::args::read_handle_or;
use crate::common::out::{self, OutValue, StringLentToC};
use crate::config::json::json;

/// One change of a watched document.
///
/// Ownership: borrowed for the callback that receives it. The caller frees one from gocore_etcd_config_change_clone
/// with gocore_etcd_config_change_free. Threads: any number may read it at once.
pub struct gocore_etcd_config_change(Arc<Content>);

/// The content, shared by all clones.
struct Content {
    json: Option<CString>,
    revision: i64,
    paths: Vec<StringLentToC>,
}

impl From<ConfigChange> for gocore_etcd_config_change {
    fn from(ConfigChange { document, revision, changed }: ConfigChange) -> Self {
        let paths = changed.into_iter().map(Into::into).collect();
        Self(Arc::new(Content { json: document.as_ref().map(json), revision, paths }))
    }
}

/// The whole document after the change, as a JSON string. NULL if no document is stored.
///
/// Ownership: a string that lives as long as `change`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_json(change: *const gocore_etcd_config_change) -> *const c_char {
    read_handle_or(change, ptr::null(), |change| change.0.json.as_ref().map_or(ptr::null(), |json| json.as_ptr()))
}

/// The revision of the store after the change, for `if_revision` of gocore_etcd_config_save_options. 0 for a file,
/// because files have no revisions.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_revision(change: *const gocore_etcd_config_change) -> i64 {
    read_handle_or(change, 0, |change| change.0.revision)
}

/// The number of values that were added, changed or removed since the previous change. For the first document, the
/// number of all its values. 0 if the same values were saved again.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_len(change: *const gocore_etcd_config_change) -> usize {
    read_handle_or(change, 0, |change| change.0.paths.len())
}

/// The lower-case dotted path of the changed value at `index`, such as "server.port", or NULL beyond the last. The
/// paths are sorted. `*len` (which may be NULL) is the length.
///
/// Ownership: a UTF-8 string that lives as long as `change`. It ends with NUL, and contains further NULs only if
/// another program has written them.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_path(
    change: *const gocore_etcd_config_change,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(change, ptr::null(), |change| {
        change.0.paths.get(index).map_or(ptr::null(), |path| path.as_ptr_and_len(&len))
    })
}

/// A second handle of the same change, for a callback that wants to keep it. The content is shared, not copied. Returns
/// NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_config_change_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_clone(
    change: *const gocore_etcd_config_change,
) -> *mut gocore_etcd_config_change {
    read_handle_or(change, ptr::null_mut(), |change| out::into_raw(gocore_etcd_config_change(change.0.clone())))
}

/// Frees a change from gocore_etcd_config_change_clone. Changes that a callback borrows must not be freed. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_change_free(change: *mut gocore_etcd_config_change) {
    out::free(change);
}
