//! Ranges
//!
//! Which keys to list, delete or watch, and how to read them.

use std::ffi::c_void;

use gocore_etcd_core::bridge::range_starting_at;
use gocore_etcd_core::{Range, Result, SortBy, WatchOptions};

use crate::common::args::{VersionedStruct, bytes, enum_value, flag, invalid_argument, versioned_struct};

/// Only this key. This is the default.
pub const GOCORE_ETCD_SCOPE_KEY: i32 = 0;
/// Every key that begins with the given key. An empty key selects all keys.
pub const GOCORE_ETCD_SCOPE_PREFIX: i32 = 1;
/// The keys from the given key up to but not including `end`. An `end` of one NUL byte selects all keys from the given
/// one on.
pub const GOCORE_ETCD_SCOPE_BETWEEN: i32 = 2;

/// Keys and values. This is the default.
pub const GOCORE_ETCD_CONTENT_ALL: i32 = 0;
/// Keys without their values. etcd 3.7 then returns 0 as the lease of each key.
pub const GOCORE_ETCD_CONTENT_KEYS: i32 = 1;
/// Only the number of keys.
pub const GOCORE_ETCD_CONTENT_COUNT: i32 = 2;

/// By key, ascending. This is the default.
pub const GOCORE_ETCD_ORDER_KEY: i32 = 0;
/// Oldest creation first.
pub const GOCORE_ETCD_ORDER_OLDEST_CREATED: i32 = 1;
/// Newest creation first.
pub const GOCORE_ETCD_ORDER_NEWEST_CREATED: i32 = 2;
/// By key, descending.
pub const GOCORE_ETCD_ORDER_KEY_DESCENDING: i32 = 3;
/// By the revision of the last change, ascending.
pub const GOCORE_ETCD_ORDER_MOD_REVISION: i32 = 4;
/// By the revision of the last change, descending.
pub const GOCORE_ETCD_ORDER_MOD_REVISION_DESCENDING: i32 = 5;
/// By how often the key was put since its creation, ascending.
pub const GOCORE_ETCD_ORDER_VERSION: i32 = 6;
/// By how often the key was put since its creation, descending.
pub const GOCORE_ETCD_ORDER_VERSION_DESCENDING: i32 = 7;
/// By value, byte by byte, ascending.
pub const GOCORE_ETCD_ORDER_VALUE: i32 = 8;
/// By value, byte by byte, descending.
pub const GOCORE_ETCD_ORDER_VALUE_DESCENDING: i32 = 9;

/// Selects a range together with a `key`, and how it is read. NULL, or zero in every field, selects this one key as it
/// is now.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_range_options {
    /// Set by GOCORE_ETCD_RANGE_OPTIONS_INIT.
    pub struct_size: usize,
    /// GOCORE_ETCD_SCOPE_KEY, _PREFIX or _BETWEEN.
    pub scope: i32,
    /// GOCORE_ETCD_CONTENT_ALL, _KEYS or _COUNT. For reading.
    pub content: i32,
    /// For GOCORE_ETCD_SCOPE_BETWEEN: the first key after the range.
    pub end: *const c_void,
    /// Its length in bytes.
    pub end_len: usize,
    /// One of GOCORE_ETCD_ORDER_…. Keys that are equal in it come in any order. `limit` applies after sorting. For
    /// reading.
    pub order: i32,
    /// The maximum number of keys; 0 is no limit. For reading.
    pub limit: u32,
    /// Reads the state at this revision; 0 is the current one. For reading.
    pub revision: i64,
    /// Only keys created at or before this revision; 0 is all. For reading.
    pub max_create_revision: i64,
    /// Starts with the changes of this revision instead of a snapshot; 0 starts with a snapshot. For watching.
    pub start_revision: i64,
    /// 1: each change includes the previous key-value pair (gocore_etcd_kv_update_prev_kv). For watching.
    pub prev_kv: i32,
    /// For GOCORE_ETCD_SCOPE_PREFIX: reads the rest of a prefix. With the key "/jobs/17" and a `prefix_len` of 6, the
    /// range has the keys below "/jobs/" from "/jobs/17" on, that one included. 0 is all of `key`; -1 is no prefix, so
    /// that the range has all keys from `key` on.
    pub prefix_len: i64,
    /// 1: any member may answer from its own data, without consulting the others (a serializable read). This also works
    /// while the cluster has no quorum, and the response may be older than the last write. For reading.
    pub serializable: i32,
    /// 1: leaves out puts. Snapshots are complete nevertheless, and a coalesced update may be empty. For watching.
    pub no_put: i32,
    /// 1: leaves out deletes, in the same way. For watching.
    pub no_delete: i32,
    /// Only keys created at or after this revision; 0 is all. `limit` and pages apply to the keys that remain. The
    /// count of the listing includes the others too, so this and the next two fields cannot be used with
    /// GOCORE_ETCD_CONTENT_COUNT. For reading.
    pub min_create_revision: i64,
    /// Only keys whose last change was at or after this revision; 0 is all. For reading.
    pub min_mod_revision: i64,
    /// Only keys whose last change was at or before this revision; 0 is all. For reading.
    pub max_mod_revision: i64,
    /// 1: nothing is coalesced, and no snapshot replaces changes; see gocore_etcd_kv_watch. For watching.
    pub lossless: i32,
    /// 1: starts from now, without a snapshot; see gocore_etcd_kv_watch. For watching.
    pub no_snapshot: i32,
}

// SAFETY: repr(C), begins with the size; numbers and raw pointers.
unsafe impl VersionedStruct for gocore_etcd_range_options {}

/// What a range is used for. Each use allows other options.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RangeUsage {
    Read,
    Delete,
    Watch,
}

/// The options that only a watch uses, and whether it starts from now.
pub(crate) fn watch_options(
    op: &'static str,
    options: *const gocore_etcd_range_options,
) -> Result<(WatchOptions, bool)> {
    let Some(given) = versioned_struct(op, "options", options)? else { return Ok((WatchOptions::new(), false)) };
    let options = WatchOptions::new().start_revision(given.start_revision).prev_kv(given.prev_kv != 0);
    let options = options.no_put(given.no_put != 0).no_delete(given.no_delete != 0).lossless(given.lossless != 0);
    Ok((options, given.no_snapshot != 0 && given.start_revision == 0))
}

/// The range for the parameters `key` and `options` of a function.
pub(crate) fn read(
    op: &'static str,
    key: *const c_void,
    key_len: usize,
    options: *const gocore_etcd_range_options,
    purpose: RangeUsage,
) -> Result<Range> {
    build_range(op, (bytes(op, "key", key, key_len)?, "options"), options, purpose)
}

/// The range for the fields `key` and `range` of an operation in a transaction.
pub(crate) fn read_in_txn(
    op: &'static str,
    key: *const c_void,
    key_len: usize,
    range: *const gocore_etcd_range_options,
    purpose: RangeUsage,
) -> Result<Range> {
    build_range(op, (bytes(op, "txn.ops.key", key, key_len)?, "txn.ops.range"), range, purpose)
}

/// Applies one option, such as the order, to a range.
type ApplyOption = fn(Range) -> Range;

/// The keys that begin with the first `len` bytes of `key`, from `key` on.
fn prefix(op: &'static str, key: &[u8], len: i64, name: &str) -> Result<Range> {
    let prefix = match len {
        0 => return Ok(Range::prefix(key)),
        -1 => Some(&[][..]),
        len => usize::try_from(len).ok().and_then(|len| key.get(..len)),
    };
    let prefix =
        prefix.ok_or_else(|| invalid_argument(op, format_args!("{name}.prefix_len"), "is more than key_len"))?;
    Ok(range_starting_at(Range::prefix(prefix), key))
}

/// Builds a range from a key and its options. `name` is the name of the options in error messages.
fn build_range(
    op: &'static str,
    (key, name): (&[u8], &str),
    options: *const gocore_etcd_range_options,
    purpose: RangeUsage,
) -> Result<Range> {
    #[derive(Clone, Copy)]
    enum Scope {
        Key,
        Prefix,
        Between,
    }
    let Some(given) = versioned_struct(op, name, options)? else { return Ok(Range::key(key)) };
    let scopes = [
        (GOCORE_ETCD_SCOPE_KEY, Scope::Key),
        (GOCORE_ETCD_SCOPE_PREFIX, Scope::Prefix),
        (GOCORE_ETCD_SCOPE_BETWEEN, Scope::Between),
    ];
    let end = bytes(op, format_args!("{name}.end"), given.end, given.end_len)?;
    let mut range = match enum_value(op, format_args!("{name}.scope"), given.scope, &scopes)? {
        Scope::Between if end.is_empty() => {
            return Err(invalid_argument(op, format_args!("{name}.end"), "must not be empty"));
        }
        Scope::Between => Range::between(key, end),
        _ if !end.is_empty() => {
            return Err(invalid_argument(op, format_args!("{name}.end"), "given without GOCORE_ETCD_SCOPE_BETWEEN"));
        }
        Scope::Key => Range::key(key),
        Scope::Prefix => prefix(op, key, given.prefix_len, name)?,
    };
    let orders = [
        (GOCORE_ETCD_ORDER_KEY, (|range| range) as ApplyOption),
        (GOCORE_ETCD_ORDER_OLDEST_CREATED, |range| range.sort_by(SortBy::CreateRevision)),
        (GOCORE_ETCD_ORDER_NEWEST_CREATED, |range| range.sort_by_descending(SortBy::CreateRevision)),
        (GOCORE_ETCD_ORDER_KEY_DESCENDING, Range::descending),
        (GOCORE_ETCD_ORDER_MOD_REVISION, |range| range.sort_by(SortBy::ModRevision)),
        (GOCORE_ETCD_ORDER_MOD_REVISION_DESCENDING, |range| range.sort_by_descending(SortBy::ModRevision)),
        (GOCORE_ETCD_ORDER_VERSION, |range| range.sort_by(SortBy::Version)),
        (GOCORE_ETCD_ORDER_VERSION_DESCENDING, |range| range.sort_by_descending(SortBy::Version)),
        (GOCORE_ETCD_ORDER_VALUE, |range| range.sort_by(SortBy::Value)),
        (GOCORE_ETCD_ORDER_VALUE_DESCENDING, |range| range.sort_by_descending(SortBy::Value)),
    ];
    let order = enum_value(op, format_args!("{name}.order"), given.order, &orders)?;
    let contents: [(i32, ApplyOption); 3] = [
        (GOCORE_ETCD_CONTENT_ALL, |range| range),
        (GOCORE_ETCD_CONTENT_KEYS, Range::keys_only),
        (GOCORE_ETCD_CONTENT_COUNT, Range::count_only),
    ];
    let content = enum_value(op, format_args!("{name}.content"), given.content, &contents)?;
    let bounds = [
        ("min_create_revision", given.min_create_revision),
        ("max_create_revision", given.max_create_revision),
        ("min_mod_revision", given.min_mod_revision),
        ("max_mod_revision", given.max_mod_revision),
    ];
    if let Some((field, _)) = bounds.iter().find(|(_, revision)| *revision < 0) {
        return Err(invalid_argument(op, format_args!("{name}.{field}"), "must not be negative"));
    }
    let with_previous = flag(op, format_args!("{name}.prev_kv"), given.prev_kv)?;
    let serializable = flag(op, format_args!("{name}.serializable"), given.serializable)?;
    if given.prefix_len != 0 && given.scope != GOCORE_ETCD_SCOPE_PREFIX {
        return Err(invalid_argument(op, format_args!("{name}.prefix_len"), "given without GOCORE_ETCD_SCOPE_PREFIX"));
    }
    let read_fields = [
        ("content", given.content != 0),
        ("order", given.order != 0),
        ("limit", given.limit != 0),
        ("revision", given.revision != 0),
        ("min_create_revision", given.min_create_revision != 0),
        ("max_create_revision", given.max_create_revision != 0),
        ("min_mod_revision", given.min_mod_revision != 0),
        ("max_mod_revision", given.max_mod_revision != 0),
        ("serializable", serializable),
    ];
    let watch_fields = [
        ("start_revision", given.start_revision != 0),
        ("prev_kv", with_previous),
        ("no_put", flag(op, format_args!("{name}.no_put"), given.no_put)?),
        ("no_delete", flag(op, format_args!("{name}.no_delete"), given.no_delete)?),
        ("lossless", flag(op, format_args!("{name}.lossless"), given.lossless)?),
        ("no_snapshot", flag(op, format_args!("{name}.no_snapshot"), given.no_snapshot)?),
    ];
    let (this, options_of_other_usages) = match purpose {
        RangeUsage::Read => ("reads", [("watching", &watch_fields[..]), ("", &[])]),
        RangeUsage::Delete => ("deletes", [("reading", &read_fields[..]), ("watching", &watch_fields[..])]),
        RangeUsage::Watch => ("watches", [("reading", &read_fields[..]), ("", &[])]),
    };
    for (other, options) in options_of_other_usages {
        if let Some((field, _)) = options.iter().find(|(_, set)| *set) {
            return Err(invalid_argument(
                op,
                format_args!("{name}.{field}"),
                format!("is for {other}, and this {this}"),
            ));
        }
    }
    if purpose != RangeUsage::Read {
        return Ok(range);
    }
    if serializable {
        range = range.serializable();
    }
    range = order(content(range)).limit(given.limit).at_revision(given.revision);
    range = range.created_since(given.min_create_revision).created_until(given.max_create_revision);
    Ok(range.modified_since(given.min_mod_revision).modified_until(given.max_mod_revision))
}
