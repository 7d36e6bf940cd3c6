//! Waits until the running programs have applied a save.

use std::collections::BTreeSet;
use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::engine::{Outcome, Renewals, Report, ReportState, Reports, Rollout, Saved, Target};
use tokio::time::Instant;

use super::reports::{LiveReports, Progress, RENEWAL_TIMEOUT};
use super::verdict::Verdict;
use crate::failure::{self, CliResult, Failure, print_message};

mod bake;
#[cfg(test)]
mod tests;

/// How long the other instances have after a failure, if that is undone. A silent one must not delay the rollback.
const TIME_AFTER_FAILURE: Duration = Duration::from_secs(2);
/// How long another command may take to undo its change after a failure.
pub(super) const UNDO_TIME: Duration = Duration::from_secs(5);
/// How often the stored document is read while another change is waited for.
pub(super) const READ_INTERVAL: Duration = Duration::from_millis(250);
/// How long a rollback waits for the instances that have started since the change. Their reports may be all that is
/// left of a program that crashes at each start.
const TIME_FOR_NEWCOMERS: Duration = Duration::from_secs(2);

/// What counts as a success.
#[derive(Clone, Copy)]
pub(super) struct Goal {
    pub(super) timeout: Duration,
    /// How long the instances must keep running after all have applied the save.
    pub(super) bake: Option<Duration>,
    pub(super) min_instances: usize,
    /// Whether a failure is undone, so that it ends the wait.
    pub(super) is_guarded: bool,
}

impl Goal {
    /// How many instances must run at the end of a bake.
    fn enough(self) -> usize {
        self.min_instances.max(1)
    }
}

/// Follows the reports about a configuration, from before a save.
pub(super) struct Waiter<'a> {
    live: LiveReports<'a>,
    goal: Goal,
    /// The last reports of the instances that have ended while the change ran.
    ended: Vec<Report>,
    /// The ids of the reports at the save.
    at_save: BTreeSet<String>,
    /// How many of their instances had not ended.
    running_at_save: usize,
    /// The number of snapshots at the last look at the reports.
    snapshots: u64,
    /// Since when the reports have shown no instance, without a break.
    none_running_since: Option<Instant>,
}

impl<'a> Waiter<'a> {
    pub(super) fn new(live: LiveReports<'a>, goal: Goal) -> Self {
        Self {
            snapshots: live.snapshots(),
            live,
            goal,
            ended: Vec::new(),
            at_save: BTreeSet::new(),
            running_at_save: 0,
            none_running_since: None,
        }
    }

    /// Waits until a failure after a save can be blamed on that save.
    pub(super) async fn wait_before_guarded_save(&mut self, name: &str) -> CliResult<()> {
        let is_applied = self.wait_for_earlier_change().await?;
        self.wait_for_earlier_crashes(name).await?;
        if !is_applied {
            print_message(&format!(
                "warning: not all instances run with the last change of {name}, which stays; saving on top of it"
            ));
        }
        Ok(())
    }

    /// Waits until the instances have decided on what is stored, and until that was undone if it has failed. A save on
    /// top of another change would be blamed for its failure, and would keep it from being undone. Returns false if not
    /// all of them run with it.
    async fn wait_for_earlier_change(&mut self) -> CliResult<bool> {
        let (started, mut progress) = (Instant::now(), Progress::default());
        let (mut awaited, mut decided_at, mut digest) = (BTreeSet::new(), None, String::new());
        while started.elapsed() < self.goal.timeout {
            let stored = match Reports(self.live.source).target(0).await {
                // A user who may only write cannot undo anything either.
                Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(true),
                stored => stored?.digest,
            };
            if std::mem::replace(&mut digest, stored) != digest {
                (awaited, decided_at) = (BTreeSet::new(), None);
            }
            let reports = || self.live.reports.iter().filter(|it| !it.stopped && !it.digest.is_empty());
            let behind: Vec<_> = reports().filter(|it| it.digest != digest && !it.ended).collect();
            awaited.extend(behind.iter().map(|it| it.id.clone()));
            for fine in reports().filter(|it| it.ended || (it.digest == digest && it.state == ReportState::Applied)) {
                awaited.remove(&fine.id);
            }
            // What is left of `awaited` without being behind has refused, failed or vanished.
            let has_had_time = behind.is_empty() && decided_at.get_or_insert_with(Instant::now).elapsed() >= UNDO_TIME;
            if awaited.is_empty() {
                return Ok(true);
            }
            if has_had_time {
                break;
            }
            progress.show(format!("waiting for the change before this one, in {} instances", awaited.len()));
            let read_at = Instant::now();
            while read_at.elapsed() < READ_INTERVAL {
                self.live.refresh().await?;
            }
        }
        Ok(false)
    }

    /// If an instance has crashed already, waits until only those report that have shown that they run. Otherwise the
    /// repair of a fatal value would be blamed for its crashes, and the rollback would restore that value.
    async fn wait_for_earlier_crashes(&mut self, name: &str) -> CliResult<()> {
        let leases = |live: &LiveReports<'_>| -> Vec<_> {
            live.reports.iter().filter(|it| it.announces_end && !it.ended && !it.stopped).map(|it| it.lease).collect()
        };
        if !self.live.has_missed_renewal(&leases(&self.live)).await {
            return Ok(());
        }
        print_message("an instance has crashed or is cut off; waiting until its report has expired");
        let (started, mut renewals) = (Instant::now(), Renewals::default());
        while started.elapsed() < self.goal.timeout.max(RENEWAL_TIMEOUT) {
            let current = leases(&self.live);
            if current.iter().all(|lease| renewals.is_renewed(*lease)) {
                if !self.live.has_missed_renewal(&current).await {
                    return Ok(());
                }
                renewals = Renewals::default();
            }
            self.live.check_renewals(current, &mut renewals).await?;
            self.live.refresh().await?;
        }
        self.live.check_connected()?;
        let why = format!(
            "instances keep crashing with the stored {name}, so any change would be rolled back; nothing was changed. \
             To repair it, save without --rollback-if-refused"
        );
        Err(Failure::new(failure::NOT_APPLIED, why))
    }

    /// Runs a change, and notes which instances come and go meanwhile: an editor may stay open for hours.
    pub(super) async fn during<T>(&mut self, mut change: impl Future<Output = T> + Unpin) -> T {
        loop {
            tokio::select! {
                result = &mut change => return result,
                refreshed = self.live.refresh() => if let Err(failure) = refreshed {
                    // The watch keeps trying, and a change must not be interrupted.
                    print_message(&format!("warning: {}", failure.why));
                    return change.await;
                },
            }
            self.ended.extend(self.live.reports.extract_if(.., |report| report.ended));
        }
    }

    /// Starts with the instances that ran at a save. The end of one may arrive before the response to the save that has
    /// caused it, so their revisions tell which came first.
    async fn start_rollout(&mut self, saved: &Saved) -> CliResult<Rollout> {
        let mut reports = [std::mem::take(&mut self.ended), self.live.reports.clone()].concat();
        reports.retain(|report| !report.ended || report.mod_revision > saved.revision());
        self.at_save = reports.iter().map(|report| report.id.clone()).collect();
        self.snapshots = self.live.snapshots();
        let running = reports.iter().map(|report| Report { ended: false, ..report.clone() }).collect();
        let mut rollout = Rollout::new(self.target(saved).await?, running);
        self.running_at_save = rollout.reporting().count();
        rollout.update(reports);
        self.note_running(&rollout);
        Ok(rollout)
    }

    /// Waits until the instances that ran at a save have decided on it, and then as long as it must bake.
    pub(super) async fn wait(&mut self, saved: &Saved) -> CliResult<Verdict> {
        let Goal { timeout, bake, min_instances, is_guarded } = self.goal;
        let mut rollout = self.start_rollout(saved).await?;
        let (started, mut progress) = (Instant::now(), Progress::default());
        if is_guarded && bake.is_some() && self.running_at_save < min_instances {
            print_message(&format!(
                "warning: only {} of {min_instances} instances (--min-instances) run at the save, so the change is not \
                 rolled back if too few run with it",
                self.running_at_save
            ));
        }
        // If all end before they have applied it, it bakes in their replacements.
        let needed = if bake.is_some() && self.running_at_save > 0 { self.goal.enough() } else { min_instances };
        let mut failed_at = None;
        let is_overdue = loop {
            let is_contested = is_guarded && is_contested(&rollout);
            failed_at = (rollout.has_failed() || is_contested).then(|| failed_at.unwrap_or_else(Instant::now));
            let has_failed_for = |time| failed_at.is_some_and(|at| at.elapsed() >= time);
            let is_done = if rollout.has_failed() {
                rollout.is_settled() || (is_guarded && has_failed_for(TIME_AFTER_FAILURE))
            } else if is_contested {
                has_failed_for(UNDO_TIME)
            } else {
                let is_superseded = rollout.count(Outcome::Superseded) > 0;
                rollout.is_settled() && (is_superseded || rollout.running().count() >= needed)
            };
            if is_done || started.elapsed() >= timeout {
                break !is_done;
            }
            let (applied, pending) = (rollout.count(Outcome::Applied), rollout.count(Outcome::Pending));
            let missing = pending.max(needed.saturating_sub(rollout.running().count()));
            progress.show(format!("applied by {applied}, waiting for {missing}"));
            self.follow(&mut rollout).await?;
        };
        drop(progress);
        match bake {
            Some(time) => self.bake(saved, rollout, time, is_overdue).await,
            None => Ok(Verdict::new(&rollout, min_instances, is_overdue, self.live.is_disconnected(), |_| true)),
        }
    }

    /// Waits until the instances that have outlived the save have decided on its rollback.
    pub(super) async fn wait_for_rollback(&mut self, undone: &Saved) -> CliResult<Verdict> {
        let (started, mut progress) = (Instant::now(), Progress::default());
        let awaited = self.live.reports.iter().filter(|report| self.at_save.contains(&report.id)).cloned().collect();
        let mut rollout = Rollout::new(self.target(undone).await?, awaited);
        rollout.update(self.live.reports.clone());
        loop {
            let awaits_newcomer = rollout.has_undecided_newcomer() && started.elapsed() < TIME_FOR_NEWCOMERS;
            let is_overdue = started.elapsed() >= self.goal.timeout;
            if is_overdue || (rollout.is_settled() && !awaits_newcomer) {
                return Ok(Verdict::new(&rollout, 0, is_overdue, self.live.is_disconnected(), |_| true));
            }
            let (applied, pending) = (rollout.count(Outcome::Applied), rollout.count(Outcome::Pending));
            progress.show(format!("applied by {applied}, waiting for {pending}"));
            self.follow(&mut rollout).await?;
        }
    }

    async fn target(&self, saved: &Saved) -> CliResult<Target> {
        match saved.target() {
            Some(target) => Ok(target),
            None => Ok(Reports(self.live.source).target(saved.revision()).await?),
        }
    }

    /// Waits for a moment, and tells the rollout what has happened.
    async fn follow(&mut self, rollout: &mut Rollout) -> CliResult<()> {
        let was_disconnected = self.live.is_disconnected();
        let has_changed = self.live.refresh().await?;
        if std::mem::replace(&mut self.snapshots, self.live.snapshots()) != self.snapshots || was_disconnected {
            rollout.note_outage();
        }
        if has_changed {
            rollout.update(self.live.reports.clone());
        }
        self.note_running(rollout);
        Ok(())
    }

    fn note_running(&mut self, rollout: &Rollout) {
        let runs_none = rollout.reporting().next().is_none();
        self.none_running_since = runs_none.then(|| self.none_running_since.unwrap_or_else(Instant::now));
    }
}

/// Whether a later save, which probably contains this one, has failed. If that is undone, the instances decide on this one.
fn is_contested(rollout: &Rollout) -> bool {
    rollout.instances().any(|(report, outcome)| outcome == Outcome::Superseded && report.state.is_problem())
}
