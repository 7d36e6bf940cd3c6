//! How the report of a running program is printed.

use std::fmt;

use gocore_etcd_core::config::engine::Report;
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
    reason: String,
    /// Whether it has refused at its start, and does not watch.
    stopped: bool,
}

impl Instance {
    pub(super) fn new(report: &Report) -> Self {
        let Report { id, host, program, pid, state, refused, hidden, reason, stopped, .. } = report.clone();
        Self { id, host, program, pid, state: state.as_str(), refused, hidden, reason, stopped }
    }

    /// An instance whose report is about another document than the one in question.
    pub(super) fn without_decision(report: &Report, state: &'static str) -> Self {
        Self { state, refused: Vec::new(), hidden: Vec::new(), reason: String::new(), ..Self::new(report) }
    }

    /// What there is to say besides the state.
    pub(super) fn details(&self) -> Vec<String> {
        let details = [
            self.refused.join(", "),
            self.reason.clone(),
            if self.hidden.is_empty() { String::new() } else { format!("hides {}", self.hidden.join(", ")) },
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
