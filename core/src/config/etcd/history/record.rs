//! Saves that record a version: an entry in the history's list (the `Log`) and a copy of the document.
//!
//! Sending the history's copy in the same request as the document would halve the maximum document size. So a large
//! copy is put first, in parts. If the save then fails, the parts are deleted; if even that is impossible, the next
//! save that records a version deletes them.

use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex};

use super::keys::HistoryKeys;
use futures_util::future::join;

use super::log::{Addition, HistoryOptions, Log, Record};
use crate::config::etcd::leaves::{Leaves, StoredState};
use crate::config::etcd::plan::SavePlan;
use crate::config::etcd::save::is_too_large;
use crate::config::etcd::{EtcdSource, read};
use crate::error::{Error, ErrorKind, Result};
use crate::keyspace::Keyspace;
use crate::kv_client::{Cmp, Compare, KvClient, Op, OpResult, Range, Txn};
use crate::sync::locked;
use crate::time::unix_seconds;
use crate::transport::CallKind;

/// The maximum size of one part of a copy, and of all copies that are sent in the save's own transaction.
const PART_BYTES: usize = 256 << 10;
const MAX_MESSAGE_BYTES: usize = 1024;
/// How often a save is tried while the history changes and the document does not.
const MAX_ATTEMPTS: usize = 5;

/// What the last save of a configuration source has recorded in the version history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RecordResult {
    /// Nothing: there is no history, or nothing has changed.
    #[default]
    Nothing,
    /// A version.
    Version {
        /// The version with the saved document.
        version: i64,
        /// Whether nothing was recorded before.
        is_first: bool,
    },
    /// Nothing, because the user lacks a permission. The message names it.
    Denied(String),
}

/// The history settings of a source, and what it knows about the history. Clones share that knowledge.
#[derive(Clone)]
pub(in crate::config::etcd) struct HistoryRecorder {
    pub(super) keys: HistoryKeys,
    /// None if saves are not recorded.
    pub(super) options: Option<HistoryOptions>,
    pub(super) message: Arc<str>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    log: Option<Log>,
    last: RecordResult,
    /// The user and the host.
    author: Option<(String, String)>,
}

impl HistoryRecorder {
    pub(in crate::config::etcd) fn new(keyspace: &Keyspace, name: &str) -> Self {
        Self { keys: HistoryKeys::new(keyspace, name), options: None, message: Arc::default(), state: Arc::default() }
    }

    pub(in crate::config::etcd) fn is_enabled(&self) -> bool {
        self.options.is_some()
    }

    pub(in crate::config::etcd) fn last_result(&self) -> RecordResult {
        locked(&self.state).last.clone()
    }

    /// Refuses a message that cannot be recorded.
    pub(in crate::config::etcd) fn check_history_message(&self, op: &'static str) -> Result<()> {
        if self.message.len() > MAX_MESSAGE_BYTES {
            return Err(Error::invalid(
                op,
                "message",
                format_args!("must not be longer than {MAX_MESSAGE_BYTES} bytes"),
            ));
        }
        if !self.message.is_empty() && !self.is_enabled() {
            return Err(Error::invalid(op, "message", "is only recorded by a source with a history"));
        }
        Ok(())
    }

    /// Notes that a save was not recorded, and logs a warning unless the previous save was denied too.
    pub(in crate::config::etcd) fn warn_save_not_recorded(&self) {
        let why = format!(
            "saved, but not recorded: the history needs the permission readwrite on the prefix {}",
            self.keys.prefix()
        );
        let before = std::mem::replace(&mut locked(&self.state).last, RecordResult::Denied(why.clone()));
        if !matches!(before, RecordResult::Denied(_)) {
            tracing::warn!("{why}");
        }
    }

    pub(super) fn remember_log(&self, log: Option<Log>) {
        locked(&self.state).log = log;
    }

    fn record_of_this_save(&self, etcd_user: Option<&str>, action: &str) -> Record {
        let (user, host) = locked(&self.state).author.get_or_insert_with(|| author(etcd_user)).clone();
        let (action, message) = (action.chars().take(MAX_MESSAGE_BYTES).collect(), self.message.to_string());
        Record { time: unix_seconds(), action, user, host, message, ..Record::default() }
    }
}

fn author(etcd_user: Option<&str>) -> (String, String) {
    let login = || ["USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok()).or_else(process_owner);
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").or_else(|_| std::env::var("HOSTNAME"));
    (etcd_user.map(str::to_owned).or_else(login).unwrap_or_default(), host.unwrap_or_default().trim().to_owned())
}

/// The name of the process's user on Linux, where containers often have no variable with it.
fn process_owner() -> Option<String> {
    let uid = std::fs::metadata("/proc/self").ok()?.uid().to_string();
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let line = users.lines().find(|line| line.split(':').nth(2) == Some(uid.as_str()));
    Some(line.and_then(|line| line.split(':').next()).unwrap_or(&uid).to_owned())
}

impl EtcdSource {
    /// Reads what is stored now. A source with a history also reads the `Log`, so that the next save need not.
    pub(in crate::config::etcd) async fn read_current(&self, kv: &KvClient) -> Result<StoredState> {
        if !self.recorder.is_enabled() {
            return read(kv, &self.prefix, 0).await;
        }
        // If the log cannot be read, the save reads it again and reports why.
        Box::pin(join(read(kv, &self.prefix, 0), self.read_log(kv))).await.0
    }

    /// Stores `leaves`, the document's values by path, if `known` is still what is stored. Returns the new
    /// revision, or None if the stored state has changed.
    pub(in crate::config::etcd) async fn replace_if_unchanged(
        &self,
        kv: &KvClient,
        known: &StoredState,
        leaves: Leaves,
        action: &str,
    ) -> Result<Option<i64>> {
        if let Some(options) = self.recorder.options {
            match Box::pin(self.record(kv, known, &leaves, action, options)).await {
                Err(error) if error.kind() == ErrorKind::PermissionDenied && !error.maybe_applied() => {}
                recorded => return recorded,
            }
        }
        let saved = self.commit(kv, SavePlan::storing(&self.prefix, known, leaves, Vec::new(), Vec::new())).await?;
        if saved.is_some() && self.recorder.is_enabled() {
            self.recorder.warn_save_not_recorded();
        }
        Ok(saved)
    }

    async fn record(
        &self,
        kv: &KvClient,
        known: &StoredState,
        leaves: &Leaves,
        action: &str,
        options: HistoryOptions,
    ) -> Result<Option<i64>> {
        let this_save = self.recorder.record_of_this_save(kv.transport().username().as_deref(), action);
        let remembered = locked(&self.recorder.state).log.clone();
        let mut log = match remembered {
            Some(log) => log,
            None => self.read_log(kv).await?,
        };
        let mut is_large = false;
        for _ in 0..MAX_ATTEMPTS {
            if log.next_version() >= HistoryKeys::MAX_VERSION {
                return Err(self.error(
                    ErrorKind::Malformed,
                    kv.op(),
                    "the history has no version numbers left: forget it",
                ));
            }
            let addition = log.addition(known, leaves, &this_save, options);
            is_large |= addition.copies.iter().map(|copy| copy.bytes.len()).sum::<usize>() > PART_BYTES;
            let saved = self.commit_with_addition(kv, known, leaves, (&log, &addition), is_large).await;
            // After a lost answer the save may still be applied, and then needs its copies.
            if is_large
                && saved.as_ref().map_or_else(|error| !error.maybe_applied() && !error.is_retryable(), Option::is_none)
            {
                self.discard_copies(kv, &log, &addition).await;
            }
            match saved {
                Ok(Some(revision)) => {
                    let (newest, is_first) =
                        (addition.added().last().map(|entry| entry.version), log.entries.is_empty());
                    let mut state = locked(&self.recorder.state);
                    state.last =
                        newest.map_or(RecordResult::Nothing, |version| RecordResult::Version { version, is_first });
                    state.log = Some(addition.committed_at(revision));
                    return Ok(Some(revision));
                }
                Ok(None) => {
                    let before = std::mem::replace(&mut log, self.read_log(kv).await?);
                    // Revision 0 means that nothing is stored, at any time.
                    let is_outdated =
                        log.entries.last().is_some_and(|newest| (1..newest.revision).contains(&known.revision));
                    if is_outdated || log.entries == before.entries {
                        return Ok(None);
                    }
                }
                Err(error) if is_too_large(&error) && !is_large => is_large = true,
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// Saves with an addition to the log. If `is_large`, puts the copies first.
    async fn commit_with_addition(
        &self,
        kv: &KvClient,
        known: &StoredState,
        leaves: &Leaves,
        (log, addition): (&Log, &Addition),
        is_large: bool,
    ) -> Result<Option<i64>> {
        let keys = &self.recorder.keys;
        let (mut conditions, mut ops) = (log.unchanged_conditions(keys), addition.operations(keys));
        for copy in &addition.copies {
            for (index, part) in copy.bytes.chunks(PART_BYTES).enumerate() {
                let key = keys.part_key(copy.version, &copy.digest, index);
                if !is_large {
                    ops.push(Op::put(key, part));
                    continue;
                }
                // Whatever happens to this request, the document was not saved.
                let created =
                    self.put_part(kv, log, &key, part).await.map_err(|error| error.with_maybe_applied(false))?;
                let Some(created) = created else { return Ok(None) };
                // Parts are only deleted together, so the first one shows that all are still there.
                conditions.extend((index == 0).then(|| Compare::create_revision(key, Cmp::Equal, created)));
            }
        }
        self.commit(kv, SavePlan::storing(&self.prefix, known, leaves.clone(), conditions, ops)).await
    }

    /// Puts one part of a copy. Returns its create revision, or None if the log has changed. That condition keeps a
    /// delayed request from adding a part after a later save has deleted the unused ones.
    async fn put_part(&self, kv: &KvClient, log: &Log, key: &str, part: &[u8]) -> Result<Option<i64>> {
        let txn = self.txn_if_log_unchanged(log).then(Op::put(key, part)).then(Op::Get(Range::key(key).keys_only()));
        let found = kv.commit(txn, CallKind::Write).await?.results.pop().map(OpResult::into_kvs);
        Ok(found.and_then(|kvs| Some(kvs.first()?.create_revision)))
    }

    async fn discard_copies(&self, kv: &KvClient, log: &Log, addition: &Addition) {
        let copies = addition.copies.iter().map(|copy| self.recorder.keys.copy_prefix(copy.version, &copy.digest));
        let deletions = copies.map(|prefix| Op::Delete(Range::prefix(prefix)));
        let txn = deletions.fold(self.txn_if_log_unchanged(log), Txn::then);
        if let Err(error) = kv.commit(txn, CallKind::Write).await {
            tracing::debug!(%error, "an unused copy of a configuration stays until the next recording save");
        }
    }

    fn txn_if_log_unchanged(&self, log: &Log) -> Txn {
        log.unchanged_conditions(&self.recorder.keys).into_iter().fold(Txn::new(), Txn::when)
    }
}
