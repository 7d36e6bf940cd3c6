//! How the report of a running program is printed.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Serialize, Serializer};
use settings::report::{Report, ReportState, SourceProblem};

/// What an instance has done with a document: what its report says, or what follows from the lack of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Applied,
    Refused,
    Failed,
    Starting,
    Unknown,
    Pending,
    /// It has not decided or renewed its lease in time.
    Silent,
    Superseded,
    Ended,
    AppliedThenEnded,
    Vanished,
}

impl From<ReportState> for State {
    fn from(state: ReportState) -> Self {
        match state {
            ReportState::Applied => Self::Applied,
            ReportState::Refused => Self::Refused,
            ReportState::Failed => Self::Failed,
            ReportState::Starting => Self::Starting,
            ReportState::Unknown => Self::Unknown,
        }
    }
}

/// These words are released, as part of the JSON.
impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Applied => "applied",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::Starting => "starting",
            Self::Unknown => "unknown",
            Self::Pending => "pending",
            Self::Silent => "silent",
            Self::Superseded => "superseded",
            Self::Ended => "ended",
            Self::AppliedThenEnded => "applied, then ended",
            Self::Vanished => "vanished",
        })
    }
}

impl Serialize for State {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// One manager of a running program, and what it has done with a document.
#[derive(Serialize)]
pub(super) struct Instance {
    pub(super) id: String,
    pub(super) host: String,
    pub(super) program: String,
    pub(super) pid: u32,
    pub(super) state: State,
    refused: Vec<String>,
    pub(super) hidden: Vec<String>,
    /// The layer that hides each of these paths, if the report says so.
    hidden_by: BTreeMap<String, String>,
    pub(super) problems: Vec<SourceProblem>,
    pub(super) unknown: Vec<String>,
    /// The paths at whose last change a handler has failed.
    pub(super) failed: Vec<String>,
    reason: String,
    /// Whether it has failed at its start, and does not watch.
    stopped: bool,
}

impl Instance {
    pub(super) fn new(report: &Report) -> Self {
        let Report { id, host, program, pid, state, refused, hidden, unknown, reason, stopped, .. } = report.clone();
        let layers = hidden.iter().cloned().zip(report.hidden_by.iter().cloned());
        let hidden_by = layers.filter(|(_, layer)| !layer.is_empty()).collect();
        let problems = report.problems.clone();
        Self {
            id,
            host,
            program,
            pid,
            state: state.into(),
            refused,
            hidden,
            hidden_by,
            problems,
            unknown,
            failed: report.failed.clone(),
            reason,
            stopped,
        }
    }

    /// An instance whose report is about another document than the one in question.
    pub(super) fn without_decision(report: &Report, state: State) -> Self {
        let (refused, hidden, hidden_by, unknown, reason) = Default::default();
        Self { state, refused, hidden, hidden_by, unknown, reason, ..Self::new(report) }
    }

    /// An instance that has skipped the document in question for a later one.
    pub(super) fn superseded(report: &Report) -> Self {
        let reason = match report.state {
            ReportState::Refused => "it has refused the later save",
            ReportState::Failed => "a handler has failed for the later save",
            _ => "",
        };
        Self { reason: reason.to_owned(), ..Self::without_decision(report, State::Superseded) }
    }

    /// What there is to say besides the state.
    pub(super) fn details(&self) -> Vec<String> {
        let with_layer = |path: &String| match self.hidden_by.get(path) {
            Some(layer) => format!("{path} ({layer})"),
            None => path.clone(),
        };
        let hidden: Vec<_> = self.hidden.iter().map(with_layer).collect();
        let unreadable: Vec<_> = self.problems.iter().map(|it| format!("{} ({})", it.source, it.kind)).collect();
        let details = [
            self.refused.join(", "),
            self.reason.clone(),
            if unreadable.is_empty() { String::new() } else { format!("cannot read {}", unreadable.join(", ")) },
            if hidden.is_empty() { String::new() } else { format!("hides {}", hidden.join(", ")) },
            if self.unknown.is_empty() { String::new() } else { format!("does not know {}", self.unknown.join(", ")) },
            if self.failed.is_empty() {
                String::new()
            } else {
                format!("a handler has failed for {}", self.failed.join(", "))
            },
            if self.stopped { "did not start".to_owned() } else { String::new() },
        ];
        details.into_iter().filter(|detail| !detail.is_empty()).collect()
    }
}

impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} on {}, pid {}", self.state, self.program, self.host, self.pid)?;
        match self.details().join("; ").as_str() {
            "" => Ok(()),
            details => write!(f, ": {details}"),
        }
    }
}
