//! The entries of a configuration's history, and what a save adds to them and prunes. No I/O.
//!
//! An entry describes a version; the version's stored content is its copy. "Changes by others" are those of programs
//! that record no history. A leaf is one value of the configuration, stored in its own key.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use super::copy;
use super::keys::HistoryKeys;
use crate::base::error::{Error, ErrorExt, Result};
use crate::base::keyspace::prefix_end;
use crate::base::time::MAX_UNIX_SECONDS;
use crate::config::etcd::leaves::{Leaves, StoredState};
use crate::protocol::kv_client::{Cmp, Compare, KeyValue, Op, Range};

const DEFAULT_MAX_VERSIONS: usize = 100;
const DEFAULT_MAX_BYTES: u64 = 8 << 20;
/// Two versions are always kept, so that the last change can be undone.
const MIN_VERSIONS: usize = 2;
/// The upper limit, chosen so that one request can read all entries.
const MAX_VERSIONS: usize = 1000;

/// The limits of a history. When a save exceeds one, it prunes the oldest versions. The newest two always stay.
///
/// A limit that is not set is the one that the newest version was recorded with, so that the command line keeps the
/// limits of a program. If there is none, the default applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryOptions {
    max_versions: Option<usize>,
    max_bytes: Option<u64>,
}

impl HistoryOptions {
    /// Sets how many versions are kept, from 2 to 1,000. Default: 100.
    pub fn max_versions(mut self, max_versions: usize) -> Self {
        self.max_versions = Some(max_versions);
        self
    }

    /// Sets how many bytes the stored contents of all versions may have together. Default: 8 MiB.
    pub fn max_bytes(mut self, max_bytes: u64) -> Self {
        self.max_bytes = Some(max_bytes);
        self
    }

    pub(super) fn validate(self, op: &'static str) -> Result<Self> {
        if self.max_versions.is_some_and(|max| !(MIN_VERSIONS..=MAX_VERSIONS).contains(&max)) {
            return Err(Error::invalid(
                op,
                "max_versions",
                format_args!("must be from {MIN_VERSIONS} to {MAX_VERSIONS}"),
            ));
        }
        if self.max_bytes == Some(0) {
            return Err(Error::invalid(op, "max_bytes", "must be above 0"));
        }
        Ok(self)
    }
}

/// One recorded version of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfigVersion {
    /// Counts from 1.
    pub version: i64,
    /// The revision of the save. For changes by others ([`Self::by_others`]), that of their newest value.
    pub revision: i64,
    /// When it was recorded, by the clock of the recording host. For changes by others, that is an upper bound: they
    /// were made at some time before it.
    pub time: SystemTime,
    /// The etcd user, or the login name if the client has none. Empty for changes by others.
    pub user: String,
    /// The host name. Empty for changes by others.
    pub host: String,
    /// What was done, for people: `save`, `set server.port`, `merge`, `delete`, `rollback to version 3`, `changed by
    /// others`. An entry that cannot be read has `damaged`, and no other data but its version and revision.
    pub action: String,
    /// The message of the save; may be empty.
    pub message: String,
    /// Whether programs that record no history wrote this state, with one or several changes.
    pub by_others: bool,
    /// The size of this version's stored content in bytes. 0 for a deletion.
    pub size: u64,
    digest: String,
}

/// The version whose content has this digest. If several have, as after a rollback, the last one up to `revision`.
pub fn version_with_digest(versions: &[ConfigVersion], digest: &str, revision: i64) -> Option<i64> {
    let equal = || versions.iter().filter(|version| version.digest == digest && !digest.is_empty());
    equal().rfind(|version| version.revision <= revision).or(equal().next()).map(|version| version.version)
}

/// The value of an entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) time: u64,
    pub(super) action: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) user: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) host: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) message: String,
    pub(super) size: u64,
    pub(super) digest: String,
    /// Only for changes by others: the revision of their newest value, or the revision at which no value was found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) others_revision: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) max_versions: Option<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) max_bytes: Option<u64>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Entry {
    pub(super) version: i64,
    /// The mod revision of its key.
    pub(super) revision: i64,
    /// None if it is damaged.
    pub(super) record: Option<Arc<Record>>,
}

impl Entry {
    /// Whether this version's copy has the given digest.
    pub(super) fn has_digest(&self, digest: &str) -> bool {
        self.record.as_ref().is_some_and(|record| record.digest == digest)
    }
}

/// All entries at one revision, the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    revision: i64,
    pub(super) entries: Vec<Entry>,
}

impl Log {
    /// Ignores keys that are not those of entries.
    pub(super) fn read(keys: &HistoryKeys, revision: i64, kvs: &[KeyValue]) -> Self {
        let entry = |kv: &KeyValue| {
            let record =
                serde_json::from_slice::<Record>(&kv.value).ok().filter(|record| record.time <= MAX_UNIX_SECONDS);
            Some(Entry { version: keys.version_of(&kv.key)?, revision: kv.mod_revision, record: record.map(Arc::new) })
        };
        Self { revision, entries: kvs.iter().filter_map(entry).collect() }
    }

    pub(super) fn entry(&self, version: i64) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.version == version)
    }

    /// Describes the range of recorded versions, for error messages.
    pub(super) fn describe_range(&self) -> String {
        match (self.entries.first(), self.entries.last()) {
            (Some(first), Some(last)) => format!("the history has {} to {}", first.version, last.version),
            _ => "nothing is recorded".to_owned(),
        }
    }

    pub(super) fn versions(&self) -> Vec<ConfigVersion> {
        let version = |entry: &Entry| {
            let damaged = || Record { action: "damaged".to_owned(), ..Record::default() };
            let Record { time, action, user, host, message, size, digest, others_revision, .. } =
                entry.record.as_deref().cloned().unwrap_or_else(damaged);
            let (revision, by_others) = (others_revision.unwrap_or(entry.revision), others_revision.is_some());
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(time);
            ConfigVersion {
                version: entry.version,
                revision,
                time,
                user,
                host,
                action,
                message,
                by_others,
                size,
                digest,
            }
        };
        self.entries.iter().map(version).collect()
    }

    /// Whether the newest version has this copy. Without versions, that is true of an empty one.
    pub(super) fn is_newest(&self, copy: &[u8]) -> bool {
        self.entries.last().map_or(copy.is_empty(), |newest| newest.has_digest(&copy::digest(copy)))
    }

    pub(super) fn next_version(&self) -> i64 {
        self.entries.last().map_or(1, |newest| newest.version + 1)
    }

    /// Transaction conditions that hold if no version was added or deleted since this log was read. Entries are added
    /// in order and pruned oldest first, so it is enough to check the newest entry and the key after it.
    pub(super) fn unchanged_conditions(&self, keys: &HistoryKeys) -> Vec<Compare> {
        let newest = match self.entries.last() {
            Some(newest) => Compare::mod_revision(keys.entry_key(newest.version), Cmp::Equal, newest.revision),
            None => Compare::mod_revision(keys.log_prefix(), Cmp::Less, self.revision.saturating_add(1))
                .until(prefix_end(keys.log_prefix().as_bytes())),
        };
        vec![newest, Compare::absent(keys.entry_key(self.next_version()))]
    }

    /// What to record for a save that replaces `before` with `after`. `own` has the save's time, author and message.
    pub(super) fn addition(
        &self,
        before: &StoredState,
        after: &Leaves,
        own: &Record,
        options: HistoryOptions,
    ) -> Addition {
        let newest = self.entries.last();
        let limits = newest.and_then(|newest| newest.record.as_deref());
        let max_versions = options.max_versions.or(limits.and_then(|limits| limits.max_versions));
        let max_bytes = options.max_bytes.or(limits.and_then(|limits| limits.max_bytes));
        let (old, new) = (copy::encode(&before.leaves), copy::encode(after));
        let others = (!self.is_newest(&old)).then(|| {
            let revision = before.leaves.values().map(|leaf| leaf.mod_revision).max().unwrap_or(self.revision);
            let action = if old.is_empty() { "deleted by others" } else { "changed by others" }.to_owned();
            Record { time: own.time, action, others_revision: Some(revision), ..Record::default() }
        });
        let own = (old != new).then(|| own.clone());
        let mut addition = Addition { log: self.clone(), copies: Vec::new(), pruned: false };
        for (record, bytes) in [(others, old), (own, new)] {
            let Some(record) = record else { continue };
            let (version, size, digest) = (addition.log.next_version(), bytes.len() as u64, copy::digest(&bytes));
            let record = Record { size, digest: digest.clone(), max_versions, max_bytes, ..record };
            addition.log.entries.push(Entry { version, revision: UNCOMMITTED, record: Some(Arc::new(record)) });
            addition.copies.extend((size > 0).then_some(NewCopy { version, digest, bytes }));
        }
        if addition.added().next().is_some() {
            let max_versions = max_versions.unwrap_or(DEFAULT_MAX_VERSIONS).min(MAX_VERSIONS);
            addition.pruned = addition.log.prune(max_versions, max_bytes.unwrap_or(DEFAULT_MAX_BYTES));
        }
        addition
    }

    /// Returns whether anything was pruned.
    fn prune(&mut self, max_versions: usize, max_bytes: u64) -> bool {
        let mut bytes = 0u64;
        let fits = |(newer_count, entry): &(usize, &Entry)| {
            bytes = bytes.saturating_add(entry.record.as_ref().map_or(0, |record| record.size));
            *newer_count < MIN_VERSIONS || (*newer_count < max_versions && bytes <= max_bytes)
        };
        let pruned = self.entries.len() - self.entries.iter().rev().enumerate().take_while(fits).count();
        self.entries.drain(..pruned).len() > 0
    }
}

/// The placeholder revision of an entry that a save puts. It is replaced by the revision of the save.
const UNCOMMITTED: i64 = 0;

/// What one save records: the changes by others, its own change, both or nothing.
pub(super) struct Addition {
    /// The log after the save.
    log: Log,
    pub(super) copies: Vec<NewCopy>,
    pruned: bool,
}

pub(super) struct NewCopy {
    pub(super) version: i64,
    pub(super) digest: String,
    pub(super) bytes: Vec<u8>,
}

impl Addition {
    pub(super) fn added(&self) -> impl Iterator<Item = &Entry> {
        self.log.entries.iter().filter(|entry| entry.revision == UNCOMMITTED)
    }

    /// The operations of the save, except for putting the copies.
    pub(super) fn operations(&self, keys: &HistoryKeys) -> Vec<Op> {
        let Some(first) = self.added().next() else { return Vec::new() };
        let put = |entry: &Entry| {
            // Cannot fail: it has only strings and integers.
            Op::put(keys.entry_key(entry.version), serde_json::to_vec(&entry.record.as_deref()).unwrap_or_default())
        };
        let mut ops: Vec<Op> = self.added().map(put).collect();
        let mut delete = |start: Vec<u8>, end: Vec<u8>| ops.push(Op::Delete(Range::between(start, end)));
        if let Some(oldest) = self.log.entries.first().filter(|_| self.pruned) {
            delete(keys.entry_key(0).into(), keys.entry_key(oldest.version).into());
            delete(keys.version_copies_prefix(0).into(), keys.version_copies_prefix(oldest.version).into());
        }
        // Saves that were interrupted may have left copies for the same versions.
        let mut start = keys.version_copies_prefix(first.version).into_bytes();
        for copy in &self.copies {
            let kept_prefix = keys.copy_prefix(copy.version, &copy.digest).into_bytes();
            let end = prefix_end(&kept_prefix);
            delete(std::mem::replace(&mut start, end), kept_prefix);
        }
        delete(start, prefix_end(keys.copies_prefix().as_bytes()));
        ops
    }

    /// The log after the save has succeeded at this revision.
    pub(super) fn committed_at(mut self, revision: i64) -> Log {
        let added = self.log.entries.iter_mut().filter(|entry| entry.revision == UNCOMMITTED);
        added.for_each(|entry| entry.revision = revision);
        Log { revision, ..self.log }
    }
}
