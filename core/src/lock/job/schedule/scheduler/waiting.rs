//! The loop of a scheduler between two runs: it reads the job's keys, and waits until there is a reason to read again.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::Scheduler;
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::time::Backoff;
use crate::client::job_roster::clock::now;
use crate::lock::job::Run;
use crate::lock::job::record::{Period, Verdict};
use crate::lock::job::schedule::OP;
use crate::lock::job::store::{JobStore, StoredControl};
use crate::protocol::kv_client::{KeyValue, KvClient};

/// The pause after a request has failed.
const MIN_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(10);

impl Scheduler {
    /// # Errors
    /// Closed, and a refusal of the first reads.
    pub(super) async fn keep_trying(&self, store: &JobStore) -> Result<Arc<Run>> {
        let mut revisions = self.schedule_revisions(&store.client)?;
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        let mut last_failure = None;
        loop {
            match self.start_or_wait(store, &mut revisions).await {
                Ok(Some(run)) => return Ok(run),
                Ok(None) => {
                    last_failure = None;
                    backoff.reset();
                }
                Err(error) if self.is_ended_by(&error) => return Err(error),
                Err(error) => {
                    if last_failure.replace(error.kind()) != Some(error.kind()) {
                        tracing::warn!(job = self.name, %error, "a job cannot start for now; trying again");
                    }
                    backoff.pause().await;
                }
            }
        }
    }

    fn is_ended_by(&self, error: &Error) -> bool {
        let is_refusal = !error.is_retryable() && error.kind() != ErrorKind::Malformed;
        error.kind() == ErrorKind::Closed
            || is_refusal && self.ends_at_refusal && !self.has_begun.load(Ordering::Relaxed)
    }

    /// Reads the record and the schedule. Then it claims a period, or waits until there is a reason to read again.
    async fn start_or_wait(&self, store: &JobStore, revisions: &mut watch::Receiver<i64>) -> Result<Option<Arc<Run>>> {
        let kv_client = store.client.kv_client().clone().with_op(OP);
        revisions.mark_unchanged();
        let (stored, schedule) = store.read_both(&kv_client).await?;
        let last = stored.record.as_ref();
        let time = now();
        let next = self.schedule.times.next_after(time);
        let mut is_known_free = false;
        if !self.has_begun.load(Ordering::Relaxed) {
            // This shows a missing permission, which would otherwise wait for the first due time.
            is_known_free = self.holder(store).await?.is_none();
            self.has_begun.store(true, Ordering::Relaxed);
            tracing::info!(job = self.name, next = self.schedule.times.describe(next), "a job is scheduled");
        }
        let period = Period { due: self.schedule.times.latest(time), now: time, retry: false };
        self.report(last, &schedule.control, !is_known_free && last.is_some_and(|last| last.due >= period.due));
        if let Some(last) = last
            && let Verdict::DueInFuture(by) = period.verdict_after(last)
        {
            return Err(store.due_in_future_error(OP, last, by));
        }
        if self.declare(store, &kv_client, &schedule).await {
            return Ok(None);
        }
        locked(&self.plan).note_stored(&schedule.control, &self.schedule.given);
        let pending = locked(&self.plan).pending(time, last);
        let seen_revision = schedule.revision;
        // Returns whether the time has come.
        let mut sleep_until = async |end| {
            tokio::select! {
                () = store.client.job_roster().clock.sleep_between(time, end) => true,
                () = until_other_than(seen_revision, revisions) => false,
            }
        };
        if let Some(due) = pending {
            if let Some(holder) = self.holder(store).await? {
                let token = holder.create_revision;
                // Any other holder is probably about to claim the period, or to release the lock.
                if last.is_some_and(|last| last.token == token && last.end.is_none() && last.due < due) {
                    self.warn_of_holder(token);
                }
                tokio::select! {
                    () = store.client.watches().wait_until_gone_from_now(&holder.key, token, Some(token)) => {}
                    is_due = sleep_until(next) => if is_due { self.warn_of_holder(token) },
                }
            } else {
                let earliest = locked(&self.plan).earliest_start(due, time, last);
                if earliest > time {
                    sleep_until(next.min(earliest)).await;
                } else if let Some(run) = self.start(store, due, &stored, &schedule).await? {
                    return Ok(Some(run));
                }
            }
        } else {
            sleep_until(next).await;
        }
        let delay = locked(&self.plan).delay(now(), last, fastrand::f64());
        sleep(Duration::from_millis(delay)).await;
        Ok(None)
    }

    /// Stores this schedule at the start, and if there is none. So two versions of a program never take turns. Returns
    /// whether to read again. A failure, as at a full database, stops nothing: the next claim stores it too.
    async fn declare(&self, store: &JobStore, kv_client: &KvClient, stored: &StoredControl) -> bool {
        let is_stored = stored.control.since(&self.schedule.given).is_some();
        let has_declared = self.has_declared.fetch_or(is_stored, Ordering::Relaxed);
        if is_stored || (has_declared && stored.control.schedule.is_some()) {
            return false;
        }
        let control = stored.control.with_schedule(&self.schedule.given, if has_declared { now() } else { self.began });
        match store.replace_control(kv_client, stored.revision, &control).await {
            Ok(is_written) => {
                self.has_declared.fetch_or(is_written, Ordering::Relaxed);
                true
            }
            Err(error) => {
                tracing::debug!(job = self.name, %error, "storing a schedule failed");
                false
            }
        }
    }

    /// The key of whoever holds the job's lock.
    async fn holder(&self, store: &JobStore) -> Result<Option<KeyValue>> {
        let key = store.client.keyspace().lock_key(&self.name);
        store.client.contender_queue().owner(OP, &key, store.client.kv_client().deadline()).await
    }
}

/// Waits until the watch reports a revision of the schedule other than `seen`.
async fn until_other_than(seen: i64, revisions: &mut watch::Receiver<i64>) {
    while revisions.changed().await.is_ok() {
        if *revisions.borrow_and_update() != seen {
            return;
        }
    }
    // The scheduler has left, and its caller is about to drop this.
    std::future::pending().await
}
