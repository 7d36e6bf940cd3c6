//! The manager's engine for Rust programs: typed values, validation, handlers, and the task that watches.

use std::error::Error as StdError;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::candidate::Candidate;
use super::changes::Changes;
use super::engine::{Engine, Snapshot};
use super::sources_watch::Watch;
use super::typed_value::{self, TypeHints};
use crate::config::document::Document;
use crate::error::{Error, ErrorKind, Result};
use crate::sync::locked;
use crate::time::Backoff;

/// How long to wait before an update that was in conflict is tried again.
const MIN_PAUSE: Duration = Duration::from_millis(1);
const MAX_PAUSE: Duration = Duration::from_secs(1);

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
        self.accept_or_refuse(self.engine.read().await?).await?;
        Ok(self.engine.get())
    }

    pub(super) async fn write(&self, value: T) -> Result<()> {
        self.write_to(&self.engine.snapshot(), value, false).await
    }

    pub(super) async fn update(&self, mut change: impl FnMut(&T) -> T) -> Result<Arc<T>> {
        let mut pause = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        loop {
            self.read().await?;
            let snapshot = self.engine.snapshot();
            match self.write_to(&snapshot, change(snapshot.value()), true).await {
                Err(error) if error.kind() == ErrorKind::Conflict => pause.pause().await,
                written => return written.map(|()| self.engine.get()),
            }
        }
    }

    /// With `is_strict`, it is also a conflict if another client has stored the same new value; for details, see
    /// [`Engine::write_to`].
    async fn write_to(&self, snapshot: &Snapshot<Arc<T>>, value: T, is_strict: bool) -> Result<()> {
        let document = Document::from_serialize(&value)?;
        let candidate = self.engine.write_to(snapshot, document, is_strict).await?;
        // Validate both the value to be stored and, in `accept_or_refuse`, the merged one. They differ if another
        // layer, such as the environment, takes precedence.
        if let Err(why) = self.validate(&value) {
            return Err(candidate.refuse(why));
        }
        self.accept_or_refuse(candidate).await
    }

    /// Activates a candidate (a merged configuration that is not validated yet) and calls the handlers, or refuses it.
    async fn accept_or_refuse(&self, mut candidate: Candidate<Arc<T>>) -> Result<()> {
        let value = loop {
            let (raw, settings) = (candidate.document().raw(), self.engine.settings());
            let hints = TypeHints {
                defaults: settings.defaults.nested(),
                untagged: &settings.untagged,
                without_defaults: candidate.without_defaults(),
            };
            let read = typed_value::read::<T>(&raw, &hints).map_err(ConfigRefused::from);
            match read.and_then(|value| self.validate(&value).map(|()| value)) {
                Ok(value) => break value,
                Err(why) => candidate = candidate.refuse_or_use_last_accepted(why)?,
            }
        };
        candidate.accept(Document::from_serialize(&value)?, Arc::new(value)).await?;
        self.call_handlers();
        Ok(())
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
            Ok(candidate) => self.accept_or_refuse(candidate).await,
            Err(error) => Err(error),
        };
        if read.as_ref().is_err_and(|error| !error.is_retryable()) {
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
                Ok(candidate) => self.accept_or_refuse(candidate).await.err(),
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
