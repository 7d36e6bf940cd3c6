//! What the source in etcd offers a manager.

use std::sync::Arc;

use futures_util::future::{BoxFuture, FutureExt};
use settings::document::{Document, DocumentExt};
use settings::patch::Patch;
use settings::report::Reporter;
use settings::source::{Approval, Managed, Source, StoreBackend};
use settings::tree::raw_value::RawMap;

use super::known::KnownState;
use super::leaves::{self, StoredState};
use super::reporter::EtcdReporter;
use super::{CacheUse, Editor, EtcdSource, plan, recent_values};
use crate::base::error::{Error, Result};
use crate::client::cache::Cached;

impl Managed for EtcdSource {
    fn for_manager(&self, manager: &str) -> Arc<dyn Source> {
        let known = KnownState::new(Arc::clone(&self.prefix), self.known.cache.managed(manager), true);
        let reports = EtcdReporter::new(&self.client, self.reports.prefix());
        Arc::new(Self { known, reports, ..self.clone() })
    }

    fn edit<'a>(&'a self, patch: &'a Patch) -> Option<BoxFuture<'a, Result<Document>>> {
        let Patch::Exact(replacement) = patch else { return None };
        let message = Some(&replacement.message).filter(|message| !message.is_empty());
        let source = message.map_or_else(|| self.clone(), |message| self.clone().with_message(message));
        Some(async move { Editor(&source).replace(replacement).await }.boxed())
    }

    fn read_back(&self, patch: &Patch, document: &RawMap) -> Option<Arc<RawMap>> {
        // If this is not what the patch was made for, its save is a conflict.
        let (op, stored) = (patch.op(), self.known.get().unwrap_or_default());
        // Errors are left to the save, which meets them too.
        let mut leaves = match patch {
            Patch::Exact(replacement) => Editor(self).replaced_leaves(&stored, replacement).ok()?,
            // Nothing will be saved.
            Patch::Inferred(_, before) if document.has_same_value_and_text(before) => return Some(Arc::clone(before)),
            Patch::Inferred(..) => plan::leaves(&Document::from_raw(document.clone()).leaves(op).ok()?, &stored.leaves),
        };
        leaves::expand_within_limits(&mut leaves);
        Some(StoredState { leaves: leaves.into(), ..stored }.document(op, &self.prefix).ok()??.raw())
    }
}

impl StoreBackend for EtcdSource {
    fn closed(&self) -> BoxFuture<'_, Error> {
        let tasks = self.client.tasks();
        tasks.closing().map(|()| tasks.closed_error("config.load")).boxed()
    }

    fn load_uncached(&self) -> BoxFuture<'_, Result<Document>> {
        self.load_or_use_cache(CacheUse::Never)
    }

    fn had_values_recently(&self) -> BoxFuture<'_, Option<bool>> {
        async {
            let revision = self.known.get()?.revision;
            // After an error it is unknown, and the load goes on.
            recent_values::had_values(&self.kv("config.load"), &self.prefix, revision).await.ok()
        }
        .boxed()
    }

    fn check_message(&self, op: &'static str, message: &str) -> Result<()> {
        self.recorder.check_history_message(op)?;
        self.clone().with_message(message).recorder.check_history_message(op)
    }

    fn approval(&self, revision: i64) -> Option<Approval> {
        self.known.approval(revision)
    }

    fn last_accepted(&self, even_if_store_answered: bool) -> BoxFuture<'_, Option<Document>> {
        async move {
            let Cached { snapshot, age } = self.known.cache.last_accepted(even_if_store_answered).await?;
            let stored = StoredState::read(&self.prefix, snapshot.revision, &snapshot.kvs);
            Some(stored.document("config.load", &self.prefix).ok()?.unwrap_or_default().with_age(Some(age)))
        }
        .boxed()
    }

    fn reporter(&self) -> &dyn Reporter {
        &*self.reports
    }
}
