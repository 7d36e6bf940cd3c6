//! Election: a leader
//!
//! The leader of an election, as every client sees it. Leaders are plain values: they belong to no client and outlive
//! it.

use std::ffi::c_char;
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::Leader;

use crate::common::args::read_handle_or;
use crate::common::out::{self, OutValue, StringLentToC};

/// The leader of an election.
///
/// Ownership: the caller frees a leader that a call or gocore_etcd_leader_clone returned with gocore_etcd_leader_free.
/// A callback borrows the one that it receives. Threads: any number may read it at once.
pub struct gocore_etcd_leader(Arc<Content>);

/// The content, shared by all clones.
struct Content {
    identity: StringLentToC,
    token: i64,
    revision: i64,
}

impl From<Leader> for gocore_etcd_leader {
    fn from(Leader { identity, token, revision, .. }: Leader) -> Self {
        Self(Arc::new(Content { identity: identity.into(), token, revision }))
    }
}

/// What the leader proclaimed last; before that, the identity it campaigned with. `*len` (which may be NULL) is its
/// length.
///
/// Ownership: a UTF-8 string that lives as long as `leader`. It ends with NUL, and contains further NULs only if
/// another program has written them.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leader_identity(leader: *const gocore_etcd_leader, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(leader, ptr::null(), |leader| leader.0.identity.as_ptr_and_len(&len))
}

/// The leader's fencing token: see gocore_etcd_leadership_token.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leader_token(leader: *const gocore_etcd_leader) -> i64 {
    read_handle_or(leader, 0, |leader| leader.0.token)
}

/// The revision at which the identity was written. It equals the token until the leader proclaims another identity.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leader_revision(leader: *const gocore_etcd_leader) -> i64 {
    read_handle_or(leader, 0, |leader| leader.0.revision)
}

/// A second handle of the same leader, for a callback that wants to keep it. The content is shared, not copied. Returns
/// NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_leader_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leader_clone(leader: *const gocore_etcd_leader) -> *mut gocore_etcd_leader {
    read_handle_or(leader, ptr::null_mut(), |leader| out::into_raw(gocore_etcd_leader(leader.0.clone())))
}

/// Frees a leader. Leaders that a callback borrows must not be freed. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_leader_free(leader: *mut gocore_etcd_leader) {
    out::free(leader);
}
