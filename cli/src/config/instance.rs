//! How the report of a running program is printed.

use std::fmt;

use gocore_etcd_core::config::engine::{Report, ReportState};
use serde::Serialize;

/// One manager of a running program, and what it has done with a document.
#[derive(Serialize)]
pub(super) struct Instance {
    id: String,
    pub(super) host: String,
    pub(super) program: String,
    pub(super) pid: u32,
    pub(super) state: &'static str,
    refused: Vec<String>,
    pub(super) hidden: Vec<String>,
    pub(super) unknown: Vec<String>,
    reason: String,
    /// Whether it has refused at its start, and does not watch.
    stopped: bool,
}

impl Instance {
    pub(super) fn new(report: &Report) -> Self {
        let Report { id, host, program, pid, state, refused, hidden, unknown, reason, stopped, .. } = report.clone();
        Self { id, host, program, pid, state: state.as_str(), refused, hidden, unknown, reason, stopped }
    }

    /// An instance whose report is about another document than the one in question.
    pub(super) fn without_decision(report: &Report, state: &'static str) -> Self {
        let (refused, hidden, unknown, reason) = Default::default();
        Self { state, refused, hidden, unknown, reason, ..Self::new(report) }
    }

    /// An instance that has skipped the document in question for a later one.
    pub(super) fn superseded(report: &Report) -> Self {
        let reason = match report.state {
            ReportState::Refused => "it has refused the later save",
            ReportState::Failed => "a handler has failed for the later save",
            _ => "",
        };
        Self { reason: reason.to_owned(), ..Self::without_decision(report, "superseded") }
    }

    /// What there is to say besides the state.
    pub(super) fn details(&self) -> Vec<String> {
        let details = [
            self.refused.join(", "),
            self.reason.clone(),
            if self.hidden.is_empty() { String::new() } else { format!("hides {}", self.hidden.join(", ")) },
            if self.unknown.is_empty() { String::new() } else { format!("does not know {}", self.unknown.join(", ")) },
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
