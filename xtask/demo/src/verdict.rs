//! Collects the promises (guarantees of the library) that a part of the demo demonstrates, and whether they held.

use anyhow::{Result, anyhow};

use super::output::Output;

/// The results of a part of the demo, in order.
#[derive(Default)]
pub(crate) struct Verdict {
    findings: Vec<Finding>,
}

struct Finding {
    promise: &'static str,
    held: bool,
    observed: String,
}

impl Verdict {
    pub(crate) fn add(&mut self, promise: &'static str, held: bool, observed: String) {
        self.findings.push(Finding { promise, held, observed });
    }

    /// Prints all results. Returns the number of promises that did not hold.
    pub(crate) fn print(&self, output: &Output) -> usize {
        output.heading("Did each promise hold?");
        for Finding { promise, held, observed } in &self.findings {
            output.verdict(promise, *held, observed);
        }
        self.findings.iter().filter(|finding| !finding.held).count()
    }
}

/// Fails if a promise did not hold.
pub(crate) fn fail_if_broken(broken: usize) -> Result<()> {
    match broken {
        0 => Ok(()),
        1 => Err(anyhow!("a promise did not hold")),
        many => Err(anyhow!("{many} promises did not hold")),
    }
}
