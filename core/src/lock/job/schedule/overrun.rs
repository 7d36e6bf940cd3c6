//! Watches a run that takes long: it ends the run at its time limit, and warns when it outlasts due times.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join;
use tokio::time::sleep;

use super::due_times::DueTimes;
use crate::client::job_roster::JobRoster;
use crate::client::job_roster::clock::now;
use crate::lock::job::Run;

/// What the runs of one scheduler share.
pub(super) struct Overruns {
    job: String,
    times: DueTimes,
    time_limit: Option<Duration>,
    /// The most due times that a run has outlasted with a warning, since one has ended in time.
    most_outlasted: AtomicU32,
}

impl Overruns {
    pub(super) fn new(job: &str, times: DueTimes, time_limit: Option<Duration>) -> Arc<Self> {
        Arc::new(Self { job: job.to_owned(), times, time_limit, most_outlasted: AtomicU32::new(0) })
    }

    /// Watches a run that has just started, until its lock is gone. The future does not keep the run alive.
    pub(super) fn watch(
        self: Arc<Self>,
        run: &Arc<Run>,
        roster: Arc<JobRoster>,
    ) -> impl Future<Output = ()> + Send + 'static + use<> {
        let (owner, run, started) = (run.owner().handle(), Arc::downgrade(run), now());
        async move {
            let watching = join(self.enforce_time_limit(&run), self.warn_of_outlasting(&run, started, &roster));
            tokio::select! {
                biased;
                () = owner.gone() => {}
                _ = watching => {}
            }
            if now() < self.times.next_after(started) {
                self.most_outlasted.store(0, Ordering::Relaxed);
            }
        }
    }

    async fn enforce_time_limit(&self, run: &Weak<Run>) {
        let Some(limit) = self.time_limit else { return };
        sleep(limit).await;
        if let Some(run) = run.upgrade() {
            run.end_at_time_limit(limit);
        }
    }

    /// Warns when the run has outlasted 1, 2, 4, … due times. A job that is always slow only warns when it gets slower.
    async fn warn_of_outlasting(&self, run: &Weak<Run>, started: u64, roster: &JobRoster) {
        let mut due = started;
        for due_times in 1..u32::MAX {
            // A clock that is set far ahead counts as one due time.
            due = self.times.next_after(due.max(now()));
            roster.clock.sleep_between(0, due).await;
            // The lock may only be kept for the result, as at a full database.
            if run.upgrade().is_none_or(|run| run.has_work_ended()) {
                return;
            }
            if due_times.is_power_of_two() && self.most_outlasted.fetch_max(due_times, Ordering::Relaxed) < due_times {
                let job = self.job.as_str();
                tracing::warn!(
                    job,
                    due_times,
                    "a job is due again, but its run is still in progress; see `time_limit`"
                );
            }
        }
    }
}
