//! The recorded versions of a configuration, and rolling back to one.
//!
//! `copy.rs` converts the stored keys to one value, and `log.rs` decides what a save adds and prunes; neither does I/O.
//! `record.rs` saves, `conditions.rs` has the saves that depend on a version, and `target.rs` reads what
//! a rollback stores. docs/reference/storage-format.md has the format.
//!
//! Each version has an entry in the log, with its metadata, and a copy of the keys and values that were stored.

use std::sync::Arc;

use super::EtcdSource;
use super::leaves::StoredState;
use super::saved::Saved;
use crate::base::error::{ErrorKind, Result};
use crate::protocol::kv_client::{KvClient, Range};
use settings::document::Document;

#[cfg(any(test, feature = "fuzz"))]
pub(crate) use self::copy::fuzz;
use self::log::Log;
pub use self::log::{ConfigVersion, HistoryOptions, version_with_digest};
pub(super) use self::record::HistoryRecorder;
pub(super) use self::target::Suggest;
use self::target::suggest_in_words;
pub use self::target::{RollbackAdvice, RollbackTarget};

mod conditions;
mod copy;
mod keys;
mod log;
mod record;
mod target;

impl EtcdSource {
    /// Makes each save that changes something record a version: the time, the user, the host, and a copy of the stored
    /// bytes. The version and the save are one revision in etcd. Copies keep old secrets until they are pruned or
    /// [forgotten](EtcdSource::forget_history). A user who may not write the history saves without it, with a warning.
    /// See "History" in `docs/configuration.md`.
    ///
    /// A save still takes one request after this source has loaded or saved the stored state. Otherwise it reads first,
    /// with two concurrent requests, and so does a load. Copies above 256 KiB take one more request per 256 KiB, and
    /// one that first checks whether etcd would accept the save. A save whose response was lost cannot overwrite a
    /// later one.
    ///
    /// The user is the etcd user, or the login name if the client has none. A source without limits of its own uses
    /// those of the newest version. Large copies are sent before the save, so a configuration can be as large as
    /// without a history, less the size of a log entry. A damaged entry is listed as `damaged`, and saves continue.
    ///
    /// # Errors
    /// InvalidArgument for a limit outside its range.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// use gocore_etcd_core::config::{Document, HistoryOptions};
    ///
    /// let source = client.config_source("billing")?.with_history(HistoryOptions::default())?;
    /// source.save(&Document::from_yaml("port: 8080")?).await?;
    /// source.clone().with_message("try another port").save(&Document::from_yaml("port: 80")?).await?;
    /// let first = source.history().await?[0].version;
    /// source.rollback(first).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn with_history(mut self, options: HistoryOptions) -> Result<Self> {
        self.recorder.options = Some(options.validate("config.source")?);
        Ok(self)
    }

    /// Sets the message that saves and rollbacks record. They fail with InvalidArgument if it is longer than 1,024
    /// bytes, or if the source has no [history](EtcdSource::with_history).
    pub fn with_message(mut self, message: &str) -> Self {
        self.recorder.message = message.into();
        self
    }

    /// Lists the recorded versions, the oldest first. Sends one request, and does not read their content.
    ///
    /// # Errors
    /// [Those of any request](crate#errors).
    ///
    /// # Cancel safety
    /// Safe: it only reads.
    pub async fn history(&self) -> Result<Vec<ConfigVersion>> {
        Ok(self.read_log(&self.kv("config.history")).await?.versions())
    }

    /// Reads the document of a version, or of another [`RollbackTarget`]. With `None`, reads what
    /// [`EtcdSource::rollback`] would store. The document's revision is 0. Sends two requests for a version.
    ///
    /// # Errors
    /// Those of [`EtcdSource::rollback`]. NotFound also for a version or a revision at which nothing was stored.
    /// Malformed also if it has a value that is not valid YAML.
    ///
    /// # Cancel safety
    /// Safe: it only reads.
    pub async fn load_version(&self, version: impl Into<RollbackTarget>) -> Result<Document> {
        const OP: &str = "config.load_version";
        let target = version.into();
        match self.stored_version(OP, target, &suggest_in_words).await?.document(OP, &self.prefix)? {
            None if target != RollbackTarget::Previous => {
                Err(self.error(ErrorKind::NotFound, OP, format!("nothing was stored at {target}")))
            }
            document => Ok(document.unwrap_or_default()),
        }
    }

    /// Saves exactly the bytes of a version again, in one revision, and returns that revision. It is a save like any
    /// other: watchers see one change, and a source with a [history](EtcdSource::with_history) records a new version.
    ///
    /// With `None`, it undoes the newest recorded version. [`RollbackTarget::Revision`] restores a state that was not
    /// recorded. If nothing was stored at a version, it saves an empty document. See "History" in
    /// `docs/configuration.md`.
    ///
    /// Sends four requests for a version. A configuration includes those nested in it, so a rollback of `billing` also
    /// rolls back or deletes `billing/eu`.
    ///
    /// Values that were written one by one may together exceed etcd's request limit. The save that replaces them gives
    /// no warning, and a rollback to them fails with ResourceExhausted; [`EtcdSource::load_version`] still reads them.
    ///
    /// # Errors
    /// - [Those of any request](crate#errors). If the response was lost, [`maybe_applied`](crate::Error::maybe_applied)
    ///   is true.
    /// - NotFound for a version that is unknown or was pruned, and for a revision at which etcd has no document.
    /// - Malformed if the version's entry or copy is damaged.
    /// - Conflict if somebody else saves during the call. With `None`, also if the newest version is not what is
    ///   stored, or is itself a rollback. Nothing was written.
    ///
    /// # Cancel safety
    /// If the future is dropped, the version is saved completely or not at all.
    pub async fn rollback(&self, version: impl Into<RollbackTarget>) -> Result<i64> {
        Ok(self.rollback_with_details(version.into(), None, &suggest_in_words).await?.0.revision())
    }

    /// As [`EtcdSource::rollback`], but only if the document has not changed since `revision`; see
    /// [`EtcdSource::save_if`].
    ///
    /// # Errors
    /// Those of [`EtcdSource::rollback`].
    pub async fn rollback_if(&self, version: impl Into<RollbackTarget>, revision: i64) -> Result<i64> {
        Ok(self.rollback_with_details(version.into(), Some(revision), &suggest_in_words).await?.0.revision())
    }

    /// Deletes all recorded versions and their copies, with one request. The configuration stays, and the next version
    /// is 1 again. To remove a password, change it first. etcd itself keeps deleted values until its next compaction.
    /// Until then, a rollback to a revision can restore them. The versions of `billing` also contain a nested
    /// `billing/eu`, so forget both.
    ///
    /// # Errors
    /// [Those of any request](crate#errors).
    ///
    /// # Cancel safety
    /// If the future is dropped, all versions are deleted or none.
    pub async fn forget_history(&self) -> Result<()> {
        self.delete_history().await.map(drop)
    }

    /// Returns whether there was a history.
    pub(super) async fn delete_history(&self) -> Result<bool> {
        self.recorder.remember_log(None);
        let deleted =
            self.kv_for_write("config.forget_history").delete(Range::prefix(self.recorder.keys.prefix())).await;
        Ok(deleted.map_err(|error| self.recorder.name_permission("readwrite", error))? > 0)
    }

    /// Whether the history has versions, and the newest one differs from the stored configuration.
    pub(super) async fn differs_from_history(&self) -> Result<bool> {
        let kv = self.kv("config.history");
        let digest = copy::digest(&copy::encode(&super::read(&kv, &self.prefix, 0).await?.leaves));
        Ok(self.read_log(&kv).await?.entries.last().is_some_and(|newest| !newest.has_digest(&digest)))
    }

    /// Returns the save, the name of what was stored, and a changed or deleted key that may belong to a nested
    /// configuration (`app/db` below `app`).
    pub(super) async fn rollback_with_details(
        &self,
        target: RollbackTarget,
        revision: Option<i64>,
        suggest: Suggest<'_>,
    ) -> Result<(Saved, String, Option<String>)> {
        const OP: &str = "config.rollback";
        target.check(OP)?;
        self.recorder.check_history_message(OP)?;
        let kv = self.kv_for_write(OP);
        let current = match revision {
            Some(revision) => self.stored_at(&kv, revision).await?,
            None => super::read(&kv, &self.prefix, 0).await?,
        };
        let earlier = self.read_target(&kv, target, Some(&current), suggest).await?;
        let name = earlier.name.clone();
        let (leaves, action) = earlier.into_save(OP)?;
        let nested = current.nested_key_changed_by(&leaves);
        let saved = self.replace_if_unchanged(&kv, &current, leaves, &action).await?;
        let saved = saved.ok_or_else(|| self.error(ErrorKind::Conflict, OP, "somebody else has saved meanwhile"))?;
        Ok((saved, name, nested))
    }

    /// The keys and values that were stored at a target.
    pub(super) async fn stored_version(
        &self,
        op: &'static str,
        target: RollbackTarget,
        suggest: Suggest<'_>,
    ) -> Result<StoredState> {
        target.check(op)?;
        let earlier = self.read_target(&self.kv(op), target, None, suggest).await?;
        Ok(StoredState { revision: 0, leaves: Arc::new(earlier.leaves) })
    }

    /// Reads all entries, and remembers them for the next save.
    async fn read_log(&self, kv: &KvClient) -> Result<Log> {
        let listing = kv.list_all(Range::prefix(self.recorder.keys.log_prefix())).await;
        let log = listing.map(|listing| Log::read(&self.recorder.keys, listing.revision, &listing.kvs));
        self.recorder.remember_log(log.as_ref().ok().cloned());
        log.map_err(|error| self.recorder.name_permission("read", error))
    }

    async fn read_log_if_permitted(&self, kv: &KvClient) -> Result<Option<Log>> {
        match self.read_log(kv).await {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(None),
            log => log.map(Some),
        }
    }
}
