//! Saves to the base of a configuration.

use common::error::{ErrorKind, Result};

use super::shared_state::SharedState;
use crate::document::{Document, DocumentExt};
use crate::manager::write::unnamed_file;
use crate::patch::Patch;

impl<V: Clone + Send + Sync + 'static> SharedState<V> {
    /// Saves the document only if nothing is stored, if the source supports that condition.
    pub(super) async fn save_new(&self, document: &Document) -> Result<i64> {
        let saved = match self.settings().sources[0].save_if(document, 0).await {
            Err(error) if error.kind() == ErrorKind::Unsupported => self.settings().sources[0].save(document).await,
            saved => saved,
        };
        saved.map_err(|error| self.mask_error_of(0, error))
    }

    /// Saves the result of a patch, and returns it. Conflict if another document is stored by now.
    pub(super) async fn save(&self, patch: &Patch) -> Result<Document> {
        unnamed_file::check_write(self.settings(), patch)?;
        // Saves go one at a time. A request for each that is outdated already would delay the one that can succeed.
        let newest = self.layers().sources()[0].stored().cloned();
        newest.map_or(Ok(()), |newest| patch.check_applies_to(&newest))?;
        if let Some(saving) = self.settings().sources[0].managed().and_then(|base| base.edit(patch)) {
            return saving.await;
        }
        // The document was loaded when the patch was made.
        let mut stored = {
            let layers = self.layers();
            let base = &layers.sources()[0];
            base.stored().map(|raw| Document::from_raw((**raw).clone()).with_revision(base.revision()))
        };
        let document = patch.apply(stored.as_ref().map(Document::raw).as_deref())?;
        if let Some(stored) = stored.take_if(|stored| document.has_same_value_and_text(&stored.raw())) {
            return Ok(stored);
        }
        let document = Document::from_raw(document);
        let saved = match stored.map(|stored| stored.revision()) {
            None => self.save_new(&document).await,
            Some(0) => self.settings().sources[0].save(&document).await,
            Some(revision) => self.settings().sources[0].save_if(&document, revision).await,
        };
        saved.map(|revision| document.with_revision(revision)).map_err(|error| self.mask_error_of(0, error))
    }
}
