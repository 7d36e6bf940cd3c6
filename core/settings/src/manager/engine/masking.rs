//! Removes mounted secrets from the messages of the program that a manager quotes.

use super::shared_state::SharedState;
use crate::manager::write::upper_values::mask_mounted;
use common::error::{Error, ErrorExt};

impl<V> SharedState<V> {
    /// See [`Engine::mask_secrets`](super::Engine::mask_secrets).
    pub(super) fn mask_secrets(&self, message: &str) -> Option<String> {
        let mut documents = Vec::new();
        for (index, source) in self.settings().sources.iter().enumerate() {
            let versions = source.file().map(|file| file.recent_secrets()).unwrap_or_default();
            documents.extend(versions.into_iter().map(|version| (index, version)));
        }
        mask_mounted(self.settings(), &documents, message)
    }

    /// Masks the error of a source, if the program has implemented that.
    pub(super) fn mask_error_of(&self, source: usize, mut error: Error) -> Error {
        if self.settings().sources[source].managed().is_some() {
            return error;
        }
        if let Some(masked) = error.detail().and_then(|detail| self.mask_secrets(detail)) {
            error = error.with_detail(masked);
        }
        match error.source_message().and_then(|cause| self.mask_secrets(&cause)) {
            Some(masked) => error.with_source(masked),
            None => error,
        }
    }
}
