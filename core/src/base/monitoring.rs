//! What a client reports about itself: its state and its metrics. `client/client_status.rs` returns them.
//!
//! The parts of the client report events to a [`Monitor`]. It keeps counters and a list of what the client holds or
//! watches, and computes the rest on demand.

use std::sync::{Arc, Mutex};

use tracing::Span;

use crate::base::error::{Error, printable};
use crate::base::sync::locked;
use crate::base::time::unix_seconds;

mod activity;
mod metrics;
mod missing;
mod status;
mod status_entries;

use self::activity::LastAnswerTimes;
pub(crate) use self::metrics::{Metrics, WatchMetrics, check_label};
use self::missing::Managers;
pub(crate) use self::missing::Missing;
pub use self::status::{ClientStatus, EndpointStatus, HoldingStatus, LastError};
use self::status_entries::StatusEntries;
pub(crate) use self::status_entries::{StatusEntryKind, StatusGuard, StatusSource};

/// Collects what a client reports. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Monitor(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    metrics: Metrics,
    activity: LastAnswerTimes,
    status_entries: StatusEntries,
    managers: Managers,
    last_error: Mutex<Option<LastError>>,
}

impl Monitor {
    pub(crate) fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }

    pub(crate) fn last_answer_times(&self) -> &LastAnswerTimes {
        &self.0.activity
    }

    /// Records that a request has failed.
    pub(crate) fn record_error(&self, error: &Error) {
        *locked(&self.0.last_error) = Some(LastError::new(error, unix_seconds()));
    }

    /// Lists `holding` in the status of the client until the result is dropped.
    pub(crate) fn add_status_entry(&self, kind: StatusEntryKind, holding: Arc<dyn StatusSource>) -> StatusGuard {
        StatusGuard::new(self.clone(), kind, holding)
    }

    pub(crate) fn managers(&self) -> &Managers {
        &self.0.managers
    }

    /// One item for each thing that the program wants and does not have.
    pub(crate) fn missing(&self) -> Vec<Missing> {
        [self.0.status_entries.missing(), vec![Missing::Config; self.0.managers.count_failing()]].concat()
    }

    pub(crate) fn last_error(&self) -> Option<LastError> {
        locked(&self.0.last_error).clone()
    }

    /// What the client holds or watches, in the order in which it began.
    pub(crate) fn status_entries(&self, kind: StatusEntryKind) -> Vec<HoldingStatus> {
        self.0.status_entries.statuses_of_kind(kind)
    }
}

/// A span for an operation that may consist of several requests. For a lock or election, `key` omits the last
/// segment, which identifies the contender.
pub(crate) fn operation_span(op: &'static str, key: &str) -> Span {
    tracing::debug_span!("etcd_operation", op, key = printable(key.as_bytes()))
}

#[cfg(test)]
mod tests;
