//! Deletes the keys of many publishers together while their client closes.
//!
//! A revoke removes one key, and makes etcd write its database to disk. So thousands of them take longer than closing
//! may.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt, join_all};
use tokio::sync::oneshot;

use crate::base::error::{ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::tasks::Tasks;
use crate::base::time::Deadline;
use crate::protocol::kv_client::{Cmp, Compare, KvClient, Op, Txn};
use crate::transport::CallKind;

/// How many keys one transaction deletes. etcd allows 128 operations by default. A client with fewer only revokes.
pub(super) const KEYS_PER_TXN: usize = 100;

/// How long the first key waits for others.
const COLLECTION_TIME: Duration = Duration::from_millis(5);

/// How long closing spends on leases without keys, which may as well expire.
const EMPTY_LEASES_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Removals {
    kv_client: KvClient,
    tasks: Tasks,
    waiting: Mutex<Vec<Removal>>,
    /// Until when leases without keys are revoked.
    deadline: Mutex<Deadline>,
}

#[derive(Debug)]
struct Removal {
    key: Vec<u8>,
    lease: i64,
    /// Dropped if etcd refuses the request.
    done: oneshot::Sender<()>,
}

impl Removals {
    pub(super) fn new(kv_client: KvClient, tasks: Tasks) -> Self {
        let kv_client = kv_client.with_op("client.close").allow_while_closing();
        Self { kv_client, tasks, waiting: Mutex::default(), deadline: Mutex::new(Deadline::NEVER) }
    }

    /// Stops revoking leases without keys after `limit` at the latest. Returns when that ends.
    pub(super) fn limit_empty_leases(&self, limit: Duration) -> Deadline {
        let mut deadline = locked(&self.deadline);
        *deadline = deadline.min(Deadline::after(limit.min(EMPTY_LEASES_TIMEOUT)));
        *deadline
    }

    /// Deletes a key if it is under this lease. Retries while etcd is unavailable, and returns false if etcd refuses it.
    ///
    /// # Cancel safety
    /// The key is still deleted.
    pub(super) async fn delete(self: &Arc<Self>, key: &[u8], lease: i64) -> bool {
        let (done, deleted) = oneshot::channel();
        let is_first = {
            let mut waiting = locked(&self.waiting);
            waiting.push(Removal { key: key.to_vec(), lease, done });
            waiting.len() == 1
        };
        if is_first {
            self.tasks.spawn_surviving_close(self.clone().delete_waiting());
        }
        deleted.await.is_ok()
    }

    async fn delete_waiting(self: Arc<Self>) {
        tokio::time::sleep(COLLECTION_TIME).await;
        let mut waiting = std::mem::take(&mut *locked(&self.waiting));
        let batches = std::iter::from_fn(|| {
            (!waiting.is_empty()).then(|| waiting.split_off(waiting.len().saturating_sub(KEYS_PER_TXN)))
        });
        join_all(batches.map(|batch| self.delete_batch(batch))).await;
    }

    /// Halves the batch if a key has another lease or none, or if the request is too large for etcd. A nested
    /// transaction for each key would need no halving, but old versions of etcd check no permissions in it.
    fn delete_batch(&self, mut batch: Vec<Removal>) -> BoxFuture<'_, ()> {
        async move {
            let has_several = batch.len() > 1;
            let must_halve = match self.commit(&batch).await {
                Ok(succeeded) => !succeeded && has_several,
                Err(error) if has_several && error.kind() == ErrorKind::InvalidArgument => true,
                Err(error) => return tracing::debug!(%error, "keys were not deleted; their leases are revoked instead"),
            };
            if must_halve {
                let other_half = batch.split_off(batch.len() / 2);
                tokio::join!(self.delete_batch(batch), self.delete_batch(other_half));
                return;
            }
            for removal in batch {
                // The publisher has stopped waiting if closing has run out of time.
                let _ = removal.done.send(());
            }
        }
        .boxed()
    }

    /// Returns whether all keys were under their leases, and so are deleted.
    async fn commit(&self, batch: &[Removal]) -> Result<bool> {
        let add = |txn: Txn, Removal { key, lease, .. }: &Removal| {
            txn.when(Compare::lease(&**key, Cmp::Equal, *lease)).then(Op::delete(&**key))
        };
        loop {
            // A late copy finds no key under these leases.
            let committing = self.kv_client.commit(batch.iter().fold(Txn::new(), add), CallKind::Repeatable);
            match self.tasks.background_concurrency_limit(/* awaited */ true).run(committing).await {
                Err(error) if error.is_retryable() => {} // `run` has already paused
                result => return result.map(|result| result.succeeded),
            }
        }
    }
}
