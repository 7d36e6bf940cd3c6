//! Entries
//!
//! Keys with their values, as they were read. Entries and listings are plain values: they belong to no client and
//! outlive it.

use std::ptr;

use gocore_etcd_core::{KeyValue, Listing, Range, Result};

use crate::common::args::read_handle_or;
use crate::common::out::borrowed_bytes;
use crate::common::out::{self, OutValue};

/// A key with its value, revisions and lease.
///
/// Ownership: the caller frees an entry from gocore_etcd_kv_get with gocore_etcd_kv_entry_free. An entry of a listing,
/// a transaction's result or a watch's update is const and borrowed from it. Threads: any number may read it at once.
pub struct gocore_etcd_kv_entry(KeyValue);

impl From<KeyValue> for gocore_etcd_kv_entry {
    fn from(kv: KeyValue) -> Self {
        Self(kv)
    }
}

/// The entry at `index`, borrowed. NULL beyond the last.
pub(crate) fn entry_at(entries: &[gocore_etcd_kv_entry], index: usize) -> *const gocore_etcd_kv_entry {
    entries.get(index).map_or(ptr::null(), ptr::from_ref)
}

pub(crate) fn entries(kvs: Vec<KeyValue>) -> Vec<gocore_etcd_kv_entry> {
    kvs.into_iter().map(Into::into).collect()
}

/// The key. `*len` (which may be NULL) is its length. Not NUL-terminated.
///
/// Ownership: bytes that live as long as `entry`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_key(entry: *const gocore_etcd_kv_entry, len: *mut usize) -> *const u8 {
    OutValue::new(len); // sets `*len` to 0
    read_handle_or(entry, ptr::null(), |entry| borrowed_bytes(&entry.0.key, len))
}

/// The value. `*len` (which may be NULL) is its length. Not NUL-terminated.
///
/// Ownership: bytes that live as long as `entry`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_value(entry: *const gocore_etcd_kv_entry, len: *mut usize) -> *const u8 {
    OutValue::new(len); // sets `*len` to 0
    read_handle_or(entry, ptr::null(), |entry| borrowed_bytes(&entry.0.value, len))
}

/// The revision at which the key was last created.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_create_revision(entry: *const gocore_etcd_kv_entry) -> i64 {
    read_handle_or(entry, 0, |entry| entry.0.create_revision)
}

/// The revision of the key's last change.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_mod_revision(entry: *const gocore_etcd_kv_entry) -> i64 {
    read_handle_or(entry, 0, |entry| entry.0.mod_revision)
}

/// How often the key was put since its creation, including the creation.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_version(entry: *const gocore_etcd_kv_entry) -> i64 {
    read_handle_or(entry, 0, |entry| entry.0.version)
}

/// The id of the key's lease. 0 if it has none. etcd 3.7 also returns 0 if the key was read without its value.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_lease(entry: *const gocore_etcd_kv_entry) -> i64 {
    read_handle_or(entry, 0, |entry| entry.0.lease)
}

/// Frees an entry from gocore_etcd_kv_get. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_entry_free(entry: *mut gocore_etcd_kv_entry) {
    out::free(entry);
}

/// The result of reading a range.
///
/// Ownership: freed with gocore_etcd_kv_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_kv_listing {
    entries: Vec<gocore_etcd_kv_entry>,
    count: u64,
    more: bool,
    revision: i64,
    /// The range of the next page, or why there is none.
    next: Result<Option<Range>>,
}

impl From<Listing> for gocore_etcd_kv_listing {
    fn from(Listing { kvs, count, more, revision }: Listing) -> Self {
        Self { entries: entries(kvs), count, more, revision, next: Ok(None) }
    }
}

impl gocore_etcd_kv_listing {
    /// A listing that was read with `range`. It remembers the range of the next page.
    pub(crate) fn from_page(listing: Listing, range: &Range) -> Self {
        let next = range.next_page(&listing);
        Self { next, ..listing.into() }
    }

    pub(crate) fn next_page(&self) -> Result<Option<Range>> {
        self.next.clone()
    }
}

/// The number of entries in the listing.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_len(listing: *const gocore_etcd_kv_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.entries.len())
}

/// The entry at `index`, or NULL beyond the last.
///
/// Ownership: borrowed from `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_entry(
    listing: *const gocore_etcd_kv_listing,
    index: usize,
) -> *const gocore_etcd_kv_entry {
    read_handle_or(listing, ptr::null(), |listing| entry_at(&listing.entries, index))
}

/// The number of keys in the range, regardless of the limit. A later page counts only the keys from that page on.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_count(listing: *const gocore_etcd_kv_listing) -> u64 {
    read_handle_or(listing, 0, |listing| listing.count)
}

/// Whether there are more keys than the limit allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_more(listing: *const gocore_etcd_kv_listing) -> bool {
    read_handle_or(listing, false, |listing| listing.more)
}

/// The revision at which the keys were read: the one that the range names, or else the store's current one. All pages
/// have that of the first. A watch that starts after it misses no change.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_revision(listing: *const gocore_etcd_kv_listing) -> i64 {
    read_handle_or(listing, 0, |listing| listing.revision)
}

/// Frees a listing and its entries. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_kv_listing_free(listing: *mut gocore_etcd_kv_listing) {
    out::free(listing);
}
