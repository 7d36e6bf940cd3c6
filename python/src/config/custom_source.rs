//! Configuration sources that Python implements: it takes their requests from a stream, and answers them.

use std::sync::Mutex;
use std::sync::PoisonError;
use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::bridge::{ForkGuarded, Runtime};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use settings::custom::{CustomSource, CustomSourceOptions, SourceNotifier, SourceRequest};

use crate::config::document::Document;
use crate::config::source::ConfigSource;
use crate::shared::call::catch_errors;
use crate::shared::event_stream::EventStream;

/// Makes the watches of a source load the document now.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigNotifier(ForkGuarded<SourceNotifier>);

#[pymethods]
impl ConfigNotifier {
    /// Never waits. In a forked child it does nothing.
    fn notify(&self) {
        if let Ok(notifier) = self.0.get("config.notify") {
            notifier.notify();
        }
    }
}

/// A load or a save that waits for Python.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigRequest(ForkGuarded<Mutex<Option<SourceRequest>>>);

impl ConfigRequest {
    /// Calls `action` unless the request was answered or belongs to the parent of this process.
    fn with_request<R>(&self, action: impl FnOnce(&mut Option<SourceRequest>) -> Option<R>) -> Option<R> {
        action(&mut self.0.get("config.load").ok()?.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[pymethods]
impl ConfigRequest {
    /// The document to save. None for a load.
    #[getter]
    fn document(&self) -> Option<Document> {
        self.with_request(|request| request.as_ref()?.document().cloned().map(Document))
    }

    /// Whether its caller has given up.
    fn is_abandoned(&self) -> bool {
        self.with_request(|request| Some(request.as_ref()?.is_abandoned())).unwrap_or(true)
    }

    /// Answers with the loaded document, or with any document after a save.
    fn reply(&self, document: &Document) {
        if let Some(request) = self.with_request(Option::take) {
            request.reply(Ok(document.0.clone()));
        }
    }

    /// Answers with the number of an `ErrorKind` and the reason.
    fn fail(&self, kind: i32, why: String) {
        let kind = ErrorKind::ALL.into_iter().find(|known| *known as i32 == kind).unwrap_or(ErrorKind::Unavailable);
        if let Some(request) = self.with_request(Option::take) {
            request.reply(Err((kind, why)));
        }
    }
}

/// Returns the source, its `ConfigRequest`s and its notifier. Times are in nanoseconds. `trigger` is another source,
/// whose changes make a watch load the document again: for a Python subclass of `FileSource`, that of its file.
#[pyfunction]
pub(crate) fn config_custom_source(
    py: Python<'_>,
    name: String,
    is_writable: bool,
    timeout: u64,
    poll_interval: u64,
    trigger: Option<&ConfigSource>,
    optional: bool,
) -> PyResult<(ConfigSource, EventStream, ConfigNotifier)> {
    let op = "config.custom_source";
    catch_errors(py, op, || {
        let trigger = trigger.map(|source| source.source(op)).transpose()?;
        let (timeout, poll_interval) = (Duration::from_nanos(timeout), Duration::from_nanos(poll_interval));
        let (source, requests) =
            CustomSource::new(CustomSourceOptions { name, is_writable, timeout, poll_interval, trigger });
        let (runtime, notifier) = (Runtime::shared(op)?, ConfigNotifier(ForkGuarded::new(source.notifier().clone())));
        let requests = EventStream::new(&runtime, op, requests, |py, request| {
            ConfigRequest(ForkGuarded::new(Mutex::new(Some(request)))).into_py_any(py)
        });
        Ok((ConfigSource::custom(source.optional(optional), runtime), requests, notifier))
    })
}
