//! Collects the promises of a part and whether they held.

use anyhow::{Result, anyhow};

use super::output::Output;

/// The results of a part, in order.
#[derive(Default)]
pub(crate) struct Verdict {
    findings: Vec<Finding>,
}

struct Finding {
    promise: &'static str,
    held: bool,
    seen: String,
}

impl Verdict {
    pub(crate) fn add(&mut self, promise: &'static str, held: bool, seen: String) {
        self.findings.push(Finding { promise, held, seen });
    }

    /// Prints all results. Returns the number of promises that did not hold.
    pub(crate) fn print(&self, output: &Output) -> usize {
        output.heading("Did each promise hold?");
        for Finding { promise, held, seen } in &self.findings {
            output.verdict(promise, *held, seen);
        }
        self.findings.iter().filter(|finding| !finding.held).count()
    }
}

/// Fails if a promise did not hold.
pub(crate) fn outcome(broken: usize) -> Result<()> {
    match broken {
        0 => Ok(()),
        1 => Err(anyhow!("a promise did not hold")),
        many => Err(anyhow!("{many} promises did not hold")),
    }
}
