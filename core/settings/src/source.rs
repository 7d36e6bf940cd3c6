//! What all configuration sources have in common.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};

use super::created_map::CreatedMap;
use super::document::Document;
use super::patch::Patch;
use super::report::Reporter;
use super::tree::raw_value::RawMap;
use super::tree::value::Map;
use super::yaml::Place;
use common::error::{Error, ErrorKind, Result};
use common::event_stream::EventStream;
use common::staleness::Staleness;
use common::sync::locked;
use common::time::SuspendAwareInstant;

/// Caches a document for the next start of the program.
pub type Approval = Box<dyn FnOnce() + Send>;

/// Stores one configuration document, for example in a file or in etcd.
///
/// Only `name` and `load` must be implemented. By default a source is read-only and cannot be watched.
///
/// # Errors
/// Callers rely on the meaning of these kinds:
/// - NotFound: no document is stored yet.
/// - Conflict: the condition of [`Source::save_if`] did not hold; nothing was written.
/// - ReadOnly: the source does not accept writes.
/// - Unsupported: the source does not implement the operation.
///
/// If your source wraps an `EtcdSource`, its manager has no reports, no last accepted settings, and
/// no edits in one step.
///
/// # Examples
/// ```
/// use futures_util::future::{BoxFuture, FutureExt};
/// use gocore_etcd_core::Result;
/// use gocore_etcd_core::config::{Document, Source};
///
/// /// Settings that are compiled into the program.
/// struct BuiltIn(Document);
///
/// impl Source for BuiltIn {
///     fn name(&self) -> &str {
///         "built-in settings"
///     }
///
///     fn load(&self) -> BoxFuture<'_, Result<Document>> {
///         async { Ok(self.0.clone()) }.boxed()
///     }
/// }
/// ```
pub trait Source: Send + Sync {
    /// The name used in errors and logs, such as a path. It must not contain secrets.
    fn name(&self) -> &str;

    /// Reads the document. Its revision is set if the source has revisions.
    ///
    /// # Errors
    /// NotFound if no document is stored.
    fn load(&self) -> BoxFuture<'_, Result<Document>>;

    /// Replaces the stored document. Returns the new revision, or 0 if the source has no revisions.
    ///
    /// # Errors
    /// ReadOnly, which is also the default implementation. If the response was lost, [`Error::maybe_applied`] is true.
    fn save<'a>(&'a self, document: &'a Document) -> BoxFuture<'a, Result<i64>> {
        let _ = document;
        async { Err(Error::new(ErrorKind::ReadOnly, "config.save").with_key(self.name())) }.boxed()
    }

    /// Replaces the stored document only if it has not changed since `revision`. With revision 0, saves only if no
    /// document is stored.
    ///
    /// # Errors
    /// Conflict if the document has changed; nothing was written. Unsupported if the source has no revisions, which is
    /// also the default implementation.
    fn save_if<'a>(&'a self, document: &'a Document, revision: i64) -> BoxFuture<'a, Result<i64>> {
        let _ = (document, revision);
        async {
            let error = Error::new(ErrorKind::Unsupported, "config.save").with_key(self.name());
            Err(error.with_detail("this source does not support conditional saves"))
        }
        .boxed()
    }

    /// Whether a [`Manager`](super::Manager) may start while this source cannot be reached. It then runs without the
    /// values of this source, until a watch or a later read gets them. False by default.
    fn is_optional(&self) -> bool {
        false
    }

    /// Whether the document is in a file, which this source reads itself or through another one.
    #[doc(hidden)]
    fn has_file(&self) -> bool {
        self.is_file()
    }

    /// Waits until no load can succeed any more, because the source's client closes. Returns the error of a load.
    #[doc(hidden)]
    fn closed(&self) -> BoxFuture<'_, Error> {
        std::future::pending().boxed()
    }

    /// Called by a manager that has found no document. Fails if its file `must_exist` and does not.
    #[doc(hidden)]
    fn check_missing(&self, must_exist: bool) -> BoxFuture<'_, Result<()>> {
        let _ = must_exist;
        async { Ok(()) }.boxed()
    }

    /// After a load has found no document: whether one was stored shortly before. None if the source cannot tell.
    #[doc(hidden)]
    fn had_values_recently(&self) -> BoxFuture<'_, Option<bool>> {
        async { None }.boxed()
    }

    /// The map at these keys of the document that was loaded last, if `set` has created it. `own` is what the caller
    /// remembers, which a history may contradict.
    #[doc(hidden)]
    fn created_map(&self, keys: Vec<String>, own: Option<CreatedMap>) -> BoxFuture<'_, Option<CreatedMap>> {
        let _ = keys;
        async { own }.boxed()
    }

    /// As [`Source::load`], but never answers from a cache. For a write, which may find that nothing changes.
    #[doc(hidden)]
    fn load_uncached(&self) -> BoxFuture<'_, Result<Document>> {
        self.load()
    }

    /// Applies a patch to the newest stored document, and returns what is stored then. None if the source cannot do
    /// that in one step: then the caller loads and saves.
    #[doc(hidden)]
    fn edit<'a>(&'a self, patch: &'a Patch) -> Option<BoxFuture<'a, Result<Document>>> {
        let _ = patch;
        None
    }

    /// What a load will return once `patch` has stored `document`, without a request. None if that is the document
    /// itself, or if the save will fail. If nothing will be saved, it is the patch's own document, not a copy.
    #[doc(hidden)]
    fn read_back(&self, patch: &Patch, document: &RawMap) -> Option<Arc<RawMap>> {
        let _ = (patch, document);
        None
    }

    /// Tells the source that its document has only a manager's defaults: the user's values may be in the wrong place.
    #[doc(hidden)]
    fn note_only_defaults(&self) -> BoxFuture<'_, ()> {
        async {}.boxed()
    }

    /// Whether this is a file, which people edit.
    #[doc(hidden)]
    fn is_file(&self) -> bool {
        false
    }

    /// Where the entries with these keys are written in the text that was loaded or saved last. No I/O.
    #[doc(hidden)]
    fn places_of(&self, entries: &[Vec<String>]) -> Vec<Option<Place>> {
        vec![None; entries.len()]
    }

    /// Refuses a message that this source cannot record with a save.
    #[doc(hidden)]
    fn check_message(&self, op: &'static str, message: &str) -> Result<()> {
        match message.is_empty() {
            true => Ok(()),
            false => Err(Error::invalid(op, "message", "is only recorded by a source with a history")),
        }
    }

    /// Returns this source in the form that the configuration manager with this name uses. The manager calls
    /// [`Source::approval`] for each document that may be cached, so that the program can start while the store (such
    /// as etcd) is unavailable. A file remembers what the manager has seen of it. None if the source needs no such
    /// form.
    #[doc(hidden)]
    fn managed(&self, manager: &str) -> Option<Arc<dyn Source>> {
        let _ = manager;
        None
    }

    /// For a source of secrets: the same source, which gives its files to these fields.
    #[doc(hidden)]
    fn for_fields(&self, fields: &dyn Fn() -> Arc<dyn SecretFields>) -> Option<Arc<dyn Source>> {
        let _ = fields;
        None
    }

    /// The keys under which this source has ever had a secret, after `normalize_name`.
    #[doc(hidden)]
    fn secret_keys(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether the indentation in its file says to which section a key belongs.
    #[doc(hidden)]
    fn is_indented(&self) -> bool {
        false
    }

    /// Whether a save leaves out the entries that are null.
    #[doc(hidden)]
    fn drops_null(&self) -> bool {
        false
    }

    /// What records that the program has accepted the document of this revision, even if a newer one arrives first.
    #[doc(hidden)]
    fn approval(&self, revision: i64) -> Option<Approval> {
        let _ = revision;
        None
    }

    /// The document that was approved last, also before a restart, with its age. None once the store (such as etcd) has
    /// answered a request, unless `even_if_store_answered` is set.
    #[doc(hidden)]
    fn last_accepted(&self, even_if_store_answered: bool) -> BoxFuture<'_, Option<Document>> {
        let _ = even_if_store_answered;
        async { None }.boxed()
    }

    /// What keeps the manager's report in the store. None if this source takes no reports.
    #[doc(hidden)]
    fn reporter(&self) -> Option<&dyn Reporter> {
        None
    }

    /// Watches the document. Dropping the watch ends it.
    ///
    /// # Errors
    /// Unsupported if the source cannot be watched, which is also the default implementation.
    fn watch(&self) -> Result<Box<dyn SourceWatch>> {
        let error = Error::new(ErrorKind::Unsupported, "config.watch").with_key(self.name());
        Err(error.with_detail("this source cannot be watched"))
    }
}

/// The fields of a manager, as a source of secrets sees them.
pub trait SecretFields: Send + Sync {
    /// Whether a file with this name sets a field.
    fn has_field(&self, file: &str) -> bool;

    /// The values of such files, which are given with their texts.
    ///
    /// # Errors
    /// The name of a file, and what is wrong with it. That has nothing of its text.
    fn read<'a>(&self, files: &'a BTreeMap<String, String>) -> Result<RawMap, (&'a str, String)>;
}

/// A watch on a [`Source`].
#[must_use = "the watch ends when this is dropped"]
pub trait SourceWatch: Send {
    /// Waits for the next change. The first call returns the current document.
    ///
    /// No change may be lost when the future is dropped.
    ///
    /// # Errors
    /// After Closed the watch has ended. Any other error is returned once; the last document remains valid, and the
    /// next call continues the watch.
    fn next(&mut self) -> BoxFuture<'_, Result<ConfigChange>>;

    /// How old the last returned document may be. None if it is always current, as for a file.
    #[doc(hidden)]
    fn staleness(&self) -> Option<Staleness> {
        None
    }

    /// For a watch that reloads the document repeatedly: how long it has been waiting for a successful load.
    #[doc(hidden)]
    fn pending_load(&self) -> Option<PendingLoad> {
        None
    }

    /// For a manager: whether the document that was last reported as missing is a file that exists and is blank.
    #[doc(hidden)]
    fn has_found_blank_file(&self) -> bool {
        false
    }
}

impl dyn SourceWatch {
    /// The results of [`next`](SourceWatch::next) as a stream.
    pub fn into_stream(self: Box<Self>) -> EventStream<Result<ConfigChange>> {
        EventStream::of_results(self, |mut source| async { (source.next().await, source) })
    }
}

/// Since when a watch has been trying to load its document. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct PendingLoad(Arc<Mutex<Option<SuspendAwareInstant>>>);

impl PendingLoad {
    /// Notes that a load starts. After a failed load, the earlier start time is kept.
    pub(crate) fn start(&self) {
        locked(&self.0).get_or_insert_with(SuspendAwareInstant::now);
    }

    pub(crate) fn succeed(&self) {
        *locked(&self.0) = None;
    }

    pub(crate) fn elapsed(&self) -> Option<Duration> {
        locked(&self.0).map(SuspendAwareInstant::elapsed)
    }
}

/// One change of a watched document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigChange {
    /// The whole document after the change; `None` if no document is stored.
    pub document: Option<Document>,
    /// The revision of the store after the change, or 0 if the source has no revisions.
    pub revision: i64,
    /// The lower-case dotted paths of all values that were added, changed or removed since the previous change, sorted.
    /// For the first document, the paths of all its values.
    pub changed: Vec<String>,
}

/// The name of a configuration without slashes around it, or `config` if it is empty, as in the Go package
/// go-core/etcd.
pub fn name_or_default(name: &str) -> &str {
    match name.trim_matches('/') {
        "" => "config",
        name => name,
    }
}

/// The paths whose values differ, sorted: what [`ConfigChange::changed`] contains.
pub(crate) fn changed_paths(before: &Map, after: &Map) -> Vec<String> {
    let removed = before.keys().filter(|path| !after.contains_key(*path));
    let new = after.iter().filter(|(path, value)| before.get(*path) != Some(value)).map(|(path, _)| path);
    let mut paths: Vec<String> = removed.chain(new).cloned().collect();
    paths.sort_unstable();
    paths
}

#[cfg(test)]
mod tests;
