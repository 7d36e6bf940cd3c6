//! A source that a program in C, C++ or Python implements.
//!
//! The runtime never calls into another language. So each load and each save is a [`SourceRequest`], which that
//! language takes from a stream on a thread of its own, and answers.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt, pending};
use futures_util::stream::{self, BoxStream, Stream, StreamExt};
use tokio::sync::{mpsc, oneshot, watch};

use super::document::{Document, DocumentExt};
use super::source::{Backend, ConfigChange, PendingLoad, Source, SourceWatch, WatchState};
use super::tree::flatten::check_size;
use super::tree::json;
use super::tree::path_limit::check_paths;
use super::tree::raw_value::{RawMap, RawValue};
use super::watched::Watched;
use common::error::{Error, ErrorExt, ErrorKind, Result};
use common::sync::locked;
use common::time::{Backoff, Deadline};

/// How long a request may take by default. A program must be able to start while an optional source hangs.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a watch waits before it repeats a load that has failed, unless its poll interval is shorter.
const MIN_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// How many requests may wait for the program.
const MAX_QUEUED_REQUESTS: usize = 16;

/// The settings of a [`CustomSource`].
#[derive(Clone, Default)]
pub struct CustomSourceOptions {
    /// The name in errors and logs.
    pub name: String,
    /// Whether the program can save.
    pub is_writable: bool,
    /// How long a request may take. Zero is the default.
    pub timeout: Duration,
    /// How often a watch loads the document again. Zero: only after a notification or a failure.
    pub poll_interval: Duration,
    /// The source whose document the program converts. Its changes make a watch load the document again.
    pub trigger: Option<Arc<dyn Source>>,
}

/// A source whose requests the program answers. Clones share it.
#[derive(Clone)]
pub struct CustomSource {
    inner: Arc<Inner>,
    is_optional: bool,
}

struct Inner {
    options: CustomSourceOptions,
    requests: mpsc::Sender<SourceRequest>,
    notifier: SourceNotifier,
    /// How often the document was loaded or saved outside of watches.
    calls_outside_of_watches: AtomicU64,
    /// The document that was loaded or saved last. A save keeps how its unchanged values were written.
    last_document: Mutex<Arc<RawMap>>,
}

/// Makes the watches of a source load the document now. It does not keep the source alive.
#[derive(Clone)]
pub struct SourceNotifier {
    name: Arc<str>,
    watches: watch::Sender<()>,
    has_warned: Arc<AtomicBool>,
}

impl SourceNotifier {
    /// Never waits. Logs a warning the first time that there is no watch.
    pub fn notify(&self) {
        if self.watches.send(()).is_err() && !self.has_warned.swap(true, Ordering::Relaxed) {
            log!(
                WARN,
                source = &*self.name,
                "notify has no effect, because the source is not watched: call start_watch"
            );
        }
    }
}

/// A load or a save that waits for the program.
pub struct SourceRequest {
    document: Option<Document>,
    reply: oneshot::Sender<Result<Document>>,
}

impl SourceRequest {
    /// The document to save. None for a load.
    pub fn document(&self) -> Option<&Document> {
        self.document.as_ref()
    }

    /// The document to save as JSON, with numbers as they were written. Logs the values for which JSON cannot do that.
    pub fn json(&self) -> Option<String> {
        let mut paths = Vec::new();
        let json = json_as_written(&RawValue::Map((*self.document()?.raw()).clone()), "", &mut paths);
        if !paths.is_empty() {
            log!(WARN, ?paths, "JSON changes how these values are written; if they are strings, quote them");
        }
        Some(json)
    }

    /// Whether its caller has given up, so that it must not start any more.
    pub fn is_abandoned(&self) -> bool {
        self.reply.is_closed()
    }

    /// Answers with the loaded document, with any document after a save, or with the kind of the failure and its
    /// reason.
    pub fn reply(self, result: Result<Document, (ErrorKind, String)>) {
        let op = operation_name(self.document.as_ref());
        let result = result.map_err(|(kind, why)| {
            // `ErrorKind::Closed` would end the watches.
            let kind = if kind == ErrorKind::Closed { ErrorKind::Unavailable } else { kind };
            if why.is_empty() { Error::new(kind, op) } else { Error::new(kind, op).with_detail(why) }
        });
        if let Err(Err(error)) = self.reply.send(result) {
            log!(DEBUG, %error, "a source has failed after its caller had given up");
        }
    }
}

/// Writes JSON. Adds the paths of the values whose text is not JSON, such as `01234` and `NO`, to `changed`.
fn json_as_written(value: &RawValue, path: &str, changed: &mut Vec<String>) -> String {
    let mut child_json = |key: &str, value| {
        json_as_written(value, &if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") }, changed)
    };
    match value {
        RawValue::Scalar { value, text: Some(text) } if json::parse(text).is_ok_and(|parsed| parsed == *value) => {
            text.clone()
        }
        RawValue::List(items) => {
            let items: Vec<_> = items.iter().enumerate().map(|(at, item)| child_json(&at.to_string(), item)).collect();
            format!("[{}]", items.join(","))
        }
        // A key with `$` may need an escape, see `json`.
        RawValue::Map(map) if !map.is_overridden_by_null && !map.entries.keys().all(|key| key.starts_with('$')) => {
            let entry = |(key, value): (&String, _)| {
                format!("{}:{}", json::write_value(&key.as_str().into()), child_json(key, value))
            };
            format!("{{{}}}", map.entries.iter().map(entry).collect::<Vec<_>>().join(","))
        }
        _ => {
            changed.extend(value.changed_by_json(path));
            json::write_value(&value.value())
        }
    }
}

fn operation_name(saved: Option<&Document>) -> &'static str {
    if saved.is_some() { "config.save" } else { "config.load" }
}

impl CustomSource {
    /// The source and its requests. They end when the source, its clones and its watches are dropped.
    pub fn new(mut options: CustomSourceOptions) -> (Self, impl Stream<Item = Result<SourceRequest>> + Send + use<>) {
        if options.timeout.is_zero() {
            options.timeout = DEFAULT_TIMEOUT;
        }
        let (requests, mut received) = mpsc::channel(MAX_QUEUED_REQUESTS);
        let name = options.name.as_str().into();
        let notifier = SourceNotifier { name, watches: watch::Sender::default(), has_warned: Arc::default() };
        let inner = Inner {
            options,
            requests,
            notifier,
            calls_outside_of_watches: AtomicU64::new(0),
            last_document: Mutex::default(),
        };
        (Self { inner: Arc::new(inner), is_optional: false }, stream::poll_fn(move |cx| received.poll_recv(cx)).map(Ok))
    }

    /// See [`Source::is_optional`].
    pub fn optional(self, is_optional: bool) -> Self {
        Self { is_optional, ..self }
    }

    /// For the program, when it knows that the document has changed.
    pub fn notifier(&self) -> &SourceNotifier {
        &self.inner.notifier
    }

    /// Loads, or saves `document`.
    async fn call(&self, document: Option<Document>) -> Result<Document> {
        let (op, saves) = (operation_name(document.as_ref()), document.is_some());
        let saved = document.as_ref().map(Document::raw);
        let (reply, replied) = oneshot::channel();
        let request = async {
            self.inner.requests.send(SourceRequest { document, reply }).await.ok()?;
            Some(match (replied.await.ok()?, &self.inner.options.trigger) {
                (Ok(document), Some(trigger)) if !saves => Ok(restore_notation(document, trigger.as_ref()).await),
                (answer, _) => answer,
            })
        };
        let answer = match Deadline::after(self.inner.options.timeout).run_within(request).await {
            Ok(Some(answer)) => answer,
            Ok(None) => Err(Error::new(ErrorKind::Closed, op).with_detail("the source answers no requests any more")),
            Err(_) => Err(Error::new(ErrorKind::DeadlineExceeded, op).with_detail("the source did not answer in time")),
        };
        let answer = answer.and_then(|loaded| match check_paths(&loaded.raw().entries) {
            Ok(()) => Ok(loaded),
            Err(why) => Err(Error::new(ErrorKind::Malformed, op).with_detail(why)),
        });
        if let Ok(loaded) = &answer {
            *locked(&self.inner.last_document) = saved.unwrap_or_else(|| loaded.raw());
        }
        // With a revision, the manager would assume that the source supports conditional saves.
        answer.map(|document| document.with_revision(0)).map_err(|error| {
            let maybe_applied = saves && error.is_retryable();
            error.with_key(self.name()).with_maybe_applied(maybe_applied)
        })
    }

    async fn call_outside_of_watches(&self, document: Option<Document>) -> Result<Document> {
        let answer = self.call(document).await;
        self.inner.calls_outside_of_watches.fetch_add(1, Ordering::Relaxed);
        answer
    }
}

/// A program that converts the document of `original` passes on plain values, such as 668 for `01234`. This restores
/// how the unchanged ones were written.
async fn restore_notation(document: Document, original: &dyn Source) -> Document {
    // The program may be able to read what `original` cannot, such as an encrypted file.
    let Ok(original) = original.load().await else { return document };
    let mut raw = (*document.raw()).clone();
    raw.keep_source_text_of(&original.raw());
    Document::from_raw(raw).with_warnings(document.warnings().to_vec())
}

impl Source for CustomSource {
    fn name(&self) -> &str {
        &self.inner.options.name
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        async {
            let loaded = self.call_outside_of_watches(None).await;
            if loaded.as_ref().is_err_and(|error| error.kind() != ErrorKind::NotFound) {
                // A manager relies on the watch to report the failure and to try again.
                self.inner.notifier.watches.send_replace(());
            }
            loaded
        }
        .boxed()
    }

    fn save<'a>(&'a self, document: &'a Document) -> BoxFuture<'a, Result<i64>> {
        async {
            if !self.inner.options.is_writable {
                return Err(Error::new(ErrorKind::ReadOnly, "config.save").with_key(self.name()));
            }
            let mut raw = (*document.raw()).clone();
            check_size("config.save", &raw.entries).map_err(|error| error.with_key(self.name()))?;
            raw.keep_source_text_of(&locked(&self.inner.last_document));
            let document =
                Document::from_raw(raw).with_revision(document.revision()).with_warnings(document.warnings().to_vec());
            self.call_outside_of_watches(Some(document)).await.map(|_| 0)
        }
        .boxed()
    }

    fn is_optional(&self) -> bool {
        self.is_optional || self.inner.options.trigger.as_ref().is_some_and(|original| original.is_optional())
    }

    fn backend(&self) -> Backend<'_> {
        self.inner.options.trigger.as_deref().map_or(Backend::Plain, Backend::Reading)
    }

    fn watch(&self) -> Result<Box<dyn SourceWatch>> {
        let trigger = self.inner.options.trigger.as_ref().map(|source| source.watch()).transpose()?;
        let pending_load = PendingLoad::default();
        let poller = Poller {
            source: self.clone(),
            trigger,
            notified: self.inner.notifier.watches.subscribe(),
            reported: None,
            values: Watched::default(),
            pending_load: pending_load.clone(),
            retry: Backoff::new(MIN_RETRY_INTERVAL, MAX_RETRY_INTERVAL),
        };
        let changes = stream::unfold(poller, |mut poller| async { Some((poller.next().await, poller)) });
        Ok(Box::new(CustomWatch { changes: changes.boxed(), pending_load }))
    }
}

/// A stream, so that a load in flight is not lost when a call of `next` is cancelled.
struct CustomWatch {
    changes: BoxStream<'static, Result<ConfigChange>>,
    pending_load: PendingLoad,
}

impl SourceWatch for CustomWatch {
    fn next(&mut self) -> BoxFuture<'_, Result<ConfigChange>> {
        async { self.changes.next().await.unwrap_or_else(|| Err(Error::closed("config.watch"))) }.boxed()
    }

    fn state(&self) -> WatchState {
        WatchState { pending_load: Some(self.pending_load.clone()), ..WatchState::default() }
    }
}

/// What a load has found: a document, none, or the message of an error.
type Outcome = Result<Option<Watched>, String>;

struct Poller {
    source: CustomSource,
    trigger: Option<Box<dyn SourceWatch>>,
    notified: watch::Receiver<()>,
    /// What was reported last, and the number of loads and saves outside of watches before it. After another of those,
    /// the consumer may know a different document, so the same outcome is reported again.
    reported: Option<(Outcome, u64)>,
    /// The last document that was reported.
    values: Watched,
    pending_load: PendingLoad,
    retry: Backoff,
}

impl Poller {
    async fn next(&mut self) -> Result<ConfigChange> {
        loop {
            if self.reported.is_some() {
                self.wait_until_due().await;
            }
            let outside_calls = self.source.inner.calls_outside_of_watches.load(Ordering::Relaxed);
            self.pending_load.start();
            let loaded = match self.source.call(None).await {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                loaded => loaded.map(Some),
            };
            if loaded.is_ok() {
                self.pending_load.succeed();
                self.retry.reset();
            }
            let values = loaded.as_ref().map(|document| document.as_ref().map(Document::raw).map(Watched));
            let outcome = Some((values.map_err(ToString::to_string), outside_calls));
            if outcome == self.reported {
                continue;
            }
            self.reported = outcome;
            let document = loaded?;
            let values = document.as_ref().map(Document::raw).map(Watched).unwrap_or_default();
            let changed = values.changed_since(&self.values);
            self.values = values;
            return Ok(ConfigChange { document, revision: 0, changed });
        }
    }

    async fn wait_until_due(&mut self) {
        let interval = self.source.inner.options.poll_interval;
        let mut next_poll = if interval.is_zero() { Deadline::NEVER } else { Deadline::after(interval) };
        if matches!(self.reported, Some((Err(_), _))) {
            next_poll = next_poll.min(Deadline::after(self.retry.next_pause()));
        }
        let triggered = async {
            // After an error too: the program may be able to read what the trigger cannot.
            match &mut self.trigger {
                Some(trigger) => trigger.next().await.is_err_and(|error| error.kind() == ErrorKind::Closed),
                None => pending().await,
            }
        };
        let is_trigger_closed = tokio::select! {
            is_closed = triggered => is_closed,
            () = next_poll.wait_until_passed() => false,
            _ = self.notified.changed() => false,
        };
        if is_trigger_closed {
            self.trigger = None;
        }
    }
}

#[cfg(test)]
mod tests;
