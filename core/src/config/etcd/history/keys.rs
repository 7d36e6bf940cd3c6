//! The keys of the history of one configuration. Each version has a log entry that describes it and, unless it is a
//! deletion, a copy of the configuration's content, which is stored in parts under its digest.

use std::sync::Arc;

use crate::base::keyspace::{Keyspace, escaped};

/// The prefix of one history, with the last slash. Numbers have a fixed width, so that keys sort by version.
#[derive(Clone, Debug)]
pub(crate) struct HistoryKeys(Arc<str>);

impl HistoryKeys {
    /// A save adds up to two versions, whose numbers must fit into 12 digits.
    pub(crate) const MAX_VERSION: i64 = 999_999_999_998;

    /// The keys are not below `.gocore/`, which every user of locks may read. A `/` in the name is escaped, so that a
    /// permission for one history includes no other.
    pub(crate) fn new(keyspace: &Keyspace, name: &str) -> Self {
        Self((keyspace.key([".gocore-history", &escaped(name)]) + "/").into())
    }

    /// The prefix of all its keys.
    pub(crate) fn prefix(&self) -> &str {
        &self.0
    }

    /// The prefix of all entries.
    pub(crate) fn log_prefix(&self) -> String {
        format!("{}log/", self.0)
    }

    pub(crate) fn entry_key(&self, version: i64) -> String {
        format!("{}log/{version:012}", self.0)
    }

    /// The version whose entry has this key, if there is one.
    pub(crate) fn version_of(&self, key: &[u8]) -> Option<i64> {
        let digits = key.strip_prefix(self.0.as_bytes())?.strip_prefix(b"log/")?;
        let is_number = digits.len() == 12 && digits.iter().all(u8::is_ascii_digit);
        std::str::from_utf8(digits).ok()?.parse().ok().filter(|version| is_number && *version > 0)
    }

    /// The prefix of all copies.
    pub(crate) fn copies_prefix(&self) -> String {
        format!("{}doc/", self.0)
    }

    /// The prefix of the copy of a version, and of those that other saves have prepared for it.
    pub(crate) fn version_copies_prefix(&self, version: i64) -> String {
        format!("{}doc/{version:012}/", self.0)
    }

    /// The prefix of the parts of one copy.
    pub(crate) fn copy_prefix(&self, version: i64, digest: &str) -> String {
        format!("{}{digest}/", self.version_copies_prefix(version))
    }

    pub(crate) fn part_key(&self, version: i64, digest: &str, index: usize) -> String {
        format!("{}{index:06}", self.copy_prefix(version, digest))
    }
}
