//! Asks etcd for the remaining TTL of leases that were renewed through its gRPC proxy.
//!
//! The proxy gives a late response to whichever renewal waits, so the response does not show when etcd has renewed the
//! lease. Counted from a newer renewal, the local deadline would pass after etcd has chosen another owner.

use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};

use super::Lease;
use crate::base::error::Result;
use crate::base::time::{Deadline, SuspendAwareInstant};
use crate::transport::wire::LeaseTimeToLiveRequest;
use crate::transport::{Call, CallKind, Transport};

/// What etcd has said about a lease after a renewal.
#[derive(Clone, Copy, Debug)]
pub(super) struct Confirmation {
    pub(super) id: i64,
    pub(super) renewal_sent_at: SuspendAwareInstant,
    /// etcd keeps the lease at least until then. It rounds the TTL down to seconds.
    pub(super) kept_until: SuspendAwareInstant,
}

/// The requests in flight. Each ends at the deadline of its lease at the latest.
#[derive(Default)]
pub(super) struct Confirmations(FuturesUnordered<BoxFuture<'static, Result<Confirmation>>>);

impl Confirmations {
    pub(super) fn request(&mut self, transport: Transport, lease: &Lease, renewal_sent_at: SuspendAwareInstant) {
        let id = lease.id();
        let deadline = Deadline::after(lease.remaining());
        let asking = async move {
            let call = Call { op: "lease.keep_alive", key: &[], deadline, kind: CallKind::Read, sent: None };
            let asked_at = SuspendAwareInstant::now();
            let response = transport.call(call, &LeaseTimeToLiveRequest { id, keys: false }).await?;
            // It is negative if the lease is gone, which the next renewal reports.
            let remaining = Duration::from_secs(u64::try_from(response.ttl).unwrap_or(0));
            Ok(Confirmation { id, renewal_sent_at, kept_until: asked_at.plus(remaining) })
        };
        self.0.push(asking.boxed());
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Waits for the next answer; forever if there is no request.
    ///
    /// # Cancel safety
    /// Safe.
    pub(super) async fn next(&mut self) -> Result<Confirmation> {
        match self.0.next().await {
            Some(answer) => answer,
            None => std::future::pending().await,
        }
    }
}
