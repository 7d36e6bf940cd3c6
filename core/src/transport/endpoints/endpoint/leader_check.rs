//! Holds back writes after the loss of a member, until a read has shown that etcd has a living leader.
//!
//! The read is that of the probe. The writes for one endpoint share it, and each of them polls it. So it needs no task,
//! also works while the client closes, and is not held up by a caller that is no longer polled.

use std::error::Error as _;
use std::sync::{Arc, Mutex};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared, WeakShared};
use tonic::Status;
use tower::BoxError;

use super::Endpoint;
use crate::base::sync::locked;
use crate::base::time::SuspendAwareInstant;
use crate::transport::endpoints::probe::{self, MAX_RESPONSE_BYTES};
use crate::transport::error_class;
use crate::transport::http2::connection::Connection;
use crate::transport::http2::{failure, grpc};
use crate::transport::timing::SILENCE_TIMEOUT;
use crate::transport::wire::{RangeRequest, Request};

/// Its result is the time at which it was sent.
type Read = BoxFuture<'static, Result<SuspendAwareInstant, Status>>;

/// The newest read, and when it began. It ends when no write waits for it.
#[derive(Default)]
pub(super) struct LeaderCheck(Mutex<Option<(WeakShared<Read>, SuspendAwareInstant)>>);

impl Endpoint {
    /// Returns when a read that was sent after the last loss of a member has been answered.
    ///
    /// # Errors
    /// That of `connection`, or the message with which the member has failed the read.
    ///
    /// # Cancel safety
    /// Safe.
    pub(in crate::transport) async fn wait_for_leader(&self, connection: &Connection) -> Result<(), BoxError> {
        let member_loss = self.target().member_loss();
        while let Some(lost_at) = member_loss.leader_in_doubt_since() {
            match self.read_after(lost_at, connection).await {
                Ok(sent_at) => member_loss.record_read(sent_at),
                Err(status) if status.source().is_some() => return Err(status.into()),
                Err(status) => return Err(status.message().into()),
            }
        }
        Ok(())
    }

    /// The read in flight, or else a new one. A silent one is not shared, because its connection may be stuck.
    fn read_after(&self, lost_at: SuspendAwareInstant, connection: &Connection) -> Shared<Read> {
        let now = SuspendAwareInstant::now();
        let earliest = lost_at.max(now.minus(SILENCE_TIMEOUT + self.target().slowness().get()));
        let mut newest = locked(&self.leader_check.0);
        let recent = newest.as_ref().filter(|(_, began)| *began >= earliest).and_then(|(read, _)| read.upgrade());
        recent.filter(|read| read.peek().is_none()).unwrap_or_else(|| {
            let connection = connection.clone();
            let shared = Arc::clone(&self.shared);
            let read = async move { read(&connection, &shared.probe_key).await }.boxed().shared();
            *newest = read.downgrade().map(|read| (read, now));
            read
        })
    }
}

/// A refusal of the user is an answer too. A member without a leader refuses the read at once, as it would the write.
async fn read(connection: &Connection, key: &[u8]) -> Result<SuspendAwareInstant, Status> {
    connection.establish().await.map_err(failure::unavailable)?;
    let mut head = grpc::head(RangeRequest::METHOD.path);
    grpc::require_leader(head.headers_mut());
    let sent_at = SuspendAwareInstant::now();
    match connection.call_with_head(head, None, &probe::request(key, false), MAX_RESPONSE_BYTES).await {
        Err(status) if !error_class::is_from_serving_etcd(status.message()) => Err(status),
        _ => Ok(sent_at),
    }
}
