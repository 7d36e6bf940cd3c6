//! Decides which keep-alive stream renews a lease. No I/O.
//!
//! The server processes the renewals of a stream one after the other. So leases for different purposes have different
//! streams, and ten thousand registrations cannot delay a lock. A client's first few cannot delay each other.

use std::time::Duration;

use super::LeasePurpose;
use crate::transport::timing::{MIN_SHARED_TTL, MIN_SHARED_TTL_OF_REGISTRATION};

/// 896 is 7/8 of 1,024: with one more entry, the hash table would double in size.
pub(super) const LEASES_PER_STREAM: usize = 896;

const MAX_FEW_LEASES: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StreamKind {
    /// A few leases with long TTLs, of any purpose. Only this stream may share the socket of the client's other traffic.
    Few,
    Many(LeasePurpose),
    /// One lease, whose renewal has made another stream fail twice. The stream ends with it.
    Alone,
}

impl StreamKind {
    /// The kind for a new lease, if the stream of the first few has `few_count` leases.
    pub(super) fn of(purpose: LeasePurpose, ttl: Duration, few_count: usize) -> Self {
        let min_ttl = if purpose.ends_at_deadline() { MIN_SHARED_TTL } else { MIN_SHARED_TTL_OF_REGISTRATION };
        if ttl >= min_ttl && few_count < MAX_FEW_LEASES { Self::Few } else { Self::Many(purpose) }
    }
}

#[cfg(test)]
mod tests;
