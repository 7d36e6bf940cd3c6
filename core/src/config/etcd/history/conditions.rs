//! The condition that a version is the newest, and undoing a save on condition that it is the last.

use super::copy;
use super::target::{EarlierState, RollbackTarget};
use crate::base::error::{ErrorKind, Result};
use crate::config::etcd::EtcdSource;
use crate::config::etcd::leaves::StoredState;
use crate::config::etcd::saved::{RecordResult, Saved};
use crate::protocol::kv_client::KvClient;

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

    /// Stores again what a save has replaced. Fails with Conflict if another document is stored by now.
    pub(in crate::config::etcd) async fn undo(&self, saved: &Saved) -> Result<Saved> {
        const OP: &str = "config.rollback";
        let unknown = || self.error(ErrorKind::PermissionDenied, OP, "a rollback needs the permission to read");
        let before = saved.before.as_ref().ok_or_else(unknown)?;
        let earlier = match saved.version() {
            _ if saved.has_created() => EarlierState::nothing(),
            // A save records what it replaces, unless that is the newest version already.
            Some(version @ 2..) => EarlierState::new(RollbackTarget::Version(version - 1), (*before.leaves).clone()),
            _ => EarlierState::new(RollbackTarget::Revision(before.revision), (*before.leaves).clone()),
        };
        let (leaves, action) = earlier.into_save(OP)?;
        let kv = self.kv_for_write(OP);
        let mut undone = self.replace_if_unchanged(&kv, &saved.after, leaves.clone(), &action).await?;
        if undone.is_none() {
            // A later save may have been undone.
            let stored = crate::config::etcd::read(&kv, &self.prefix, 0).await?;
            if copy::encode(&stored.leaves) == copy::encode(&saved.after.leaves) {
                undone = self.replace_if_unchanged(&kv, &stored, leaves, &action).await?;
            }
        }
        undone.ok_or_else(|| self.error(ErrorKind::Conflict, OP, "somebody else has saved since"))
    }
}
