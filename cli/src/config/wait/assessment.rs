//! Decides how long to wait after a save, and whether it has succeeded or must be undone. No I/O, and no clock.
//!
//! The instances first decide on the save. With `--bake`, they are then watched for a time. The final check asks whether
//! enough of them renew their leases, and whether the change is still stored.

use std::collections::BTreeSet;
use std::time::Duration;

use settings::report::{Outcome, Report, Rollout, Target};
use tokio::time::Instant;

use crate::config::reports::RENEWAL_TIMEOUT;
use crate::config::verdict::{BakeResult, Verdict};

/// How long the other instances have after a failure, if that is undone. A silent one must not delay the rollback.
const TIME_AFTER_FAILURE: Duration = Duration::from_secs(2);
/// How long another command may take to undo its change after a failure.
pub(in crate::config) const UNDO_TIME: Duration = Duration::from_secs(5);
/// Within this time, a running program is seen to renew its lease. The report of a dead one may take longer to expire.
const RENEWAL_TIME: Duration = Duration::from_secs(8);

/// What counts as a success.
#[derive(Clone, Copy)]
pub(in crate::config) struct Goal {
    pub(in crate::config) timeout: Duration,
    /// How long the instances must keep running after all have applied the save.
    pub(in crate::config) bake: Option<Duration>,
    pub(in crate::config) min_instances: usize,
    /// Whether a failure is undone, so that it ends the wait.
    pub(in crate::config) is_guarded: bool,
}

impl Goal {
    /// How many instances must run at the end of a bake.
    fn enough(self) -> usize {
        self.min_instances.max(1)
    }
}

/// What has happened since the last look at the reports.
pub(super) struct Observation {
    pub(super) had_outage: bool,
    /// All reports, if they have changed.
    pub(super) reports: Option<Vec<Report>>,
}

impl Observation {
    pub(super) fn apply_to(self, rollout: &mut Rollout) {
        if self.had_outage {
            rollout.note_outage();
        }
        if let Some(reports) = self.reports {
            rollout.update(reports);
        }
    }
}

/// What the caller does next. The strings show the progress.
pub(super) enum Step {
    /// Follow the reports for a moment.
    Follow(String),
    /// Ask which of these leases were renewed, and then follow the reports for a moment.
    CheckLeases(String, Vec<i64>),
    /// Ask whether the change is still stored, and call [`Assessment::final_verdict`].
    CheckStored,
    Done(Verdict),
}

#[derive(Clone, Copy)]
enum Phase {
    /// The instances decide on the save.
    Deciding { failed_at: Option<Instant> },
    /// They must keep running for this time.
    Baking(Duration),
    /// Each must renew its lease or end. If too few are left, replacements may start until the timeout.
    Renewing { is_past_timeout: bool },
}

/// Follows one save.
pub(super) struct Assessment {
    goal: Goal,
    rollout: Rollout,
    phase: Phase,
    phase_started: Instant,
    /// The ids of the reports at the save.
    at_save: BTreeSet<String>,
    /// How many of their instances had not ended.
    running_at_save: usize,
    /// Since when the reports have shown no instance, without a break.
    none_running_since: Option<Instant>,
    is_disconnected: bool,
    /// Whether the instances have not decided in time. The change then cannot succeed any more.
    is_overdue: bool,
    /// Whether all have applied it in time, so that the bake has begun.
    is_baked: bool,
    /// The ids of the instances that must renew their lease or end. A crash loop has no last instance to wait for.
    awaited: BTreeSet<String>,
    renewed_leases: BTreeSet<i64>,
}

impl Assessment {
    /// `reports` are those of the instances that ran at the save. Some may have ended since.
    pub(super) fn new(goal: Goal, target: Target, reports: Vec<Report>, now: Instant) -> Self {
        let running = reports.iter().map(|report| Report { ended: false, ..report.clone() }).collect();
        let rollout = Rollout::new(target, running);
        let running_at_save = rollout.reporting().count();
        let mut assessment = Self {
            goal,
            rollout,
            phase: Phase::Deciding { failed_at: None },
            phase_started: now,
            at_save: reports.iter().map(|report| report.id.clone()).collect(),
            running_at_save,
            none_running_since: None,
            is_disconnected: false,
            is_overdue: false,
            is_baked: false,
            awaited: BTreeSet::new(),
            // A key without a lease says nothing against its program.
            renewed_leases: BTreeSet::from([0]),
        };
        assessment.on_observation(Observation { had_outage: false, reports: Some(reports) }, now);
        assessment
    }

    pub(super) fn warning_at_save(&self) -> Option<String> {
        let Goal { bake, min_instances, is_guarded, .. } = self.goal;
        (is_guarded && bake.is_some() && self.running_at_save < min_instances).then(|| {
            format!(
                "warning: only {} of {min_instances} instances (--min-instances) run at the save, so the change is not \
                 rolled back if too few run with it",
                self.running_at_save
            )
        })
    }

    pub(super) fn on_observation(&mut self, observation: Observation, now: Instant) {
        observation.apply_to(&mut self.rollout);
        let runs_none = self.rollout.reporting().next().is_none();
        self.none_running_since = runs_none.then(|| self.none_running_since.unwrap_or(now));
    }

    pub(super) fn on_renewals(&mut self, leases: impl IntoIterator<Item = i64>) {
        self.renewed_leases.extend(leases);
    }

    pub(super) fn set_disconnected(&mut self, is_disconnected: bool) {
        self.is_disconnected = is_disconnected;
    }

    pub(super) fn next_step(&mut self, now: Instant) -> Step {
        match self.phase {
            Phase::Deciding { failed_at } => self.step_while_deciding(failed_at, now),
            Phase::Baking(time) => self.step_while_baking(time, now),
            Phase::Renewing { is_past_timeout } => self.step_while_renewing(is_past_timeout, now),
        }
    }

    /// The verdict after a bake. `is_stored` is None if etcd could not be asked.
    pub(super) fn final_verdict(&self, is_stored: Option<bool>) -> Verdict {
        let is_disconnected = is_stored.is_none() || self.is_disconnected;
        let (running, open, enough) = (self.running(), self.without_renewal(), self.goal.enough());
        let result = BakeResult {
            at_save: self.running_at_save,
            is_overwritten: is_stored == Some(false),
            has_lost_instances: !is_disconnected && self.can_blame_change() && running + open.len() < enough,
        };
        let runs_everywhere = self.is_baked && self.rollout.is_applied() && open.is_empty() && running >= enough;
        Verdict::new(&self.rollout, self.goal.min_instances, true, is_disconnected, |it| !open.contains(&it.id))
            .after_bake(runs_everywhere && is_stored == Some(true), running, result)
    }

    /// Whether the change must be undone now, because no instance runs and replacements have had their time.
    pub(super) fn has_ended_all(&self, now: Instant) -> bool {
        self.goal.is_guarded
            && self.none_running_since.is_some_and(|since| now - since >= self.goal.timeout)
            && !self.is_disconnected
            && self.can_blame_change()
    }

    fn step_while_deciding(&mut self, failed_at: Option<Instant>, now: Instant) -> Step {
        let (Goal { timeout, bake, min_instances, is_guarded }, rollout) = (self.goal, &self.rollout);
        // If all instances exit before they apply the change, wait for their replacements, and watch those.
        let needed = if bake.is_some() && self.running_at_save > 0 { self.goal.enough() } else { min_instances };
        let is_contested = is_guarded && is_contested(rollout);
        let failed_at = (rollout.has_failed() || is_contested).then(|| failed_at.unwrap_or(now));
        let has_failed_for = |time| failed_at.is_some_and(|at| now - at >= time);
        let is_done = if rollout.has_failed() {
            rollout.is_settled() || (is_guarded && has_failed_for(TIME_AFTER_FAILURE))
        } else if is_contested {
            has_failed_for(UNDO_TIME)
        } else {
            let is_superseded = rollout.count(Outcome::Superseded) > 0;
            rollout.is_settled() && (is_superseded || rollout.running().count() >= needed)
        };
        if !is_done && now - self.phase_started < timeout {
            self.phase = Phase::Deciding { failed_at };
            let (applied, pending) = (rollout.count(Outcome::Applied), rollout.count(Outcome::Pending));
            let missing = pending.max(needed.saturating_sub(rollout.running().count()));
            return Step::Follow(format!("applied by {applied}, waiting for {missing}"));
        }
        self.is_overdue = !is_done;
        let Some(time) = bake else { return Step::Done(self.verdict_of_reports()) };
        self.is_baked = is_done && rollout.is_applied();
        if self.is_baked { self.enter(Phase::Baking(time), now) } else { self.begin_final_check(now) }
    }

    fn step_while_baking(&mut self, time: Duration, now: Instant) -> Step {
        match time.checked_sub(now - self.phase_started) {
            Some(left) if !self.rollout.has_failed() && !self.has_ended_all(now) => {
                let running = self.rollout.running().count();
                Step::Follow(format!("baking in {running} instances, {} s left", left.as_secs() + 1))
            }
            _ => self.begin_final_check(now),
        }
    }

    fn step_while_renewing(&mut self, was_past_timeout: bool, now: Instant) -> Step {
        if self.rollout.has_failed() {
            // A rollback does not wait for renewals. Instances that have started since the save may be a crash loop.
            let running = self.count_with_change(|it| self.at_save.contains(&it.id) || self.has_renewed(it));
            let result = BakeResult { at_save: self.running_at_save, ..BakeResult::default() };
            return Step::Done(self.verdict_of_reports().after_bake(false, running, result));
        }
        let (timeout, renewal_time) =
            if self.is_baked { (self.goal.timeout, RENEWAL_TIMEOUT) } else { (Duration::ZERO, RENEWAL_TIME) };
        let waited = now - self.phase_started;
        if self.has_ended_all(now) || waited >= timeout.saturating_add(renewal_time) {
            return Step::CheckStored;
        }
        let running = self.running();
        let (has_enough, is_past_timeout) = (running >= self.goal.enough(), waited >= timeout);
        if is_past_timeout && !was_past_timeout && !has_enough {
            self.await_all();
        }
        self.phase = Phase::Renewing { is_past_timeout };
        let awaits_no_newcomer = is_past_timeout || (has_enough && self.rollout.is_settled());
        if (awaits_no_newcomer && self.without_renewal().is_empty()) || (is_past_timeout && self.is_disconnected) {
            return Step::CheckStored;
        }
        let leases = self.rollout.reporting().map(|(report, _)| report.lease).collect();
        Step::CheckLeases(format!("baked; {running} instances have shown that they still run"), leases)
    }

    fn begin_final_check(&mut self, now: Instant) -> Step {
        self.await_all();
        self.enter(Phase::Renewing { is_past_timeout: false }, now)
    }

    fn enter(&mut self, phase: Phase, now: Instant) -> Step {
        (self.phase, self.phase_started) = (phase, now);
        self.next_step(now)
    }

    fn verdict_of_reports(&self) -> Verdict {
        Verdict::new(&self.rollout, self.goal.min_instances, self.is_overdue, self.is_disconnected, |_| true)
    }

    /// Whether a lack of instances would be due to the change.
    fn can_blame_change(&self) -> bool {
        self.running_at_save >= self.goal.enough()
            && !self.rollout.has_had_outage()
            && self.rollout.count(Outcome::Superseded) == 0
    }

    fn await_all(&mut self) {
        self.awaited = self.rollout.reporting().map(|(report, _)| report.id.clone()).collect();
    }

    fn has_renewed(&self, report: &Report) -> bool {
        self.renewed_leases.contains(&report.lease)
    }

    /// How many instances have shown that they run with the change.
    fn running(&self) -> usize {
        self.count_with_change(|report| self.has_renewed(report))
    }

    fn count_with_change(&self, runs: impl Fn(&Report) -> bool) -> usize {
        self.rollout.reporting().filter(|(report, has_applied)| *has_applied && runs(report)).count()
    }

    /// The awaited instances that still report, but have not renewed their lease.
    fn without_renewal(&self) -> BTreeSet<&String> {
        let is_open = |it: &&Report| self.awaited.contains(&it.id) && !self.has_renewed(it);
        self.rollout.reporting().map(|(report, _)| report).filter(is_open).map(|report| &report.id).collect()
    }
}

/// Whether a later save, which probably contains this one, has failed. If that is undone, the instances decide on this one.
fn is_contested(rollout: &Rollout) -> bool {
    rollout.instances().any(|(report, outcome)| outcome == Outcome::Superseded && report.state.is_problem())
}

#[cfg(test)]
mod tests;
