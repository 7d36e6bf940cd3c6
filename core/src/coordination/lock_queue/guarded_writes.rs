//! Commits the transactions of programs, and keeps the guarded writes of each owner in order: once its call has ended,
//! a write cannot take effect after a later one of the same owner.
//!
//! A guard holds for both writes. So each also has the condition that the owner's fence (`lock_session/fence.rs`) was
//! not raised. After a write that got no answer, the next one raises the fence before it is sent.
//!
//! Raising the fence also stops the owner's other writes that are in flight. etcd's answer then shows that they were
//! not applied, so they are sent again. No write waits for another, which its caller might not poll.
//!
//! # Costs
//! One condition for each owner. After a write without an answer, one request and one proposal.

use std::collections::{BTreeSet, HashMap};
use std::mem::take;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};

use super::ContenderQueue;
use crate::base::error::{ErrorKind, Result};
use crate::base::sync::locked;
use crate::coordination::lock_session::Fence;
use crate::protocol::kv_client::{FenceCondition, FenceRaised, KvClient, Txn, TxnOutcome, TxnResult};
use crate::transport::CallKind;

/// A contender's key and its create revision, as in a guard.
type KeyAndToken = (Vec<u8>, i64);

/// The fences of a client's contenders. Clones share them.
#[derive(Clone, Default)]
pub(super) struct WriteFences(Arc<Mutex<HashMap<KeyAndToken, Arc<WriteFence>>>>);

struct WriteFence {
    fence: Fence,
    /// The highest revision of the fence with which a write was sent that got no answer. -1 if there is none.
    unanswered_at: AtomicI64,
}

/// The writes with a guard are kept in order until this is dropped.
pub(super) struct WriteOrder {
    all: WriteFences,
    guard: KeyAndToken,
}

impl WriteFences {
    pub(super) fn insert(&self, guard: KeyAndToken, fence: Fence) -> WriteOrder {
        locked(&self.0).insert(guard.clone(), Arc::new(WriteFence { fence, unanswered_at: AtomicI64::new(-1) }));
        WriteOrder { all: self.clone(), guard }
    }

    /// The fences of the guards of a transaction. The guards of other clients have none here.
    fn of(&self, txn: &Txn) -> Vec<Arc<WriteFence>> {
        let mut guards = BTreeSet::new();
        txn.collect_guards(&mut guards);
        guards.iter().filter_map(|guard| locked(&self.0).get(guard).cloned()).collect()
    }
}

impl Drop for WriteOrder {
    fn drop(&mut self) {
        locked(&self.all.0).remove(&self.guard);
    }
}

impl WriteFence {
    /// The condition for the next write. Raises the fence first if a write without an answer could still pass it.
    async fn next_condition(&self, kv_client: &KvClient) -> Result<FenceCondition> {
        if self.unanswered_at.load(Ordering::Acquire) >= self.fence.revision() {
            match Box::pin(self.fence.raise(kv_client)).await {
                Ok(()) => {}
                // The lease has ended, so the guard stops each write.
                Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Lost) => {}
                Err(error) => {
                    let error = error.append_detail("while stopping an earlier write that got no answer");
                    return Err(error.without_key().with_maybe_applied(false));
                }
            }
        }
        Ok(FenceCondition { key: self.fence.key(), revision: self.fence.revision() })
    }
}

/// A write in flight. Dropping it tells its fences if it may still take effect, also when its call is cancelled.
struct InFlight<'a> {
    /// Each with the revision in the write's condition.
    fences: Vec<(&'a WriteFence, i64)>,
    may_take_effect: AtomicBool,
}

impl InFlight<'_> {
    async fn commit(&self, kv_client: &KvClient, txn: Txn, kind: CallKind) -> Result<TxnResult> {
        let result = kv_client.commit_tracking_sent(txn, kind, &self.may_take_effect).await;
        // A full store may have applied the write, but it has answered. It would refuse to raise the fence, and so stop
        // the guarded deletes that make room.
        let is_unanswered =
            result.as_ref().is_err_and(|error| error.maybe_applied() && error.kind() != ErrorKind::ResourceExhausted);
        self.may_take_effect.store(is_unanswered, Ordering::Relaxed);
        result
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if *self.may_take_effect.get_mut() {
            for (fence, revision) in &self.fences {
                fence.unanswered_at.fetch_max(*revision, Ordering::AcqRel);
            }
        }
    }
}

impl ContenderQueue {
    /// Commits a transaction that a program has built. All its requests share one request timeout.
    ///
    /// # Cancel safety
    /// A write may still be applied, but not after a later one with one of its guards.
    pub(crate) async fn commit(&self, kv_client: KvClient, mut txn: Txn) -> Result<TxnOutcome> {
        let (kind, fences) = match txn.has_writes() {
            true => (CallKind::Write, self.write_fences.of(&txn)),
            false => (CallKind::Read, Vec::new()),
        };
        let deadline = kv_client.deadline();
        let kv_client = kv_client.with_deadline(deadline);
        loop {
            let mut conditions = Vec::with_capacity(fences.len());
            let mut write = InFlight { fences: Vec::new(), may_take_effect: AtomicBool::new(false) };
            for fence in &fences {
                let condition = fence.next_condition(&kv_client).await;
                let condition = condition.map_err(|error| error.with_key_if_missing(txn.first_key()))?;
                write.fences.push((fence, condition.revision));
                conditions.push(condition);
            }
            // Only a fence leads to another attempt.
            let mut attempt = if fences.is_empty() { take(&mut txn) } else { txn.clone() };
            let rewriting = attempt.rewrite(conditions, kv_client.transport().may_have_user());
            match rewriting.outcome(Box::pin(write.commit(&kv_client, attempt, kind)).await?) {
                Ok(outcome) => return Ok(outcome),
                Err(FenceRaised { revisions }) => {
                    fences.iter().zip(revisions).for_each(|(each, revision)| each.fence.record_raised(revision));
                }
            }
        }
    }
}
