//! TEMPORARY: the old names, until all tests use the new ones.
#![allow(missing_docs)]

pub use crate::skip::{not_checked as not_judged, skip_unsupported as not_to_be_had};

impl crate::Log {
    pub fn begin(filter: &str) -> Self {
        Self::capture(filter)
    }
}

impl crate::Server {
    pub fn put_back(&mut self, backup: crate::server::Backup) {
        self.restore(backup);
    }
}
