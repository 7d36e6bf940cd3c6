//! Saving a document, with and without a condition.

use super::leaves::Stored;
use super::plan::SavePlan;
use super::{EtcdSource, read};
use crate::config::document::Document;
use crate::error::{Error, ErrorKind, Result};
use crate::kv_client::KvClient;
use crate::time::BootTime;
use crate::transport::CallKind;

const OP: &str = "config.save";

impl EtcdSource {
    /// Replaces the whole document in one revision, and returns that revision. Readers see either the old document or the
    /// new one.
    ///
    /// Sends one request, whatever the size of the document. If this source knows what is stored and that is at most 100
    /// values, only the differences are written. A second request follows if another client has changed the document in
    /// the meantime, or if the first one was too large and a smaller one may work.
    ///
    /// # Errors
    /// - InvalidArgument for a document that could not be read back unchanged, for example with two keys that differ only
    ///   in case.
    /// - ResourceExhausted if the document is too large for etcd. Nothing has changed.
    ///
    /// If the answer was lost, [`Error::maybe_applied`] is true. The request is not sent again, but etcd may still apply it
    /// later and overwrite what others have saved by then. [`EtcdSource::save_if`] avoids that.
    ///
    /// # Cancel safety
    /// If the future is dropped, the document is saved completely or not at all.
    pub async fn save(&self, document: &Document) -> Result<i64> {
        let kv = self.kv(OP);
        let flat = document.leaves(OP)?;
        let mut known = self.known.get();
        let mut may_read = true;
        loop {
            let plan = match &known {
                Some(stored) => SavePlan::replacing(&self.prefix, stored, &flat),
                None => SavePlan::replacing_anything(&self.prefix, &flat),
            };
            match self.commit(&kv, plan).await {
                // The cluster was restored from a backup, and may contain keys that we do not know.
                Ok(Some(revision)) if known.as_ref().is_some_and(|known| known.revision >= revision) => known = None,
                Ok(Some(revision)) => return Ok(revision),
                Ok(None) => known = None,
                // Knowing which keys to delete makes the request smaller, up to a third of the size.
                Err(error) if known.is_none() && may_read && is_too_large(&error) => {
                    may_read = false;
                    known = Some(read(&kv, &self.prefix, 0).await?);
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Saves the document only if it has not changed since `revision`, for example the [`Document::revision`] of a loaded
    /// document. With revision 0, saves only if nothing is stored.
    ///
    /// Sends one request, and reads first if this source does not know what was stored at `revision`. If more than 100
    /// values are stored, deletions of single keys beyond the first 100 are not noticed. Saves are always noticed,
    /// including those of the Go package.
    ///
    /// # Errors
    /// Conflict if the document has changed: load it and try again. Nothing was written. The other errors are those of
    /// [`EtcdSource::save`]. A save whose answer was lost can only take effect if nobody else has saved in the meantime.
    ///
    /// # Cancel safety
    /// If the future is dropped, the document is saved completely or not at all.
    pub async fn save_if(&self, document: &Document, revision: i64) -> Result<i64> {
        if revision < 0 {
            return Err(Error::invalid(OP, "revision", "must not be negative"));
        }
        let kv = self.kv(OP);
        let flat = document.leaves(OP)?;
        let conflict = |why: &str| Error::new(ErrorKind::Conflict, OP).with_key(&*self.prefix).with_detail(why);
        let known = match self.known.get().filter(|known| known.revision == revision) {
            Some(known) => known,
            None if revision == 0 => Stored::default(),
            None => read(&kv, &self.prefix, revision).await.map_err(|error| match error.kind() {
                ErrorKind::Compacted => conflict("the revision was compacted, so changes since then are unknown"),
                // etcd's error for a revision in the future.
                ErrorKind::InvalidArgument => conflict("the cluster has not reached this revision; was it restored?"),
                _ => error,
            })?,
        };
        let saved = self.commit(&kv, SavePlan::replacing(&self.prefix, &known, &flat)).await?;
        saved.ok_or_else(|| conflict("the document has changed"))
    }

    /// Returns the revision, or `None` if a condition of the plan did not hold.
    pub(super) async fn commit(&self, kv: &KvClient, plan: SavePlan) -> Result<Option<i64>> {
        let requested_at = BootTime::now();
        let result = kv.commit(plan.txn, CallKind::Write).await?;
        if !result.succeeded {
            return Ok(None);
        }
        self.known.heard(&plan.saved.at(result.revision), requested_at);
        Ok(Some(result.revision))
    }
}

/// Not true if etcd's database is full: then the request may have been applied.
fn is_too_large(error: &Error) -> bool {
    error.kind() == ErrorKind::ResourceExhausted && !error.maybe_applied()
}
