//! Enters the queue of a lock or election: puts the contender's key once, also if responses are lost.
//!
//! The fence is the mod revision of the session's record, a key under the session's lease. Raising it makes all earlier
//! transactions of the session fail (see [`crate::lock_session`]).

use super::{EnterResult, QueueEntry};
use crate::error::{Error, ErrorKind, Result};
use crate::kv_client::{Cmp, Compare, KeyValue, Op, OpResult, Txn, WRITE_RESPONSE_TIMEOUT};
use crate::lease_client::LEASE_NOT_FOUND;
use crate::lock_queue::AcquireRequest;
use crate::lock_queue::withdrawal::Presence;
use crate::lock_session::Session;
use crate::time::Deadline;
use crate::transport::CallKind;

/// After more lost responses than this in a row, return an error instead of trying again: the network is not the cause.
const MAX_LOST_RESPONSES: u32 = 4;

impl QueueEntry {
    /// Puts the key, or finds that an earlier attempt whose response was lost has put it.
    pub(crate) async fn enter(&mut self, request: AcquireRequest<'_>) -> Result<EnterResult> {
        let sessions = self.client_state.sessions.clone();
        let kv_client = self.client_state.kv_client.clone().with_op(request.op).with_deadline(request.deadline);
        let (_slot, deadline) =
            kv_client.acquire_slot(sessions.queue_entry_limit()).await.map_err(|error| error.with_key(request.key))?;
        // Only the first attempt has the short timeout, so that a slow cluster gets the full time afterwards.
        let mut attempt = kv_client.clone().with_deadline(deadline.min(Deadline::after(WRITE_RESPONSE_TIMEOUT)));
        let mut lost_responses = 0;
        loop {
            let session = self.session()?;
            let fence = session.fence();
            if !session.lease().is_held() {
                return Err(session.lost_error(request.op, request.key));
            }
            let txn = self.enter_txn(session, fence, request);
            let previous_presence = std::mem::replace(&mut self.presence, Presence::Unknown);
            let result = match attempt.commit(txn, CallKind::Write).await {
                Ok(result) => result,
                Err(error) if !error.maybe_applied() => {
                    self.presence = previous_presence;
                    if error.is_retryable() && !deadline.has_passed() {
                        // No endpoint could be reached within the short timeout.
                        attempt = kv_client.clone().with_deadline(deadline);
                        continue;
                    }
                    return Err(error.with_key_if_missing(request.key));
                }
                // The server has answered, so nothing can be applied later. But a full store reports this error also
                // for a write that it has applied.
                Err(error) if error.kind() == ErrorKind::ResourceExhausted => {
                    let found = kv_client.get(self.key.as_str().into()).await;
                    let lease = self.session()?.lease().id();
                    match found.map(|found| found.filter(|found| found.lease == lease)) {
                        Ok(None) => self.presence = previous_presence,
                        Ok(Some(mine)) => {
                            self.presence = Presence::CreatedAt(mine.create_revision);
                            return Ok(EnterResult { revision: mine.create_revision, predecessors: None });
                        }
                        // Dropping the entry withdraws the key.
                        Err(why) => tracing::debug!(%why, key = self.key, "it is unknown whether the key exists"),
                    }
                    return Err(error
                        .with_key_if_missing(request.key)
                        .with_maybe_applied(self.presence == Presence::Unknown));
                }
                Err(error) => {
                    lost_responses += 1;
                    if lost_responses > MAX_LOST_RESPONSES {
                        return Err(error.with_key_if_missing(request.key));
                    }
                    attempt = kv_client.clone();
                    tracing::debug!(%error, key = self.key, "the response was lost: raising the fence");
                    self.raise_fence(request).await?;
                    // No older transaction can be applied any more. The next attempt shows whether one was.
                    continue;
                }
            };
            let session = self.session()?;
            if !session.lease().is_held() {
                return Err(session.lost_error(request.op, request.key));
            }
            let mut results = result.results.into_iter().map(OpResult::into_kvs);
            let entered = if result.succeeded {
                EnterResult { revision: result.revision, predecessors: Some(results.flatten().collect()) }
            } else {
                let mut next = || results.next().unwrap_or_default();
                match self.handle_failed_compare(fence, next().pop(), next().pop(), request)? {
                    Some(revision) => EnterResult { revision, predecessors: None },
                    None => continue,
                }
            };
            self.presence = Presence::CreatedAt(entered.revision);
            return Ok(entered);
        }
    }

    /// The transaction that puts our key and reads its predecessors. It succeeds only if the session's record has the
    /// mod revision `fence` and our key is absent.
    fn enter_txn(&self, session: &Session, fence: i64, request: AcquireRequest<'_>) -> Txn {
        // These reads must come before the put, otherwise they would return our own key.
        let reading =
            request.mode.predecessor_ranges(&self.queue, 0).into_iter().map(Op::Get).fold(Txn::new(), Txn::then);
        reading
            .when(Compare::mod_revision(session.record_key(), Cmp::Equal, fence))
            .when(Compare::absent(self.key.as_str()))
            .then(Op::put_under(self.key.as_str(), request.value, session.lease().id()))
            // With values, because etcd 3.7 omits the lease of keys that are read without values.
            .otherwise(Op::get(self.key.as_str()))
            .otherwise(Op::get(session.record_key()))
    }

    /// Handles a transaction whose conditions did not hold. If our key already exists, returns its create revision. If
    /// the fence or our key's name has changed, returns None: try again.
    fn handle_failed_compare(
        &mut self,
        fence: i64,
        mine: Option<KeyValue>,
        record: Option<KeyValue>,
        request: AcquireRequest<'_>,
    ) -> Result<Option<i64>> {
        let session = self.session()?;
        let lease = session.lease().id();
        // The session's record is gone, was overwritten, or is older than we have seen it (a restored cluster). It no
        // longer works as a fence.
        let Some(record) = record.filter(|record| record.lease == lease && record.mod_revision >= fence) else {
            session.lease().mark_lost("its record is gone");
            return Err(session.lost_error(request.op, request.key));
        };
        match mine {
            // The key is ours only if it is under our lease, because any client may write a key with that name.
            Some(mine) if mine.lease == lease && record.mod_revision == fence => Ok(Some(mine.create_revision)),
            Some(mine) if mine.lease != lease => {
                self.presence = Presence::Absent;
                self.reserve_another_key(request);
                Ok(None)
            }
            // Another contender of this session has raised the fence.
            _ => {
                session.update_fence(record.mod_revision);
                Ok(None)
            }
        }
    }

    async fn raise_fence(&self, request: AcquireRequest<'_>) -> Result<()> {
        let session = self.session()?;
        let raised = tokio::select! {
            biased;
            () = self.client_state.tasks.closing() => Err(Error::closed(request.op)),
            raised = session.raise_fence(request.deadline) => raised,
        };
        raised.map_err(|error| match error.kind() {
            ErrorKind::NotFound => {
                session.lease().mark_lost(LEASE_NOT_FOUND);
                session.lost_error(request.op, request.key)
            }
            // Dropping the entry withdraws the key, but that may not have happened yet.
            _ => error.with_op(request.op).with_key(request.key).with_maybe_applied(true),
        })
    }

    /// Another client wrote a key with our name that is not under our lease. The name is not reused until the session
    /// ends.
    fn reserve_another_key(&mut self, request: AcquireRequest<'_>) {
        if let Some((session, reservation)) = &mut self.session_and_reservation {
            let another = session.reserve_key(&request.mode.key_prefix(&self.queue));
            std::mem::replace(reservation, another).keep_reserved();
            self.key = reservation.key();
        }
    }
}
