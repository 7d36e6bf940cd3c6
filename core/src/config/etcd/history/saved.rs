//! What a save has changed and recorded, and the condition that a version is the newest.

use super::copy;
use crate::config::etcd::EtcdSource;
use crate::config::etcd::leaves::StoredState;
use crate::error::{ErrorKind, Result};
use crate::kv_client::KvClient;

/// What a save has recorded in the version history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordResult {
    /// No version has the saved document, as with a source without a history.
    Nothing,
    /// A version has the saved document. If nothing has changed, an earlier save may have recorded it.
    Version {
        /// Its number.
        version: i64,
        /// Whether nothing was recorded before.
        is_first: bool,
    },
    /// Nothing, because the user lacks a permission. The message names it.
    Denied(String),
}

/// A save that has succeeded. Has no `Debug`, because the values may be secrets.
#[derive(Clone)]
pub struct Saved {
    /// None if the user may not read the configuration.
    pub(in crate::config::etcd) before: Option<StoredState>,
    pub(in crate::config::etcd) after: StoredState,
    /// What it has recorded.
    pub recorded: RecordResult,
}

impl Saved {
    /// The revision of the save.
    pub fn revision(&self) -> i64 {
        self.after.revision
    }

    /// The version that has the saved document.
    pub fn version(&self) -> Option<i64> {
        match self.recorded {
            RecordResult::Version { version, .. } => Some(version),
            RecordResult::Nothing | RecordResult::Denied(_) => None,
        }
    }

    /// False if the same bytes were stored before.
    pub fn has_changed(&self) -> bool {
        self.before.as_ref().is_none_or(|before| copy::encode(&before.leaves) != copy::encode(&self.after.leaves))
    }
}

impl EtcdSource {
    /// Fails with Conflict if the source may only replace a certain version, and `stored` is not that, or a newer one
    /// is recorded. A save that is conditional on `stored` is then conditional on the version too.
    pub(in crate::config::etcd) async fn check_required_version(
        &self,
        kv: &KvClient,
        stored: &StoredState,
    ) -> Result<()> {
        let Some(required) = self.recorder.required_version else { return Ok(()) };
        let log = self.read_log(kv).await?;
        let why = match log.next_version() - 1 {
            0 if required != 0 => format!("version {required} is not the newest: nothing is recorded"),
            newest if newest != required => format!("the newest version is {newest}, not {required}"),
            _ if log.is_newest(&copy::encode(&stored.leaves)) => return Ok(()),
            _ => format!("it has changed since version {required}, by a client that records no history"),
        };
        Err(self.error(ErrorKind::Conflict, kv.op(), why))
    }

    /// What is stored now, as the result of a save that has changed nothing.
    pub(in crate::config::etcd) async fn current_as_saved(&self, kv: &KvClient) -> Result<Saved> {
        let stored = crate::config::etcd::read(kv, &self.prefix, 0).await?;
        self.check_required_version(kv, &stored).await?;
        let recorded = match self.read_log_if_permitted(kv).await?.as_ref().and_then(|log| log.entries.last()) {
            Some(newest) if newest.has_digest(&copy::digest(&copy::encode(&stored.leaves))) => {
                RecordResult::Version { version: newest.version, is_first: false }
            }
            _ => RecordResult::Nothing,
        };
        Ok(Saved { before: Some(stored.clone()), after: stored, recorded })
    }

    /// Stores again what a save has replaced. Fails with Conflict if somebody has saved since.
    pub(in crate::config::etcd) async fn undo(&self, saved: &Saved) -> Result<Saved> {
        const OP: &str = "config.rollback";
        let unknown = || self.error(ErrorKind::PermissionDenied, OP, "a rollback needs the permission to read");
        let before = saved.before.as_ref().ok_or_else(unknown)?;
        // A save records what it replaces, unless that is the newest version already, or nothing at all.
        let action = match saved.version() {
            Some(version @ 2..) => format!("rollback to version {}", version - 1),
            _ => format!("rollback to revision {}", before.revision),
        };
        let undone = self.replace_if_unchanged(&self.kv(OP), &saved.after, (*before.leaves).clone(), &action).await?;
        undone.ok_or_else(|| self.error(ErrorKind::Conflict, OP, "somebody else has saved since"))
    }
}
