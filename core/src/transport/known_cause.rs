//! Adds what the client knows about its endpoints to the error of a call that etcd has not answered.

use super::endpoints::health::HealthState;
use super::handle::Transport;
use crate::base::error::{Error, ErrorKind};

/// How a request reports the endpoints that did not take it. It says nothing about those that did.
const NOT_TAKEN: &str = "no endpoint could be reached: ";

impl Transport {
    /// If no endpoint is healthy, adds the failure of each, such as a refused connection or a missing quorum, to
    /// DeadlineExceeded and Unavailable. An endpoint that the error names already is left out, so each layer that ends
    /// a call may use this. The kind and the flags stay.
    pub(crate) fn with_known_cause(&self, error: Error) -> Error {
        if !matches!(error.kind(), ErrorKind::DeadlineExceeded | ErrorKind::Unavailable) {
            return error;
        }
        let Some(failures) = self.known_cause_beyond(&error.to_string()) else { return error };
        let cause = match error.source_message() {
            None => format!("etcd cannot be reached: {failures}"),
            Some(first) => match first.strip_prefix(NOT_TAKEN) {
                Some(others) => format!("etcd is unavailable: {failures}; {others}"),
                None => format!("{first}; {failures}"),
            },
        };
        error.with_source(cause)
    }

    /// The failures of the endpoints that `message` does not name. None if there are none, or an endpoint is healthy.
    pub(crate) fn known_cause_beyond(&self, message: &str) -> Option<String> {
        let endpoints = self.endpoints();
        if endpoints.iter().any(|endpoint| endpoint.state() == HealthState::Healthy) {
            return None;
        }
        let unnamed = endpoints.iter().filter(|endpoint| !message.contains(&format!("{endpoint}: ")));
        let failures: Vec<_> = unnamed.filter_map(|endpoint| Some(endpoint.failure()?.message)).collect();
        (!failures.is_empty()).then(|| failures.join("; "))
    }
}
