//! The manager's engine for Rust programs: typed values, validation, handlers, and the task that watches.

use std::error::Error as StdError;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::assignment::Assignment;
use super::candidate::Candidate;
use super::changes::Changes;
use super::engine::Engine;
use super::sources_watch::Watch;
use super::steps::Step;
use super::typed_value::{self, TypeHints};
use crate::config::document::Document;
use crate::config::raw_value::RawMap;
use crate::error::{Error, ErrorKind, Result};
use crate::sync::locked;

type ConfigRefused = Box<dyn StdError + Send + Sync>;
pub(super) type Validator<T> = Arc<dyn Fn(&T) -> Result<(), ConfigRefused> + Send + Sync>;
type ChangeHandler<T> = Arc<dyn Fn(&T, &T) + Send + Sync>;
type ErrorHandler = Arc<dyn Fn(&Error) + Send + Sync>;

pub(super) struct TypedEngine<T> {
    engine: Engine<Arc<T>>,
    validator: Option<Validator<T>>,
    handlers: Mutex<Handlers<T>>,
    /// Taken by the thread that calls the handlers; None while they are called.
    changes: Mutex<Option<Changes<Arc<T>>>>,
    watching: Mutex<Option<DropGuard>>,
}

struct Handlers<T> {
    change: Vec<ChangeHandler<T>>,
    error: Vec<ErrorHandler>,
}

impl<T> TypedEngine<T> {
    pub(super) fn stop_watch(&self) {
        if std::thread::panicking() {
            self.engine.note_crash();
        }
        drop(locked(&self.watching).take());
    }
}

impl<T: Serialize + DeserializeOwned + Send + Sync + 'static> TypedEngine<T> {
    pub(super) fn new(engine: Engine<Arc<T>>, validator: Option<Validator<T>>) -> Self {
        let handlers = Mutex::new(Handlers { change: Vec::new(), error: Vec::new() });
        Self { changes: Mutex::new(Some(engine.changes())), engine, validator, handlers, watching: Mutex::default() }
    }

    pub(super) fn untyped(&self) -> &Engine<Arc<T>> {
        &self.engine
    }

    pub(super) async fn read(&self) -> Result<Arc<T>> {
        self.accept_or_refuse(self.engine.read().await?, None).await?;
        Ok(self.engine.get())
    }

    pub(super) async fn write(&self, value: T) -> Result<()> {
        let step = self.engine.write(&self.engine.snapshot(), Document::from_serialize(&value)?).await?;
        self.run(step, Some(value), |_| None).await.map(drop)
    }

    pub(super) async fn update(&self, mut change: impl FnMut(&T) -> T) -> Result<Arc<T>> {
        self.run(self.engine.update().await?, None, |newest| Some(change(newest))).await
    }

    pub(super) async fn assign(&self, assignment: Assignment) -> Result<Arc<T>> {
        self.run(self.engine.assign(assignment).await?, None, |_| None).await
    }

    /// Takes the steps of a write. `written` is the configuration that the program has given last.
    async fn run(
        &self,
        mut step: Step<Arc<T>>,
        mut written: Option<T>,
        mut change: impl FnMut(&T) -> Option<T>,
    ) -> Result<Arc<T>> {
        loop {
            step = match step {
                Step::Validate(candidate) => self.accept_or_refuse(*candidate, written.as_ref()).await?,
                Step::Change(newest) => match change(newest.value()) {
                    Some(value) => {
                        self.engine.write(&newest, Document::from_serialize(&*written.insert(value))?).await?
                    }
                    None => Step::Done,
                },
                Step::Done => return Ok(self.engine.get()),
            };
        }
    }

    /// Activates a candidate (a merged configuration that is not validated yet) and calls the handlers, or refuses it.
    async fn accept_or_refuse(&self, mut candidate: Candidate<Arc<T>>, written: Option<&T>) -> Result<Step<Arc<T>>> {
        let value = loop {
            let stored = candidate.unmerged().map_or(Ok(()), |unmerged| match written {
                Some(written) => self.validate(written),
                None => self.convert(&unmerged.raw(), None).map(drop),
            });
            match stored.and_then(|()| self.convert(&candidate.document().raw(), candidate.without_defaults())) {
                Ok(value) => break value,
                Err(why) => candidate = candidate.refuse_or_use_last_accepted(why)?,
            }
        };
        let step = self.engine.accept(candidate, Document::from_serialize(&value)?, Arc::new(value)).await?;
        self.call_handlers();
        Ok(step)
    }

    /// Converts a merged document to a valid configuration.
    fn convert(&self, merged: &RawMap, without_defaults: Option<&RawMap>) -> Result<T, ConfigRefused> {
        let settings = self.engine.settings();
        let hints = TypeHints { defaults: settings.defaults.nested(), untagged: &settings.untagged, without_defaults };
        let value = typed_value::read::<T>(merged, &hints)?;
        self.validate(&value).map(|()| value)
    }

    fn validate(&self, value: &T) -> Result<(), ConfigRefused> {
        let Some(validator) = &self.validator else { return Ok(()) };
        let validated = catch_unwind(AssertUnwindSafe(|| validator(value)));
        validated.unwrap_or_else(|_| Err("the validator panicked".into()))
    }

    pub(super) fn on_change(&self, handler: ChangeHandler<T>) {
        locked(&self.handlers).change.push(handler);
    }

    pub(super) fn on_error(&self, handler: ErrorHandler) {
        locked(&self.handlers).error.push(handler);
    }

    /// Calls the handlers for each change, in order. If another thread is already doing so, it also handles the new
    /// changes. This is also the case when a handler writes the configuration.
    fn call_handlers(&self) {
        let Some(mut changes) = locked(&self.changes).take() else { return };
        loop {
            while let Some(change) = changes.try_next() {
                let handlers = locked(&self.handlers).change.clone();
                for handler in handlers {
                    if let Some(message) = call_catching_panic(|| handler(&change.old, &change.new)) {
                        self.report(&self.engine.handler_failed(&format!("it panicked: {message}")));
                    }
                }
            }
            let mut stored_changes = locked(&self.changes);
            match stored_changes.take() {
                Some(after_reset) => changes = after_reset,
                None if changes.has_changes() => {}
                None => {
                    *stored_changes = Some(changes);
                    return;
                }
            }
        }
    }

    fn report(&self, error: &Error) {
        let handlers = locked(&self.handlers).error.clone();
        for handler in handlers {
            call_catching_panic(|| handler(error));
        }
    }

    pub(super) async fn start_watch(self: &Arc<Self>, waits_until_available: bool) -> Result<()> {
        let read = match self.engine.read_to_watch(waits_until_available).await {
            Ok(candidate) => self.accept_or_refuse(candidate, None).await.map(drop),
            Err(error) => Err(error),
        };
        if read.as_ref().is_err_and(|error| !error.is_retryable()) {
            self.engine.report_failed_start().await;
            return read;
        }
        let watch = self.engine.watch()?;
        let stop = CancellationToken::new();
        *locked(&self.watching) = Some(stop.clone().drop_guard());
        let engine = Arc::clone(self);
        tokio::spawn(stop.run_until_cancelled_owned(engine.apply_watched_changes(watch)));
        read
    }

    async fn apply_watched_changes(self: Arc<Self>, mut watch: Watch<Arc<T>>) {
        loop {
            let error = match watch.next().await {
                Ok(candidate) => self.accept_or_refuse(candidate, None).await.err(),
                Err(error) if error.kind() == ErrorKind::Closed => return,
                Err(error) => Some(error),
            };
            if let Some(error) = error {
                self.report(&error);
            }
        }
    }

    pub(super) fn reset(&self) {
        self.stop_watch();
        *locked(&self.handlers) = Handlers { change: Vec::new(), error: Vec::new() };
        self.engine.reset();
        *locked(&self.changes) = Some(self.engine.changes());
    }
}

/// Calls a handler, and returns the message of its panic, if there is one.
fn call_catching_panic(handler: impl FnOnce()) -> Option<String> {
    let panic = catch_unwind(AssertUnwindSafe(handler)).err()?;
    tracing::error!("a handler of the configuration panicked; the others are still called");
    let message = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    Some(message.unwrap_or("no message").to_owned())
}
