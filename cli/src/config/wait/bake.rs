//! `--bake`: watches the instances for a time, and then asks whether the change is still stored, and whether enough of
//! them run with it.

use std::collections::BTreeSet;
use std::time::Duration;

use gocore_etcd_core::config::engine::{Outcome, Renewals, Report, Reports, Rollout, Saved};
use tokio::time::Instant;

use super::Waiter;
use crate::config::reports::{Progress, RENEWAL_TIMEOUT};
use crate::config::verdict::{BakeResult, Verdict};
use crate::failure::{CliResult, print_message};

/// Within this time, a running program is seen to renew its lease. The report of a dead one may take longer to expire.
const RENEWAL_TIME: Duration = Duration::from_secs(8);

/// What is known about the leases at the end of a bake.
#[derive(Default)]
struct Liveness {
    renewals: Renewals,
    /// The ids of the instances that must renew their lease or end. A crash loop has no last instance to wait for.
    awaited: BTreeSet<String>,
}

impl Liveness {
    fn await_all(&mut self, rollout: &Rollout) {
        self.awaited = rollout.reporting().map(|(report, _)| report.id.clone()).collect();
    }

    fn running(&self, rollout: &Rollout) -> usize {
        count_with_change(rollout, |report| self.renewals.is_renewed(report.lease))
    }

    /// The awaited instances that still report, but have not renewed their lease.
    fn open<'a>(&self, rollout: &'a Rollout) -> BTreeSet<&'a String> {
        let is_open = |it: &&Report| self.awaited.contains(&it.id) && !self.renewals.is_renewed(it.lease);
        rollout.reporting().map(|(report, _)| report).filter(is_open).map(|report| &report.id).collect()
    }
}

fn count_with_change(rollout: &Rollout, runs: impl Fn(&Report) -> bool) -> usize {
    rollout.reporting().filter(|(report, has_applied)| *has_applied && runs(report)).count()
}

impl Waiter<'_> {
    /// Continues the wait for the instances' decisions. If that `is_overdue`, the change cannot succeed any more.
    pub(super) async fn bake(
        &mut self,
        saved: &Saved,
        mut rollout: Rollout,
        time: Duration,
        is_overdue: bool,
    ) -> CliResult<Verdict> {
        let is_baked = rollout.is_applied() && !is_overdue;
        if is_baked {
            self.watch_for(time, &mut rollout).await?;
        }
        let (timeout, renewal_time) =
            if is_baked { (self.goal.timeout, RENEWAL_TIMEOUT) } else { (Duration::ZERO, RENEWAL_TIME) };
        let liveness = self.wait_for_renewals(&mut rollout, timeout, renewal_time).await?;
        let (min_instances, at_save) = (self.goal.min_instances, self.running_at_save);
        if rollout.has_failed() {
            // A rollback does not wait for renewals. Instances that have started since the save may be a crash loop.
            let running = count_with_change(&rollout, |it| {
                self.at_save.contains(&it.id) || liveness.renewals.is_renewed(it.lease)
            });
            let verdict = Verdict::new(&rollout, min_instances, is_overdue, self.live.is_disconnected(), |_| true);
            return Ok(verdict.after_bake(false, running, BakeResult { at_save, ..BakeResult::default() }));
        }
        if self.has_ended_all(&rollout) {
            print_message("no instance has run for the whole --wait-timeout; raise it if a restart takes longer");
        }
        let is_stored = match Reports(self.live.source).is_still_stored(saved).await {
            Err(error) if error.is_retryable() => None,
            is_stored => Some(is_stored?),
        };
        let is_disconnected = is_stored.is_none() || self.live.is_disconnected();
        let (running, open, enough) = (liveness.running(&rollout), liveness.open(&rollout), self.goal.enough());
        let result = BakeResult {
            at_save,
            is_overwritten: is_stored == Some(false),
            has_lost_instances: !is_disconnected && self.can_blame_change(&rollout) && running + open.len() < enough,
        };
        let is_applied =
            is_baked && rollout.is_applied() && open.is_empty() && running >= enough && is_stored == Some(true);
        let verdict = Verdict::new(&rollout, min_instances, true, is_disconnected, |it| !open.contains(&it.id));
        Ok(verdict.after_bake(is_applied, running, result))
    }

    /// Whether a lack of instances would be due to the change.
    fn can_blame_change(&self, rollout: &Rollout) -> bool {
        self.running_at_save >= self.goal.enough()
            && !rollout.has_had_outage()
            && rollout.count(Outcome::Superseded) == 0
    }

    /// Whether the change must be undone now, because no instance runs and replacements have had their time.
    fn has_ended_all(&self, rollout: &Rollout) -> bool {
        self.goal.is_guarded
            && self.none_running_since.is_some_and(|since| since.elapsed() >= self.goal.timeout)
            && !self.live.is_disconnected()
            && self.can_blame_change(rollout)
    }

    async fn watch_for(&mut self, time: Duration, rollout: &mut Rollout) -> CliResult<()> {
        let (started, mut progress) = (Instant::now(), Progress::default());
        while !rollout.has_failed()
            && !self.has_ended_all(rollout)
            && let Some(left) = time.checked_sub(started.elapsed())
        {
            progress.show(format!("baking in {} instances, {} s left", rollout.running().count(), left.as_secs() + 1));
            self.follow(rollout).await?;
        }
        Ok(())
    }

    /// Waits until each instance has renewed its lease or has ended. If too few are left, replacements may start within
    /// `timeout`, and then have `renewal_time`.
    async fn wait_for_renewals(
        &mut self,
        rollout: &mut Rollout,
        timeout: Duration,
        renewal_time: Duration,
    ) -> CliResult<Liveness> {
        let (started, mut progress, mut liveness) = (Instant::now(), Progress::default(), Liveness::default());
        let mut is_overdue = false;
        liveness.await_all(rollout);
        while !rollout.has_failed()
            && !self.has_ended_all(rollout)
            && started.elapsed() < timeout.saturating_add(renewal_time)
        {
            let running = liveness.running(rollout);
            let has_enough = running >= self.goal.enough();
            if !is_overdue && started.elapsed() >= timeout {
                is_overdue = true;
                if !has_enough {
                    liveness.await_all(rollout);
                }
            }
            let is_complete = liveness.open(rollout).is_empty() && (is_overdue || (has_enough && rollout.is_settled()));
            if is_complete || (is_overdue && self.live.is_disconnected()) {
                break;
            }
            progress.show(format!("baked; {running} instances have shown that they still run"));
            let leases = rollout.reporting().map(|(report, _)| report.lease).collect();
            self.live.check_renewals(leases, &mut liveness.renewals).await?;
            self.follow(rollout).await?;
        }
        Ok(liveness)
    }
}
