//! The metrics and warnings about what a scheduler has read.

use std::sync::atomic::Ordering;

use super::Scheduler;
use crate::base::sync::locked;
use crate::lock::job::control::Control;
use crate::lock::job::record::Record;

impl Scheduler {
    /// `may_be_on_time`: whether `last` is for the latest due time, and may still hold the lock.
    pub(super) fn report(&self, last: Option<&Record>, control: &Control, may_be_on_time: bool) {
        let since = control.since(&self.schedule.given);
        let success = last.and_then(|last| self.last_success(last, may_be_on_time));
        if let Some(seat) = &*locked(&self.seat) {
            seat.record_metrics(since.unwrap_or(self.began) / 1000, success.map(|time| time / 1000));
        }
        if let Some((last, since)) = last.zip(since) {
            self.warn_of_other_zone(last, since);
        }
    }

    /// A job that has only been seen to go wrong reports 0, so that an alert on the age fires. That includes a run
    /// without a result, unless it `may_be_on_time`.
    fn last_success(&self, last: &Record, may_be_on_time: bool) -> Option<u64> {
        let success = last.runs().find(|run| run.has_succeeded());
        match (success.and_then(|run| Some(run.started.saturating_add(run.end.as_ref()?.duration))), &last.end) {
            (Some(ended), _) => Some(ended),
            // Another host's first attempt may still be in progress.
            (None, None) if may_be_on_time && last.attempt == 1 && !locked(&self.plan).is_own(last) => None,
            _ => Some(0),
        }
    }

    /// Hosts with the same schedule have the same due times, unless their rules for its zone differ.
    fn warn_of_other_zone(&self, last: &Record, since: u64) {
        let is_same_schedule = last.scheduled && last.request.is_none() && last.started >= since;
        if is_same_schedule
            && self.schedule.times.latest(last.due) != last.due
            && !self.has_warned_of_zone.swap(true, Ordering::Relaxed)
        {
            tracing::warn!(
                job = self.name,
                host = last.host,
                "another host has other rules for the job's time zone, so the job can run twice: update tzdata on all \
                 hosts, and restart them"
            );
        }
    }

    pub(super) fn warn_of_holder(&self, token: i64) {
        if self.warned_of.swap(token, Ordering::Relaxed) != token {
            tracing::warn!(job = self.name, "a job is due, but an earlier run or another client still holds its lock");
        }
    }
}
