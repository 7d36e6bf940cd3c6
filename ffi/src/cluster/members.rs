//! Members
//!
//! What gocore_etcd_cluster_members and gocore_etcd_cluster_status return. For an `index` beyond the last member, each
//! function returns 0, false or NULL. The version and what follows it are the status: they are zero or empty after
//! gocore_etcd_cluster_members, and for a member that has an error.

use std::ffi::c_char;
use std::ptr;

use gocore_etcd_core::{Member, MemberStatus};

use crate::common::args::read_handle_or;
use crate::common::out::{self, OutValue, StringLentToC};

/// The members of a cluster.
///
/// Ownership: freed with gocore_etcd_member_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_member_listing(Vec<MemberEntry>);

/// A member, with its strings as C needs them.
struct MemberEntry {
    status: MemberStatus,
    name: StringLentToC,
    client_urls: Vec<StringLentToC>,
    peer_urls: Vec<StringLentToC>,
    error: Option<StringLentToC>,
    version: StringLentToC,
    alarms: Vec<StringLentToC>,
}

impl gocore_etcd_member_listing {
    pub(crate) fn from_members(members: Vec<Member>) -> Self {
        let without_status = |member| {
            let mut status = MemberStatus::default();
            status.member = member;
            status
        };
        Self::from_status(members.into_iter().map(without_status).collect())
    }

    pub(crate) fn from_status(members: Vec<MemberStatus>) -> Self {
        let texts = |strings: &[String]| strings.iter().cloned().map(StringLentToC::from).collect();
        let entry = |status: MemberStatus| MemberEntry {
            name: status.member.name.clone().into(),
            client_urls: texts(&status.member.client_urls),
            peer_urls: texts(&status.member.peer_urls),
            error: status.error.clone().map(StringLentToC::from),
            version: status.version.clone().into(),
            alarms: texts(&status.alarms),
            status,
        };
        Self(members.into_iter().map(entry).collect())
    }
}

fn string_or_null(text: Option<&StringLentToC>) -> *const c_char {
    text.map_or(ptr::null(), |text| text.as_ptr_and_len(&OutValue::new(ptr::null_mut())))
}

/// The number of members.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_len(listing: *const gocore_etcd_member_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The id of the member at `index`. etcdctl shows it in hexadecimal digits.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_id(listing: *const gocore_etcd_member_listing, index: usize) -> u64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.member.id))
}

/// Its name. Empty if the member was added and has not started yet.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_name(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| string_or_null(listing.0.get(index).map(|it| &it.name)))
}

/// The URL number `n` that it advertises to clients, or NULL beyond the last.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_client_url(
    listing: *const gocore_etcd_member_listing,
    index: usize,
    n: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| {
        string_or_null(listing.0.get(index).and_then(|it| it.client_urls.get(n)))
    })
}

/// The URL number `n` at which the other members reach it, or NULL beyond the last.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_peer_url(
    listing: *const gocore_etcd_member_listing,
    index: usize,
    n: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| {
        string_or_null(listing.0.get(index).and_then(|it| it.peer_urls.get(n)))
    })
}

/// Whether it is a learner, which does not vote.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_is_learner(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> bool {
    read_handle_or(listing, false, |listing| listing.0.get(index).is_some_and(|it| it.status.member.is_learner))
}

/// Why it has not reported its status. NULL if it has, or was not asked.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_error(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| {
        string_or_null(listing.0.get(index).and_then(|it| it.error.as_ref()))
    })
}

/// Its version of etcd, such as "3.6.5".
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_version(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| string_or_null(listing.0.get(index).map(|it| &it.version)))
}

/// Whether it is the leader.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_is_leader(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> bool {
    read_handle_or(listing, false, |listing| listing.0.get(index).is_some_and(|it| it.status.is_leader))
}

/// The id of the leader that it knows. 0 if it knows none.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_leader(listing: *const gocore_etcd_member_listing, index: usize) -> u64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.leader))
}

/// The revision that it has applied.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_revision(listing: *const gocore_etcd_member_listing, index: usize) -> i64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.revision))
}

/// The size of its database file in bytes. The quota applies to it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_db_size(listing: *const gocore_etcd_member_listing, index: usize) -> i64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.db_size))
}

/// The bytes of that file that are in use. Defragmenting frees the rest.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_db_size_in_use(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> i64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.db_size_in_use))
}

/// The index of the last raft entry that it knows to be committed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_raft_index(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> u64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.raft_index))
}

/// Its raft term, which grows with each election of a leader.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_raft_term(
    listing: *const gocore_etcd_member_listing,
    index: usize,
) -> u64 {
    read_handle_or(listing, 0, |listing| listing.0.get(index).map_or(0, |it| it.status.raft_term))
}

/// The alarm number `n` that it has raised, "NOSPACE" or "CORRUPT", or NULL beyond the last. Each affects the whole
/// cluster. It is shown after an error too. An alarm of a member that was removed is shown for all members.
///
/// Ownership: a string that lives as long as `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_alarm(
    listing: *const gocore_etcd_member_listing,
    index: usize,
    n: usize,
) -> *const c_char {
    read_handle_or(listing, ptr::null(), |listing| string_or_null(listing.0.get(index).and_then(|it| it.alarms.get(n))))
}

/// Frees `listing`. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_member_listing_free(listing: *mut gocore_etcd_member_listing) {
    out::free(listing);
}
