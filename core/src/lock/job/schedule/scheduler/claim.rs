//! Starts a run of a schedule: takes the job's lock, and claims the due time.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::Scheduler;
use crate::base::error::{ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::time::Backoff;
use crate::client::job_roster::clock::now;
use crate::coordination::lock_queue::Owner;
use crate::lock::Lock;
use crate::lock::job::hand_back::Claim;
use crate::lock::job::record::{Period, Record};
use crate::lock::job::schedule::OP;
use crate::lock::job::store::{ControlStep, JobStore, ReplaceOutcome, Replacement, StoredControl, StoredRecord};
use crate::lock::job::{Run, lock_request};

/// The pause after a claim has got no response.
const MIN_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// A run that starts later than this, in milliseconds, is logged as late.
const LATE: u64 = 60_000;

impl Scheduler {
    /// Claims the due time, if the record is still `stored` and the schedule is still `schedule`. So no attempt starts
    /// beyond the limit, and none after a pause.
    pub(super) async fn start(
        &self,
        store: &JobStore,
        due: u64,
        stored: &StoredRecord,
        schedule: &StoredControl,
    ) -> Result<Option<Arc<Run>>> {
        let client = &store.client;
        let key = client.keyspace().lock_key(&self.name);
        let request = lock_request(OP, &key, self.ttl, client.kv_client().deadline());
        let Some(owner) = client.contender_queue().try_acquire(request).await? else { return Ok(None) };
        if !client.job_roster().admit(owner.handle()) {
            return Ok(None);
        }
        *locked(&self.last_owner) = Some(owner.handle());
        let lock = Arc::new(Lock::new(owner, client.clone()));

        let record = Record::claim(Period { due, now: now(), retry: true }, lock.token(), stored.record.as_ref());
        let record = Record { scheduled: true, request: schedule.control.request, ..record };
        let after = schedule.control.after_claim(&self.schedule.given, &record);
        let step = ControlStep { seen: schedule.revision, new: (after != schedule.control).then_some(&after) };
        let replacement = Replacement { revision: stored.revision, record: &record, control: Some(step) };

        let settled = CancellationToken::new();
        let claim = Claim {
            record: record.clone(),
            times: self.schedule.given.clone(),
            replaced: stored.clone(),
            control_revision: schedule.revision,
        };
        claim.hand_back_unless_begun(store.clone(), lock.clone(), settled.clone());
        let settle_on_drop = settled.drop_guard();
        let revision = match claim_until_answered(store, lock.owner(), replacement).await {
            Ok(ReplaceOutcome::StoredAt(revision)) => revision,
            Err(error) if error.maybe_applied() || error.kind() == ErrorKind::Closed => return Err(error),
            refused => {
                // There is nothing to hand back.
                lock.owner().handle().count_work_as_begun();
                return refused.map(|_| None);
            }
        };

        locked(&self.plan).note_start(&record);
        self.log_start(&record);
        let run = Arc::new(Run::new(store.clone(), lock, record, revision, settle_on_drop.disarm()));
        client.tasks().spawn(self.overruns.clone().watch(&run, client.job_roster().clone()));
        Ok(Some(run))
    }

    fn log_start(&self, run: &Record) {
        let due = self.schedule.times.describe(run.due);
        if run.attempt == 1 && run.request.is_none() && run.started > run.due.saturating_add(LATE) {
            tracing::warn!(job = self.name, due, "a job starts late");
        } else {
            tracing::info!(job = self.name, due, attempt = run.attempt, "a job starts");
        }
    }
}

/// A claim without a response may have used up the only attempt. So this asks again for as long as the lock is held.
async fn claim_until_answered(store: &JobStore, owner: &Owner, claim: Replacement<'_>) -> Result<ReplaceOutcome> {
    let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
    let mut maybe_applied = false;
    loop {
        let error = match store.claim(OP, owner, claim, store.client.kv_client().deadline()).await {
            Ok(outcome) => return Ok(outcome),
            Err(error) => error,
        };
        maybe_applied |= error.maybe_applied();
        if !(maybe_applied && error.is_retryable() && owner.is_held()) {
            return Err(error.with_maybe_applied(maybe_applied));
        }
        tracing::debug!(job = store.name, %error, "claiming a period failed; trying again");
        backoff.pause().await;
    }
}
