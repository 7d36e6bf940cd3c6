//! Decides from reports whether the running programs have applied a save. No I/O.

use std::collections::BTreeMap;

use super::{Report, ReportState};

/// The saved document that programs are expected to apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// Its digest, as in the history.
    pub digest: String,
    /// The revision since which it is stored. For a save that has changed nothing, that of the last change before.
    pub revision: i64,
}

/// What one instance has done with a save.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is active, and the change handlers have returned.
    Applied,
    /// It was refused.
    Refused,
    /// It is active, but a change handler has failed.
    Failed,
    /// The instance has not decided yet.
    Pending,
    /// The instance has skipped it, and reports on a later save.
    Superseded,
    /// The instance has exited cleanly, without a decision.
    Ended,
    /// Its report has expired: the instance has crashed, is frozen, or is cut off from etcd.
    Vanished,
}

impl Outcome {
    fn is_decision(self) -> bool {
        matches!(self, Self::Applied | Self::Refused | Self::Failed)
    }
}

impl Target {
    /// What a report says about this save. The digest alone does not tell: after a rollback, a report from before the
    /// bad save has it too, and that instance may be about to apply the bad one.
    pub fn outcome(&self, report: &Report) -> Outcome {
        let has_seen = report.revision >= self.revision;
        match (report.state, has_seen && report.digest == self.digest) {
            (ReportState::Applied, true) => Outcome::Applied,
            (ReportState::Refused, true) => Outcome::Refused,
            (ReportState::Failed, true) => Outcome::Failed,
            _ if report.stopped => Outcome::Ended,
            (ReportState::Starting | ReportState::Unknown, _) => Outcome::Pending,
            _ if report.revision > self.revision => Outcome::Superseded,
            _ => Outcome::Pending,
        }
    }
}

/// Whether an instance still has its report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    Running,
    Ended,
    Vanished,
    /// Its report is gone, but etcd was unavailable.
    Unknown,
}

#[derive(Clone, Debug)]
struct Instance {
    /// The report with its decision, or else its newest one. The lease is always the newest.
    report: Report,
    /// What that report says.
    reported: Outcome,
    presence: Presence,
    /// Whether it reported at the save.
    is_awaited: bool,
}

impl Instance {
    fn outcome(&self) -> Outcome {
        match (self.reported, self.presence) {
            (Outcome::Refused | Outcome::Failed | Outcome::Ended, _) | (_, Presence::Running) => self.reported,
            (_, Presence::Vanished) => Outcome::Vanished,
            (_, Presence::Unknown) => Outcome::Pending,
            (Outcome::Pending, Presence::Ended) => Outcome::Ended,
            (_, Presence::Ended) => self.reported,
        }
    }

    fn counts(&self) -> bool {
        self.is_awaited || self.reported.is_decision() || self.outcome() == Outcome::Vanished
    }
}

/// Follows one save through the instances that reported when it was made, and through those that start later.
#[derive(Clone, Debug)]
pub struct Rollout {
    target: Target,
    instances: BTreeMap<String, Instance>,
    has_had_outage: bool,
}

impl Rollout {
    /// `at_save` are the reports from just before the save.
    pub fn new(target: Target, at_save: Vec<Report>) -> Self {
        let mut rollout = Self { target, instances: BTreeMap::new(), has_had_outage: false };
        at_save.into_iter().filter(|report| !report.ended).for_each(|report| rollout.take(report, true));
        rollout
    }

    /// Notes that etcd could not be reached. An outage lets the leases of running programs expire too, so from now on an
    /// instance whose report is missing is pending.
    pub fn note_outage(&mut self) {
        self.has_had_outage = true;
    }

    /// Takes all reports that exist now, and those that have just ended.
    pub fn update(&mut self, reports: Vec<Report>) {
        for instance in self.instances.values_mut().filter(|instance| instance.presence == Presence::Running) {
            instance.presence = match (self.has_had_outage, instance.report.announces_end) {
                (true, _) => Presence::Unknown,
                (false, true) => Presence::Vanished,
                (false, false) => Presence::Ended,
            };
        }
        reports.into_iter().for_each(|report| self.take(report, false));
    }

    fn take(&mut self, report: Report, is_awaited: bool) {
        let presence = if report.ended { Presence::Ended } else { Presence::Running };
        let reported = self.target.outcome(&report);
        let Some(known) = self.instances.get_mut(&report.id) else {
            self.instances.insert(report.id.clone(), Instance { report, reported, presence, is_awaited });
            return;
        };
        (known.presence, known.report.lease) = (presence, report.lease);
        if known.reported != Outcome::Failed && (reported.is_decision() || !known.reported.is_decision()) {
            (known.report, known.reported) = (report, reported);
        }
    }

    /// The instances that reported at the save, and later ones that have decided on it or have vanished, sorted by id. A
    /// decision stays when its instance exits cleanly or goes on to a later save.
    pub fn instances(&self) -> impl Iterator<Item = (&Report, Outcome)> {
        self.instances.values().filter(|it| it.counts()).map(|it| (&it.report, it.outcome()))
    }

    /// The instances that have applied the save and still report.
    pub fn running(&self) -> impl Iterator<Item = &Report> {
        let is_running = |it: &&Instance| it.reported == Outcome::Applied && it.presence == Presence::Running;
        self.instances.values().filter(is_running).map(|it| &it.report)
    }

    /// All instances that still report, and whether each has applied the save or a later one.
    pub fn reporting(&self) -> impl Iterator<Item = (&Report, bool)> {
        self.instances
            .values()
            .filter(|it| it.presence == Presence::Running && !it.report.stopped)
            .map(|it| (&it.report, it.report.state == ReportState::Applied && it.reported != Outcome::Pending))
    }

    /// Whether [`Rollout::note_outage`] was called.
    pub fn has_had_outage(&self) -> bool {
        self.has_had_outage
    }

    /// How many instances have this outcome.
    pub fn count(&self, outcome: Outcome) -> usize {
        self.instances().filter(|(_, other)| *other == outcome).count()
    }

    /// Whether no instance is pending.
    pub fn is_settled(&self) -> bool {
        self.count(Outcome::Pending) == 0
    }

    /// Whether an instance that is not waited for has yet to decide.
    pub fn has_undecided_newcomer(&self) -> bool {
        self.instances.values().any(|it| !it.is_awaited && it.outcome() == Outcome::Pending)
    }

    /// Whether an instance has refused the save, has failed, or has vanished.
    pub fn has_failed(&self) -> bool {
        self.instances().any(|(_, outcome)| matches!(outcome, Outcome::Refused | Outcome::Failed | Outcome::Vanished))
    }

    /// Whether at least one instance has applied the save, and all others have ended.
    pub fn is_applied(&self) -> bool {
        let applied = self.count(Outcome::Applied);
        applied > 0 && applied + self.count(Outcome::Ended) == self.instances().count()
    }
}
