//! A run of a job, from the record of its start in etcd until its result is recorded.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::SystemTime;

use super::record::{Record, RunResult, from_unix_millis};
use super::store::{JobStore, ReplaceOutcome};
use crate::error::Result;
use crate::lock::Lock;
use crate::lock_queue::Owner;
use crate::time::SuspendAwareInstant;

/// How many characters of the reason for a failure are stored.
const MAX_REASON_CHARS: usize = 200;

/// A started run of a job. It holds the job's lock, and dereferences to that [`Lock`]: it has a fencing token, guards
/// writes and can be lost.
///
/// End it with [`Run::finish`] or [`Run::fail`]. If it is dropped, unlocked or lost before that, it counts as
/// interrupted.
pub struct Run {
    lock: Arc<Lock>,
    store: JobStore,
    start_record: Record,
    /// The mod revision of the record that started this run.
    revision: i64,
    started: SuspendAwareInstant,
    result_state: tokio::sync::Mutex<ResultState>,
}

/// The progress of recording the result.
#[derive(Default)]
struct ResultState {
    /// The result that the first call of `finish` or `fail` gave. Later calls send the same one, so that they can tell
    /// whether it is already in etcd.
    first_result: Option<RunResult>,
    is_recorded: bool,
}

/// Abandons a run if recording its result fails or is cancelled, as by the timeout of a call in Python or C.
struct AbandonOnDrop<'a>(Option<&'a Run>);

impl Drop for AbandonOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(run) = self.0 {
            tracing::warn!(
                job = run.store.name,
                "a job's result may not be recorded: the run may count as interrupted"
            );
            run.lock.owner().release_in_background();
        }
    }
}

impl Run {
    pub(super) fn new(store: JobStore, owner: Owner, start_record: Record, revision: i64) -> Self {
        let lock = Arc::new(Lock::new(owner, store.client.clone()));
        let started = SuspendAwareInstant::now();
        Self { lock, store, start_record, revision, started, result_state: Default::default() }
    }

    /// The due time that this run is for.
    pub fn due(&self) -> SystemTime {
        from_unix_millis(self.start_record.due)
    }

    /// 1 for the first run of this due time, and more for [retries](super::OnceOptions::retry).
    pub fn attempt(&self) -> u32 {
        self.start_record.attempt
    }

    /// Records that the run has succeeded, and releases the lock. Idempotent: the result of the first call of `finish`
    /// or [`Run::fail`] is the one that counts.
    ///
    /// 2 requests, 2 raft proposals.
    ///
    /// # Errors
    /// Lost if the lock was lost or released before. Unavailable or DeadlineExceeded if etcd is unavailable; the lock
    /// is then released in the background. After an error, the run may count as interrupted.
    ///
    /// # Cancel safety
    /// When the future is dropped, the result may or may not be recorded, and the lock is released in the background.
    pub async fn finish(&self) -> Result<()> {
        Box::pin(self.end("job.finish", None)).await
    }

    /// As [`Run::finish`], but records that the run has failed. The first 200 characters of `reason` are stored.
    ///
    /// # Errors
    /// Same as for [`Run::finish`].
    ///
    /// # Cancel safety
    /// Same as for [`Run::finish`].
    pub async fn fail(&self, reason: &str) -> Result<()> {
        Box::pin(self.end("job.fail", Some(reason.chars().take(MAX_REASON_CHARS).collect()))).await
    }

    /// Records the result, a success if `failure` is None, and releases the lock.
    async fn end(&self, op: &'static str, failure: Option<String>) -> Result<()> {
        let (owner, deadline) = (self.lock.owner(), self.store.client.kv_client().deadline());
        let mut result_state = self.result_state.lock().await;
        if !result_state.is_recorded {
            let duration = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
            let end = result_state.first_result.get_or_insert(RunResult { duration, failure }).clone();
            let record = Record { end: Some(end), ..self.start_record.clone() };
            let mut abandon_on_drop = AbandonOnDrop(Some(self));
            if let ReplaceOutcome::Changed(_) = self.store.replace(op, owner, self.revision, &record, deadline).await? {
                // Another run may have started. The release below reports it if the lock was lost.
                tracing::info!(job = self.store.name, "a job's record changed during its run");
            }
            abandon_on_drop.0.take();
            result_state.is_recorded = true;
        }
        drop(result_state);
        owner.release(op).await
    }

    /// The lock, for a separate handle in C.
    #[cfg(feature = "bridge")]
    pub(crate) fn shared_lock(&self) -> Arc<Lock> {
        self.lock.clone()
    }
}

impl Deref for Run {
    type Target = Lock;

    fn deref(&self) -> &Lock {
        &self.lock
    }
}

impl From<&Run> for crate::kv_client::Guard {
    fn from(run: &Run) -> Self {
        run.guard()
    }
}

impl fmt::Debug for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Run").field("due", &self.due()).field("lock", &self.lock).finish_non_exhaustive()
    }
}
