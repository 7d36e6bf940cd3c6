//! The configuration that a program accepted before its restart. It starts with that if it refuses the newest one.

use std::sync::Arc;

use futures_util::future::join_all;

use super::shared_state::{Reporting, SharedState};
use crate::document::Document;
use crate::manager::layers::Generation;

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
        let documents = settings
            .sources
            .iter()
            .map(async |source| source.store()?.last_accepted(settings.start_with_last_accepted).await);
        let documents = join_all(documents).await;
        documents.iter().any(Option::is_some).then(|| documents.into())
    }

    /// Lets each source cache its document of an accepted configuration. With `start_with_last_accepted`, that is left
    /// to [`SharedState::approve_if_handled`], because a handler may end the program.
    pub(super) fn approve(&self, generation: Generation, revisions: Vec<i64>) {
        let approvals = self.settings().sources.iter().zip(revisions);
        let approvals: Vec<_> = approvals.filter_map(|(source, revision)| source.store()?.approval(revision)).collect();
        if !self.settings().start_with_last_accepted {
            return approvals.into_iter().for_each(|approve| approve());
        }
        let mut reporting = self.reporting();
        if generation == self.active().generation {
            reporting.unapproved = Some((generation, approvals));
        }
    }

    /// Caches the configuration that has waited for its handlers, unless one of them has failed.
    pub(super) fn approve_if_handled(&self, reporting: &mut Reporting) {
        let Some((generation, _)) = reporting.unapproved else { return };
        let has_succeeded = || {
            let layers = self.layers();
            layers.reset_count() == generation.reset_count && layers.handler_failure().is_none()
        };
        if !reporting.is_handling(generation) {
            let approvals = reporting.unapproved.take().filter(|_| has_succeeded());
            approvals.into_iter().flat_map(|(_, approvals)| approvals).for_each(|approve| approve());
        }
    }
}
