//! The configuration that a program accepted before its restart. It starts with that if it refuses the newest one.

use std::sync::Arc;

use futures_util::future::join_all;

use super::shared_state::SharedState;
use crate::config::document::Document;

/// The last accepted document of each source. None for a source whose newest document applies.
pub(super) type LastAccepted = Arc<[Option<Document>]>;

impl<V: Clone> SharedState<V> {
    /// None if no source has a last accepted document. Also None if a configuration is active already, unless a watch
    /// is about to start: a program that keeps its configuration needs the watch to get the corrected one.
    pub(super) async fn last_accepted(&self, starts_watch: bool) -> Option<LastAccepted> {
        // `base` is the document of the source that the manager writes to.
        if self.active().base.is_some() && !starts_watch {
            return None;
        }
        let settings = self.settings();
        let documents = settings.sources.iter().map(|source| source.last_accepted(settings.start_with_last_accepted));
        let documents = join_all(documents).await;
        documents.iter().any(Option::is_some).then(|| documents.into())
    }
}
