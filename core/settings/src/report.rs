//! What a watching manager reports about the document of one source. No I/O. docs/reference/storage-format.md has the
//! format.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::SystemTime;

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher13;

use common::process::Process;

mod renewals;
mod rollout;

pub use self::renewals::LeaseState;
pub use self::renewals::Renewals;
pub use self::rollout::{Outcome, Rollout, Target};

/// How many paths a list has at most.
pub(crate) const MAX_PATHS: usize = 32;
/// How many sources with problems a report names at most.
const MAX_PROBLEMS: usize = 6;
/// How many characters a path or a name has at most, and how many a reason has.
const MAX_NAME: usize = 200;
const MAX_REASON: usize = 1000;
/// A longer value is not parsed. Without `hidden_by` and `failed`, ours are shorter, even if each character takes four bytes.
const MAX_SIZE: usize = 64 << 10;

/// What one running manager has done with a configuration. The texts are short and have no control characters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Differs for each manager and source, and stays the same if the report is restored after a lost lease.
    pub id: String,
    /// The host name.
    pub host: String,
    /// The file name of the program.
    pub program: String,
    /// The process id.
    pub pid: u32,
    /// When the manager began to report, by the clock of its host.
    pub since: Option<SystemTime>,
    /// The digest of the document that `state` is about, as in the history.
    pub digest: String,
    /// A revision at which the manager has seen that document. 0 if none is known.
    pub revision: i64,
    /// What became of the document.
    pub state: ReportState,
    /// The paths that were refused. If the reason names none, those that differ from the active configuration.
    pub refused: Vec<String>,
    /// The paths of the document at which a higher layer sets the value, or that are read in another spelling.
    pub hidden: Vec<String>,
    /// That layer or spelling for each of these paths, in the same order. Empty in the reports of version 0.15,
    /// and in one that would be too long.
    pub hidden_by: Vec<String>,
    /// The sources of the manager that cannot be read. They do not change `state`.
    pub problems: Vec<SourceProblem>,
    /// The paths of the document for which the program has no field, and entries that differ from one of a lower
    /// layer only in `_` and `-`. Empty if the document was refused.
    pub unknown: Vec<String>,
    /// The paths at whose last change a handler has failed. They do not change `state`. Empty in a report that would be
    /// too long.
    pub failed: Vec<String>,
    /// The text of the validator or the handler, if the program sends it.
    pub reason: String,
    /// Whether the manager has failed at its start, and so does not watch.
    pub stopped: bool,
    /// Whether the manager sets `ended` before it removes its report. Those of version 0.4 do not.
    pub announces_end: bool,
    /// Whether the manager has ended cleanly. The report is removed next.
    pub ended: bool,
    /// The lease of the report's key.
    pub lease: i64,
    /// The revision at which the report was last written.
    pub mod_revision: i64,
}

/// A source that a manager cannot read. It lacks the text of the error, which may quote a value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct SourceProblem {
    /// The name of the source.
    pub source: String,
    /// The kind of the error, such as `malformed`.
    pub kind: String,
}

/// What a manager has done with a document.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReportState {
    /// It is active, and the change handlers have returned.
    Applied,
    /// It was refused, so an earlier one is active.
    Refused,
    /// It is active, but a change handler has failed.
    Failed,
    /// The manager has not decided on any document yet.
    Starting,
    /// The report cannot be read, or has a state of a later version.
    #[default]
    Unknown,
}

impl ReportState {
    /// Whether it is a refusal or a failure.
    pub fn is_problem(self) -> bool {
        matches!(self, Self::Refused | Self::Failed)
    }

    /// The name in lower case, as it is stored.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Applied => "applied",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::Starting => "starting",
            Self::Unknown => "unknown",
        }
    }
}

/// The value of a report's key.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct Record {
    #[serde(flatten)]
    process: Process,
    digest: String,
    revision: i64,
    /// Absent in the reports of version 0.4, which never announce their end.
    #[serde(skip_serializing_if = "Option::is_none")]
    ended: Option<bool>,
    state: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    refused: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    hidden: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    hidden_by: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    problems: Vec<SourceProblem>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unknown: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    failed: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    reason: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    stopped: bool,
}

impl Report {
    /// Reads any key. `id` is its last part.
    pub fn read(id: String, value: &[u8], lease: i64, mod_revision: i64) -> Self {
        let record = (value.len() <= MAX_SIZE).then(|| serde_json::from_slice(value).ok());
        let record: Record = record.flatten().unwrap_or_default();
        let Record { process, digest, revision, state, refused, hidden, unknown, reason, stopped, ended, .. } = record;
        let known = [ReportState::Applied, ReportState::Refused, ReportState::Failed, ReportState::Starting];
        Self {
            id,
            host: shortened(&process.host, MAX_NAME),
            program: shortened(&process.program, MAX_NAME),
            pid: process.pid,
            since: process.since(),
            digest: shortened(&digest, MAX_NAME),
            // A revision after the report's own is from before the cluster was restored from a backup.
            revision: if (0..mod_revision).contains(&revision) { revision } else { 0 },
            state: known.into_iter().find(|known| known.as_str() == state).unwrap_or_default(),
            refused: shortened_paths(&refused),
            hidden: shortened_paths(&hidden),
            hidden_by: shortened_paths(&record.hidden_by),
            problems: shortened_problems(&record.problems),
            unknown: shortened_paths(&unknown),
            failed: shortened_paths(&record.failed),
            reason: shortened(&reason, MAX_REASON),
            stopped,
            announces_end: ended.is_some(),
            ended: ended.unwrap_or_default(),
            lease,
            mod_revision,
        }
    }

    /// The value of the key, with `process` as the sender.
    pub fn to_value(&self, process: &Process) -> Vec<u8> {
        let mut record = Record {
            process: process.clone(),
            digest: self.digest.clone(),
            revision: self.revision,
            state: self.state.as_str().to_owned(),
            refused: shortened_paths(&self.refused),
            hidden: shortened_paths(&self.hidden),
            hidden_by: shortened_paths(&self.hidden_by),
            problems: shortened_problems(&self.problems),
            unknown: shortened_paths(&self.unknown),
            failed: shortened_paths(&self.failed),
            reason: shortened(&self.reason, MAX_REASON),
            stopped: self.stopped,
            // The report of a manager that did not start is left to expire.
            ended: (!self.stopped).then_some(false),
        };
        let is_too_long = |record: &Record| serde_json::to_vec(record).is_ok_and(|value| value.len() > MAX_SIZE);
        if is_too_long(&record) {
            record.hidden_by.clear();
            if is_too_long(&record) {
                record.failed.clear();
            }
        }
        serde_json::to_vec(&record).unwrap_or_default()
    }
}

/// The last value of the report of a manager that ends cleanly.
pub fn marked_as_ended(value: &[u8]) -> Vec<u8> {
    let record = Record { ended: Some(true), ..serde_json::from_slice(value).unwrap_or_default() };
    serde_json::to_vec(&record).unwrap_or_default()
}

fn shortened(text: &str, max: usize) -> String {
    text.chars().take(max).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

fn shortened_paths(paths: &[String]) -> Vec<String> {
    paths.iter().take(MAX_PATHS).map(|path| shortened(path, MAX_NAME)).collect()
}

fn shortened_problems(problems: &[SourceProblem]) -> Vec<SourceProblem> {
    let short = |SourceProblem { source, kind }: &SourceProblem| SourceProblem {
        source: shortened(source, MAX_NAME),
        kind: shortened(kind, MAX_NAME),
    };
    problems.iter().take(MAX_PROBLEMS).map(short).collect()
}

/// The digest of a stored document. Detects changes and damage, but is no protection against somebody who may write.
pub fn digest(bytes: &[u8]) -> String {
    SipHasher13::new().hash(bytes).as_bytes().map(|byte| format!("{byte:02x}")).concat()
}

/// Identifies a document in etcd. Its revision does not: each write to any other key increases that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// Of its keys and values.
    pub digest: String,
    /// The revision at which it was read.
    pub revision: i64,
    /// The last revision that is known to have changed one of its keys. A read does not show deletions.
    pub changed_at: i64,
}

impl Stamp {
    /// The stamp of a configuration that has no keys.
    pub(crate) fn of_nothing(revision: i64) -> Self {
        Self { digest: digest(&[]), revision, changed_at: 0 }
    }

    /// `self`, or `earlier` if the same document was only read again.
    pub fn or_unchanged(self, earlier: Option<Self>) -> Self {
        // A revision below the earlier one is that of a restored cluster, or unknown if it is 0.
        let is_unchanged = |earlier: &Self| {
            let is_restored = (1..earlier.revision).contains(&self.revision);
            earlier.digest == self.digest && self.changed_at <= earlier.revision && !is_restored
        };
        earlier.filter(is_unchanged).unwrap_or(self)
    }

    /// A report about this document, without its sender.
    pub fn report(&self, state: ReportState) -> Report {
        Report { digest: self.digest.clone(), revision: self.revision, state, ..Report::default() }
    }
}

/// A source that keeps the report of its manager. No call waits. The source adds who sends the report.
pub trait Reporter: Send + Sync {
    /// Counts the manager in the client's metrics while this flag is set, whether it sends reports or not.
    fn add_to_metrics(&self, is_failing: &Arc<AtomicBool>);

    /// Keeps this report in the store. None if the manager has not decided yet: then the last report stays.
    fn send(&self, report: Option<Report>);

    /// Ends when the first report is stored, when etcd has refused it, or after a second.
    fn first_stored(&self) -> BoxFuture<'_, ()>;

    /// Marks the report as ended, and removes it.
    fn remove(&self);

    /// The program ends because of an error, so the present report is not marked as ended when it is removed.
    fn note_crash(&self);

    /// Writes the report of a manager that could not start, and leaves it to expire. The future ends within a second.
    fn leave(&self, report: Option<Report>) -> BoxFuture<'static, ()>;
}

#[cfg(test)]
mod tests;
