//! What the library does with an [`Error`], and programs do not.

use std::fmt;

use super::outage::note_outcome;
use super::{Error, ErrorKind};

/// The internal methods of [`Error`]. The core does not re-export this trait, and rustdoc must not list it there.
#[doc(hidden)]
pub trait ErrorExt {
    /// An `InvalidArgument` error. `argument` is the argument's name as the caller knows it.
    fn invalid(op: &'static str, argument: &str, why: impl fmt::Display) -> Self;

    /// The `Closed` error of a client.
    fn closed(op: &'static str) -> Self;

    /// Removes the key.
    fn without_key(self) -> Self;

    /// Sets the key if there is none yet. A key that an inner layer has set is more specific.
    fn with_key_if_missing(self, key: impl AsRef<[u8]>) -> Self;

    /// Sets the operation that the user called, instead of the request that failed.
    fn with_op(self, op: &'static str) -> Self;

    /// Adds to the human-readable reason.
    fn append_detail(self, addition: &str) -> Self;

    /// Sets what [`Error::compact_revision`] returns.
    fn with_compact_revision(self, revision: i64) -> Self;

    /// The human-readable reason, if there is one.
    fn detail(&self) -> Option<&str>;

    /// The message of the cause, if there is one.
    fn source_message(&self) -> Option<String>;

    /// Marks an error whose cause is that etcd has not answered, has no leader or has timed out.
    fn caused_by_outage(self) -> Self;

    /// Whether an outage of etcd has caused it, so that the work of a leader that fails with it runs again.
    fn is_outage(&self) -> bool;
}

impl ErrorExt for Error {
    fn invalid(op: &'static str, argument: &str, why: impl fmt::Display) -> Self {
        Self::new(ErrorKind::InvalidArgument, op).with_detail(format!("{argument}: {why}"))
    }

    fn closed(op: &'static str) -> Self {
        Self::new(ErrorKind::Closed, op).with_detail("the client was closed")
    }

    fn without_key(mut self) -> Self {
        self.0.key = None;
        self
    }

    fn with_key_if_missing(self, key: impl AsRef<[u8]>) -> Self {
        if self.0.key.is_some() || key.as_ref().is_empty() { self } else { self.with_key(key) }
    }

    fn with_op(mut self, op: &'static str) -> Self {
        self.0.op = op;
        self
    }

    fn append_detail(mut self, addition: &str) -> Self {
        let detail = self.0.detail.take().map(|detail| detail + "; ").unwrap_or_default();
        self.with_detail(detail + addition)
    }

    fn with_compact_revision(mut self, revision: i64) -> Self {
        self.0.compact_revision = Some(revision);
        self
    }

    fn detail(&self) -> Option<&str> {
        self.0.detail.as_deref()
    }

    fn source_message(&self) -> Option<String> {
        self.0.source.as_ref().map(ToString::to_string)
    }

    fn caused_by_outage(mut self) -> Self {
        self.0.is_outage = true;
        note_outcome(Some(&self));
        self
    }

    fn is_outage(&self) -> bool {
        self.0.is_outage
    }
}
