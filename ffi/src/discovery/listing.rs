//! Discovery: listings
//!
//! The results of discovery. Listings are plain values: they belong to no client and outlive it.

use std::ffi::c_char;
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::Instances;
use gocore_etcd_core::bridge::SharedInstances;

use crate::common::args::read_handle_or;
use crate::common::error::gocore_etcd_error;
use crate::common::out::{self, OutValue, StringLentToC};
use crate::descriptor::gocore_etcd_instance;

/// The instances of a service, sorted by id.
///
/// Ownership: the caller frees a listing that a call or gocore_etcd_instance_listing_clone returned with
/// gocore_etcd_instance_listing_free. A callback borrows the one that it receives. Threads: any number may read it at
/// once.
pub struct gocore_etcd_instance_listing(Arc<Content>);

/// The content, shared by all clones.
struct Content {
    instances: Vec<gocore_etcd_instance>,
    revision: i64,
    /// The entries that could not be read, with their keys.
    problems: Vec<(StringLentToC, gocore_etcd_error)>,
}

impl From<Instances> for gocore_etcd_instance_listing {
    fn from(Instances { instances, revision, problems }: Instances) -> Self {
        let problems = problems.into_iter().map(|problem| (problem.key.into(), problem.error.into()));
        let instances = instances.into_iter().map(Into::into).collect();
        Self(Arc::new(Content { instances, revision, problems: problems.collect() }))
    }
}

/// The listing of a `gocore_etcd_service_view`.
impl From<SharedInstances> for gocore_etcd_instance_listing {
    fn from(instances: SharedInstances) -> Self {
        let instances = instances.map(|instance| instance.converted());
        Self(Arc::new(Content { instances, revision: 0, problems: Vec::new() }))
    }
}

/// The number of instances.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_len(listing: *const gocore_etcd_instance_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.instances.len())
}

/// The instance at `index`, or NULL beyond the last.
///
/// Ownership: borrowed from `listing`; gocore_etcd_instance_clone keeps it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_instance(
    listing: *const gocore_etcd_instance_listing,
    index: usize,
) -> *const gocore_etcd_instance {
    read_handle_or(listing, ptr::null(), |listing| listing.0.instances.get(index).map_or(ptr::null(), ptr::from_ref))
}

/// The revision of the store at which the instances were read. 0 for the listing of a view, see
/// gocore_etcd_service_view_revision.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_revision(listing: *const gocore_etcd_instance_listing) -> i64 {
    read_handle_or(listing, 0, |listing| listing.0.revision)
}

/// The number of entries that could not be read, because any client with write access can write any value there. For a
/// view it is 0, and the log reports such entries.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_problems_len(listing: *const gocore_etcd_instance_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.problems.len())
}

/// The error of unreadable entry number `index` (MALFORMED), or NULL beyond the last.
///
/// Ownership: borrowed from `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_problem(
    listing: *const gocore_etcd_instance_listing,
    index: usize,
) -> *const gocore_etcd_error {
    read_handle_or(listing, ptr::null(), |listing| {
        listing.0.problems.get(index).map_or(ptr::null(), |(_, problem)| ptr::from_ref(problem))
    })
}

/// The key of unreadable entry number `index`, or NULL beyond the last. `*len` (which may be NULL) is its length. Bytes
/// that are not UTF-8 are replaced.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_problem_key(
    listing: *const gocore_etcd_instance_listing,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(listing, ptr::null(), |listing| {
        listing.0.problems.get(index).map_or(ptr::null(), |(key, _)| key.as_ptr_and_len(&len))
    })
}

/// A second handle of the same listing, for a callback that wants to keep it. The content is shared, not copied.
/// Returns NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_instance_listing_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_clone(
    listing: *const gocore_etcd_instance_listing,
) -> *mut gocore_etcd_instance_listing {
    read_handle_or(listing, ptr::null_mut(), |listing| out::into_raw(gocore_etcd_instance_listing(listing.0.clone())))
}

/// Frees a listing and its instances. Listings that a callback borrows must not be freed. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_listing_free(listing: *mut gocore_etcd_instance_listing) {
    out::free(listing);
}

/// The names of services, sorted.
///
/// Ownership: freed with gocore_etcd_service_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_service_listing(Vec<StringLentToC>);

impl From<Vec<String>> for gocore_etcd_service_listing {
    fn from(names: Vec<String>) -> Self {
        Self(names.into_iter().map(Into::into).collect())
    }
}

/// The number of services.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_listing_len(listing: *const gocore_etcd_service_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The name of the service at `index`, or NULL beyond the last. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `listing`. It ends with NUL, and contains further NULs only if
/// another program has written them.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_listing_name(
    listing: *const gocore_etcd_service_listing,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(listing, ptr::null(), |listing| {
        listing.0.get(index).map_or(ptr::null(), |name| name.as_ptr_and_len(&len))
    })
}

/// Frees a listing and its names. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_listing_free(listing: *mut gocore_etcd_service_listing) {
    out::free(listing);
}
