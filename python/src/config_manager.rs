//! The configuration manager: the core's engine, with the conversion and validation of settings done in Python.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::stream;
use gocore_etcd_core::bridge::{ForkGuarded, Runtime, failed};
use gocore_etcd_core::config::FlagOptions;
use gocore_etcd_core::config::engine::{Candidate, Change, Engine, Flag, Given, SavedDefaults, Setup, Variant};
use gocore_etcd_core::{Error, ErrorKind, Result};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use tokio::sync::broadcast::{self, error::RecvError};

use crate::call::{Call, enter};
use crate::config_source::ConfigSource;
use crate::document::Document;
use crate::error::{Failure, exception};
use crate::event_stream::EventStream;
use crate::operation::Operation;

/// How many problems are kept for a slow handler. The log contains all of them.
const MAX_PROBLEMS: usize = 64;

/// The settings object that Python made from a configuration.
type Value = Arc<Py<PyAny>>;

/// The configuration manager of a program.
#[pyclass(frozen, weakref, module = "gocore_etcd._native")]
pub(crate) struct ConfigManager(ForkGuarded<Arc<Shared>>);

struct Shared {
    engine: Engine<Value>,
    problems: Mutex<broadcast::Sender<Error>>,
    runtime: Runtime,
}

impl Shared {
    fn problems(&self) -> MutexGuard<'_, broadcast::Sender<Error>> {
        self.problems.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn reset(&self) {
        *self.problems() = broadcast::Sender::new(MAX_PROBLEMS);
        self.engine.reset();
    }

    fn tell(&self, problem: Error) {
        // If there is no listener, the send fails. The problem is in the log anyway.
        drop(self.problems().send(problem));
    }
}

/// Python's `Setup`.
#[derive(FromPyObject)]
pub(crate) struct SetupArgument<'py> {
    name: String,
    path: PathBuf,
    defaults: Bound<'py, Document>,
    source: Option<Bound<'py, ConfigSource>>,
    overlays: Vec<Bound<'py, ConfigSource>>,
    overrides: Bound<'py, Document>,
    environment: bool,
    environment_prefix: Option<String>,
    is_typed: bool,
    strict: bool,
    start_with_last_accepted: bool,
    /// None if the defaults are not saved.
    saved_defaults: Option<Bound<'py, Document>>,
    required: Vec<Vec<String>>,
    variants: Vec<(Vec<String>, String, Vec<String>)>,
}

impl SetupArgument<'_> {
    fn into_setup(self, op: &'static str) -> Result<Setup> {
        Ok(Setup {
            name: self.name,
            path: self.path,
            defaults: self.defaults.get().0.clone(),
            source: self.source.map(|source| source.get().source(op)).transpose()?,
            overlays: self.overlays.iter().map(|overlay| overlay.get().source(op)).collect::<Result<_>>()?,
            overrides: self.overrides.get().0.clone(),
            environment: self.environment,
            environment_prefix: self.environment_prefix,
            is_typed: self.is_typed,
            strict: self.strict,
            start_with_last_accepted: self.start_with_last_accepted,
            saved_defaults: match self.saved_defaults {
                Some(defaults) => SavedDefaults::Only(defaults.get().0.clone()),
                None => SavedDefaults::None,
            },
            variants: self.variants.into_iter().map(|(path, key, values)| (path, Variant::new(key, values))).collect(),
            required: self.required,
            untagged: Vec::new(),
        })
    }
}

#[pymethods]
impl ConfigManager {
    /// Reads and sends nothing. `defaults` is in force until a configuration is accepted.
    #[new]
    fn new(py: Python<'_>, setup: SetupArgument<'_>, defaults: Py<PyAny>) -> PyResult<Self> {
        let op = "config.manager";
        enter(py, op, || {
            Ok(Self(ForkGuarded::new(Arc::new(Shared {
                engine: Engine::new(setup.into_setup(op)?, Arc::new(defaults))?,
                problems: Mutex::new(broadcast::Sender::new(MAX_PROBLEMS)),
                runtime: Runtime::shared(op)?,
            }))))
        })
    }

    /// The configuration in force. This takes no lock, so it also works in a forked child, which sees the parent's last
    /// value.
    fn get(&self, py: Python<'_>) -> Py<PyAny> {
        self.0.peek().engine.get().clone_ref(py)
    }

    /// Why the configuration in force may not be the newest, as an exception; None if nothing is known to be wrong.
    fn last_error(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        let op = "config.last_error";
        let error = enter(py, op, || Ok(self.0.get(op)?.engine.last_error()))?;
        error.map(|error| exception(py, &error)).transpose()
    }

    /// For how many seconds there may have been a newer configuration than the one in force; None before the first read.
    fn age(&self, py: Python<'_>) -> PyResult<Option<f64>> {
        let op = "config.age";
        enter(py, op, || Ok(self.0.get(op)?.engine.age().map(|age| age.as_secs_f64())))
    }

    /// The configuration in force, as the start of a change.
    fn given(&self, py: Python<'_>) -> PyResult<ConfigGiven> {
        let op = "config.write";
        enter(py, op, || Ok(ConfigGiven(Arc::new(self.0.get(op)?.engine.given()))))
    }

    /// The command-line flags. The arguments describe some paths, and name those of secrets.
    fn flags(
        &self,
        py: Python<'_>,
        descriptions: Vec<(String, String)>,
        secrets: Vec<String>,
    ) -> PyResult<Vec<ConfigFlag>> {
        let op = "config.flags";
        enter(py, op, || {
            let engine = &self.0.get(op)?.engine;
            // Fields of the type may have no value in the defaults, for example those of an optional part.
            let paths: Vec<_> = engine
                .flags(&FlagOptions::new())?
                .iter()
                .map(|flag| flag.path.join(".").to_lowercase() + ".")
                .collect();
            let exists = |path: &&String| paths.iter().any(|known| known.starts_with(&(path.to_lowercase() + ".")));
            let options = secrets.iter().filter(exists).fold(FlagOptions::new(), |options, path| options.secret(path));
            let descriptions = descriptions.iter().filter(|(path, _)| exists(&path));
            let options = descriptions.fold(options, |options, (path, text)| options.describe(path, text));
            Ok(engine.flags(&options)?.into_iter().map(ConfigFlag).collect())
        })
    }

    /// Sets the value of a flag, for all later reads.
    fn set_flag(&self, py: Python<'_>, flag: &ConfigFlag, value: &str) -> PyResult<()> {
        let op = "config.flags";
        enter(py, op, || self.0.get(op)?.engine.set_flag(&flag.0, value))
    }

    /// Reports that a change handler has raised an exception.
    fn handler_failed(&self, why: &str) {
        if let Ok(shared) = self.0.get("config.on_change") {
            shared.tell(shared.engine.handler_failed(why));
        }
    }

    /// Puts the defaults in force again and ends watches and listeners.
    fn reset(&self, py: Python<'_>) -> PyResult<()> {
        let op = "config.reset";
        enter(py, op, || {
            self.0.get(op)?.reset();
            Ok(())
        })
    }
}

/// Ends the listeners, because no change can follow. In a forked child the listeners belong to the parent.
impl Drop for ConfigManager {
    fn drop(&mut self) {
        if let Ok(shared) = self.0.get("config.manager") {
            shared.reset();
        }
    }
}

/// The command-line flag of one value.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigFlag(Flag);

#[pymethods]
impl ConfigFlag {
    /// Its name, the placeholder for its value (empty for a boolean), and its help text.
    fn usage(&self) -> (&str, &str, &str) {
        (&self.0.name, self.0.placeholder, &self.0.help)
    }
}

/// A configuration that was in force when a program began to change it.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigGiven(Arc<Given<Value>>);

#[pymethods]
impl ConfigGiven {
    /// The settings object.
    #[getter]
    fn value(&self, py: Python<'_>) -> Py<PyAny> {
        self.0.value().clone_ref(py)
    }
}

/// A configuration that Python may accept or refuse. Dropping it changes nothing.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigCandidate(ForkGuarded<Offer>);

struct Offer {
    candidate: Mutex<Option<Candidate<Value>>>,
    shared: Arc<Shared>,
    /// Whether the watch produced it. Then no caller gets the error of a refusal, and it is reported to
    /// `config_problems` instead.
    watched: bool,
}

impl ConfigCandidate {
    fn object(py: Python<'_>, candidate: Candidate<Value>, shared: Arc<Shared>, watched: bool) -> PyResult<Py<PyAny>> {
        Self(ForkGuarded::new(Offer { candidate: Mutex::new(Some(candidate)), shared, watched })).into_py_any(py)
    }
}

impl Offer {
    fn take(&self, op: &'static str) -> Result<Candidate<Value>> {
        let candidate = self.candidate.lock().unwrap_or_else(PoisonError::into_inner).take();
        candidate.ok_or_else(|| failed(ErrorKind::Internal, op, "the candidate was decided on already"))
    }
}

#[pymethods]
impl ConfigCandidate {
    /// The merged document.
    #[getter]
    fn document(&self, py: Python<'_>) -> PyResult<Document> {
        let op = "config.candidate";
        enter(py, op, || {
            let candidate = self.0.get(op)?.candidate.lock().unwrap_or_else(PoisonError::into_inner);
            Ok(Document(candidate.as_ref().map(|candidate| candidate.document().clone()).unwrap_or_default()))
        })
    }

    /// Refuses the configuration; the one in force stays. Returns the exception for the caller of `config_read` or
    /// `config_write`, or the candidate to decide on instead: the last accepted configuration.
    fn refuse(&self, py: Python<'_>, why: String) -> PyResult<Py<PyAny>> {
        let op = "config.refuse";
        let (next, offer) = enter(py, op, || {
            let offer = self.0.get(op)?;
            let next = offer.take(op)?.fall_back(why);
            if let (Err(error), true) = (&next, offer.watched) {
                offer.shared.tell(error.clone());
            }
            Ok((next, offer))
        })?;
        let error = match next {
            Ok(candidate) => return Self::object(py, candidate, Arc::clone(&offer.shared), offer.watched),
            Err(error) => error,
        };
        exception(py, &error)
    }
}

/// Starts reading all sources; the answer is a `ConfigCandidate`. With `watches`, a watch begins afterwards, also after a
/// retryable error. With `waits`, there is none: it tries again.
#[pyfunction]
pub(crate) fn config_read(
    py: Python<'_>,
    manager: &ConfigManager,
    limit: Option<i64>,
    watches: bool,
    waits: bool,
) -> PyResult<Operation> {
    let op = "config.read";
    let call = Call::read(op, limit);
    enter(py, op, || {
        let shared = manager.0.get(op)?.clone();
        let engine = shared.engine.clone();
        let read = async move { if watches { engine.read_to_watch(waits).await } else { engine.read().await } };
        let runtime = shared.runtime.clone();
        Ok(Operation::prepare(&runtime, call, read, |py, candidate| {
            ConfigCandidate::object(py, candidate, shared, false)
        }))
    })
}

/// Starts computing the configuration that would be in force if `document` were stored; the answer is a
/// `ConfigCandidate`. `document` was made from `given`. If `is_strict`, it is a conflict if somebody else has stored the
/// same new value.
#[pyfunction]
pub(crate) fn config_write(
    py: Python<'_>,
    manager: &ConfigManager,
    limit: Option<i64>,
    document: &Document,
    given: &ConfigGiven,
    is_strict: bool,
) -> PyResult<Operation> {
    let op = "config.write";
    let call = Call::read(op, limit);
    let (document, given) = (document.0.clone(), given.0.clone());
    enter(py, op, || {
        let shared = manager.0.get(op)?.clone();
        let engine = shared.engine.clone();
        let write = async move { engine.write_to(&given, document, is_strict).await };
        let runtime = shared.runtime.clone();
        Ok(Operation::prepare(&runtime, call, write, |py, candidate| {
            ConfigCandidate::object(py, candidate, shared, false)
        }))
    })
}

/// Starts putting a candidate in force; the answer is None. A candidate from `config_write` is stored first. `document`
/// is `value` converted back to a document.
#[pyfunction]
pub(crate) fn config_accept(
    py: Python<'_>,
    candidate: &ConfigCandidate,
    limit: Option<i64>,
    document: &Document,
    value: Py<PyAny>,
) -> PyResult<Operation> {
    let op = "config.write";
    let call = Call::write(op, limit);
    let document = document.0.clone();
    enter(py, op, || {
        let offer = candidate.0.get(op)?;
        let accept = offer.take(op)?.accept(document, Arc::new(value));
        Ok(Operation::prepare(&offer.shared.runtime, call, accept, |py, ()| Ok(py.None())))
    })
}

/// Watches all sources. It yields a `ConfigCandidate` whenever the configuration may have changed. Problems go to the
/// streams of `config_problems`.
#[pyfunction]
pub(crate) fn config_follow(py: Python<'_>, manager: &ConfigManager) -> PyResult<EventStream> {
    let op = "config.watch";
    enter(py, op, || {
        let shared = manager.0.get(op)?;
        let told = shared.clone();
        let candidates = stream::unfold((shared.engine.watch()?, shared.clone()), |(mut watch, shared)| async move {
            loop {
                match watch.next().await {
                    Ok(candidate) => return Some((Ok(candidate), (watch, shared))),
                    Err(error) if error.kind() == ErrorKind::Closed => return None,
                    Err(error) => shared.tell(error),
                }
            }
        });
        let offer = move |py: Python<'_>, candidate| ConfigCandidate::object(py, candidate, told.clone(), true);
        Ok(EventStream::new(&shared.runtime, op, candidates, offer))
    })
}

/// The changes of the configuration in force. It yields (old, new) and ends with a reset.
#[pyfunction]
pub(crate) fn config_changes(py: Python<'_>, manager: &ConfigManager) -> PyResult<EventStream> {
    let op = "config.on_change";
    enter(py, op, || {
        let shared = manager.0.get(op)?;
        let changes = stream::unfold(shared.engine.changes(), |mut changes| async move {
            let change = changes.next().await?;
            Some((Ok(change), changes))
        });
        let change =
            |py: Python<'_>, Change { old, new }: Change<Value>| (old.clone_ref(py), new.clone_ref(py)).into_py_any(py);
        Ok(EventStream::new(&shared.runtime, op, changes, change))
    })
}

/// The problems that occur while the sources are watched. It yields tuples of one `Failure` each and ends with a reset.
#[pyfunction]
pub(crate) fn config_problems(py: Python<'_>, manager: &ConfigManager) -> PyResult<EventStream> {
    let op = "config.on_error";
    enter(py, op, || {
        let shared = manager.0.get(op)?;
        let problems = stream::unfold(shared.problems().subscribe(), |mut problems| async move {
            loop {
                match problems.recv().await {
                    Ok(problem) => return Some((Ok(problem), problems)),
                    Err(RecvError::Lagged(_)) => {}
                    Err(RecvError::Closed) => return None,
                }
            }
        });
        // In a tuple, because the consumer raises a `Failure` that is yielded alone.
        Ok(EventStream::new(&shared.runtime, op, problems, |py, problem| (Failure(problem),).into_py_any(py)))
    })
}
