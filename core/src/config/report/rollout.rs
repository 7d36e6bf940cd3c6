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
    /// The instance has ended without a decision.
    Ended,
}

impl Outcome {
    /// The name in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Applied => "applied",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::Pending => "pending",
            Self::Superseded => "superseded",
            Self::Ended => "ended",
        }
    }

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

/// Follows one save through the instances that reported when it was made.
#[derive(Clone, Debug)]
pub struct Rollout {
    target: Target,
    instances: BTreeMap<String, (Report, Outcome)>,
    has_had_outage: bool,
}

impl Rollout {
    /// `at_save` are the reports from just before the save.
    pub fn new(target: Target, at_save: Vec<Report>) -> Self {
        let instance = |report: Report| {
            let outcome = target.outcome(&report);
            (report.id.clone(), (report, outcome))
        };
        Self { instances: at_save.into_iter().map(instance).collect(), target, has_had_outage: false }
    }

    /// Notes that etcd could not be reached. An outage lets the leases of running programs expire too, so from now on an
    /// instance whose report is missing stays pending.
    pub fn note_outage(&mut self) {
        self.has_had_outage = true;
    }

    /// Takes all reports that exist now.
    pub fn update(&mut self, reports: Vec<Report>) {
        if !self.has_had_outage {
            for (_, outcome) in self.instances.values_mut().filter(|(_, outcome)| *outcome == Outcome::Pending) {
                *outcome = Outcome::Ended;
            }
        }
        for report in reports {
            let outcome = self.target.outcome(&report);
            let is_undecided = self.instances.get(&report.id).is_some_and(|(_, before)| !before.is_decision());
            if outcome.is_decision() || is_undecided {
                self.instances.insert(report.id.clone(), (report, outcome));
            }
        }
    }

    /// The instances that reported at the save, and later ones that have decided on it, sorted by id. A decision stays
    /// when its instance ends or goes on to a later save.
    pub fn instances(&self) -> impl Iterator<Item = (&Report, Outcome)> {
        self.instances.values().map(|(report, outcome)| (report, *outcome))
    }

    /// How many instances have this outcome.
    pub fn count(&self, outcome: Outcome) -> usize {
        self.instances().filter(|(_, other)| *other == outcome).count()
    }

    /// Whether no instance is pending.
    pub fn is_settled(&self) -> bool {
        self.count(Outcome::Pending) == 0
    }

    /// Whether at least one instance has applied the save, and all others have ended.
    pub fn is_applied(&self) -> bool {
        let applied = self.count(Outcome::Applied);
        applied > 0 && applied + self.count(Outcome::Ended) == self.instances.len()
    }
}
