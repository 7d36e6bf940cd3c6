//! Configuration documents: versions
//!
//! The list that gocore_etcd_config_source_history returns. It is a plain value: it belongs to no source and outlives
//! it.

use std::ffi::{CString, c_char};
use std::ptr;
use std::time::SystemTime;

use gocore_etcd_core::config::ConfigVersion;

use crate::common::args::read_handle_or;
use crate::common::out;

/// The recorded versions of a configuration, the oldest first. "Changes by others" are those of programs that record
/// no history.
///
/// Ownership: freed with gocore_etcd_config_history_free. Threads: any number may read it at once.
pub struct gocore_etcd_config_history(Vec<Entry>);

struct Entry {
    version: ConfigVersion,
    user: CString,
    host: CString,
    action: CString,
    message: CString,
}

impl From<Vec<ConfigVersion>> for gocore_etcd_config_history {
    fn from(versions: Vec<ConfigVersion>) -> Self {
        let text = |text: &str| CString::new(text.replace('\0', "\u{fffd}")).unwrap_or_default();
        let entry = |version: ConfigVersion| {
            let [user, host, action, message] =
                [&version.user, &version.host, &version.action, &version.message].map(|it| text(it));
            Entry { version, user, host, action, message }
        };
        Self(versions.into_iter().map(entry).collect())
    }
}

fn scalar_field<T: Default + Copy>(
    history: *const gocore_etcd_config_history,
    index: usize,
    field: fn(&ConfigVersion) -> T,
) -> T {
    read_handle_or(history, T::default(), |history| {
        history.0.get(index).map(|entry| field(&entry.version)).unwrap_or_default()
    })
}

fn text_field(
    history: *const gocore_etcd_config_history,
    index: usize,
    field: fn(&Entry) -> &CString,
) -> *const c_char {
    read_handle_or(history, ptr::null(), |history| {
        history.0.get(index).map_or(ptr::null(), |entry| field(entry).as_ptr())
    })
}

/// The number of versions.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_len(history: *const gocore_etcd_config_history) -> usize {
    read_handle_or(history, 0, |history| history.0.len())
}

/// The number of the version at `index`. Versions count from 1. 0 beyond the last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_version(history: *const gocore_etcd_config_history, index: usize) -> i64 {
    scalar_field(history, index, |version| version.version)
}

/// The revision of the save at `index`. For changes by others, that of their newest value. 0 beyond the last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_revision(history: *const gocore_etcd_config_history, index: usize) -> i64 {
    scalar_field(history, index, |version| version.revision)
}

/// When the version at `index` was recorded, in seconds since 1970, by the clock of the recording host. 0 beyond the
/// last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_time(history: *const gocore_etcd_config_history, index: usize) -> i64 {
    scalar_field(history, index, |version| {
        version.time.duration_since(SystemTime::UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
    })
}

/// The size of the stored content of the version at `index`, in bytes. 0 for a deletion. 0 beyond the last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_size(history: *const gocore_etcd_config_history, index: usize) -> u64 {
    scalar_field(history, index, |version| version.size)
}

/// Whether programs that record no history wrote the version at `index`, with one or several changes. False beyond the
/// last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_by_others(
    history: *const gocore_etcd_config_history,
    index: usize,
) -> bool {
    scalar_field(history, index, |version| version.by_others)
}

/// The etcd user who saved the version at `index`, or the login name if there was none. "" for changes by others. NULL
/// beyond the last.
///
/// Ownership: a string that lives as long as `history`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_user(
    history: *const gocore_etcd_config_history,
    index: usize,
) -> *const c_char {
    text_field(history, index, |entry| &entry.user)
}

/// The host that saved the version at `index`. "" for changes by others. NULL beyond the last.
///
/// Ownership: a string that lives as long as `history`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_host(
    history: *const gocore_etcd_config_history,
    index: usize,
) -> *const c_char {
    text_field(history, index, |entry| &entry.host)
}

/// What was done at `index`, as a human-readable string such as "save" or "rollback to version 3". "damaged" for an
/// entry that cannot be read. NULL beyond the last.
///
/// Ownership: a string that lives as long as `history`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_action(
    history: *const gocore_etcd_config_history,
    index: usize,
) -> *const c_char {
    text_field(history, index, |entry| &entry.action)
}

/// The message of the save at `index`; may be "". NULL beyond the last.
///
/// Ownership: a string that lives as long as `history`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_message(
    history: *const gocore_etcd_config_history,
    index: usize,
) -> *const c_char {
    text_field(history, index, |entry| &entry.message)
}

/// Frees a list of versions. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_history_free(history: *mut gocore_etcd_config_history) {
    out::free(history);
}
