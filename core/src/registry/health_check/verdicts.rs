//! Decides from the results of health checks whether a service instance is listed in etcd, and what is logged. No I/O.

/// How many different reasons are reported until the check passes again. A reason may contain a time or a counter.
const MAX_REASONS: usize = 5;

/// A change of the instance's health.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Healthy,
    Unhealthy(String),
}

#[derive(Debug)]
pub(super) struct Verdicts {
    failure_threshold: u32,
    state: State,
}

#[derive(Debug)]
enum State {
    /// With the number of failures in a row.
    Healthy(u32),
    /// With the reasons that were reported. Also the state before the first check.
    Unhealthy(Vec<String>),
}

impl Verdicts {
    pub(super) fn new(failure_threshold: u32) -> Self {
        Self { failure_threshold, state: State::Unhealthy(Vec::new()) }
    }

    /// Returns a verdict if the result of a check changes it, or its reason.
    pub(super) fn record(&mut self, outcome: Result<(), String>) -> Option<Verdict> {
        let Err(reason) = outcome else {
            let before = std::mem::replace(&mut self.state, State::Healthy(0));
            return matches!(before, State::Unhealthy(_)).then_some(Verdict::Healthy);
        };
        match &mut self.state {
            State::Healthy(failures) if *failures + 1 < self.failure_threshold => {
                *failures += 1;
                return None;
            }
            State::Healthy(_) => self.state = State::Unhealthy(vec![reason.clone()]),
            State::Unhealthy(reported) if reported.len() == MAX_REASONS || reported.contains(&reason) => return None,
            State::Unhealthy(reported) => reported.push(reason.clone()),
        }
        Some(Verdict::Unhealthy(reason))
    }
}
