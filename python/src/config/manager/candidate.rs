//! Reading and writing. Both produce a candidate: a merged configuration that is not active yet. Python converts it to
//! the program's type and then accepts or refuses it.

use std::sync::{Arc, Mutex, PoisonError};

use gocore_etcd_core::bridge::{ForkGuarded, new_error};
use gocore_etcd_core::config::engine::Candidate;
use gocore_etcd_core::{ErrorKind, Result};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use super::{ConfigManager, ConfigSnapshot, Shared, Value};
use crate::config::document::Document;
use crate::shared::call::{Call, catch_errors};
use crate::shared::error::to_py_exception;
use crate::shared::operation::Operation;

/// A configuration that Python may accept or refuse. Dropping it changes nothing.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ConfigCandidate(ForkGuarded<PendingCandidate>);

/// A candidate that waits for Python's decision, and its manager.
struct PendingCandidate {
    candidate: Mutex<Option<Candidate<Value>>>,
    shared: Arc<Shared>,
    /// Whether the watch produced it. Then no caller gets the error of a refusal, and it is reported to
    /// `config_problems` instead.
    watched: bool,
}

impl ConfigCandidate {
    pub(super) fn new_py_object(
        py: Python<'_>,
        candidate: Candidate<Value>,
        shared: Arc<Shared>,
        watched: bool,
    ) -> PyResult<Py<PyAny>> {
        Self(ForkGuarded::new(PendingCandidate { candidate: Mutex::new(Some(candidate)), shared, watched }))
            .into_py_any(py)
    }
}

impl PendingCandidate {
    fn take(&self, op: &'static str) -> Result<Candidate<Value>> {
        let candidate = self.candidate.lock().unwrap_or_else(PoisonError::into_inner).take();
        candidate.ok_or_else(|| new_error(ErrorKind::Internal, op, "the candidate was decided on already"))
    }
}

#[pymethods]
impl ConfigCandidate {
    /// The merged document.
    #[getter]
    fn document(&self, py: Python<'_>) -> PyResult<Document> {
        let op = "config.candidate";
        catch_errors(py, op, || {
            let candidate = self.0.get(op)?.candidate.lock().unwrap_or_else(PoisonError::into_inner);
            Ok(Document(candidate.as_ref().map(|candidate| candidate.document().clone()).unwrap_or_default()))
        })
    }

    /// Refuses the configuration; the active one stays. Returns the exception for the caller of `config_read` or
    /// `config_write`, or the candidate to decide on instead: the last accepted configuration.
    fn refuse(&self, py: Python<'_>, why: String) -> PyResult<Py<PyAny>> {
        let op = "config.refuse";
        let (next, pending) = catch_errors(py, op, || {
            let pending = self.0.get(op)?;
            let next = pending.take(op)?.refuse_or_use_last_accepted(why);
            if let (Err(error), true) = (&next, pending.watched) {
                pending.shared.report(error.clone());
            }
            Ok((next, pending))
        })?;
        let error = match next {
            Ok(candidate) => return Self::new_py_object(py, candidate, Arc::clone(&pending.shared), pending.watched),
            Err(error) => error,
        };
        to_py_exception(py, &error)
    }
}

/// Starts reading all sources; the result is a `ConfigCandidate`. Set `watches` if the caller starts a watch
/// afterwards, even after a retryable error. With `waits` too, the read is retried instead of returning such an error.
#[pyfunction]
pub(crate) fn config_read(
    py: Python<'_>,
    manager: &ConfigManager,
    timeout_ns: Option<i64>,
    watches: bool,
    waits: bool,
) -> PyResult<Operation> {
    let op = "config.read";
    let call = Call::read(op, timeout_ns);
    catch_errors(py, op, || {
        let shared = manager.0.get(op)?.clone();
        let engine = shared.engine.clone();
        let read = async move { if watches { engine.read_to_watch(waits).await } else { engine.read().await } };
        let runtime = shared.runtime.clone();
        Ok(Operation::prepare(&runtime, call, read, |py, candidate| {
            ConfigCandidate::new_py_object(py, candidate, shared, false)
        }))
    })
}

/// Starts computing the configuration that would be active if `document` were stored; the result is a
/// `ConfigCandidate`. `document` was made from `snapshot`. If `is_strict`, it is a conflict if another client has
/// stored the same new value.
#[pyfunction]
pub(crate) fn config_write(
    py: Python<'_>,
    manager: &ConfigManager,
    timeout_ns: Option<i64>,
    document: &Document,
    snapshot: &ConfigSnapshot,
    is_strict: bool,
) -> PyResult<Operation> {
    let op = "config.write";
    let call = Call::read(op, timeout_ns);
    let (document, snapshot) = (document.0.clone(), snapshot.0.clone());
    catch_errors(py, op, || {
        let shared = manager.0.get(op)?.clone();
        let engine = shared.engine.clone();
        let write = async move { engine.write_to(&snapshot, document, is_strict).await };
        let runtime = shared.runtime.clone();
        Ok(Operation::prepare(&runtime, call, write, |py, candidate| {
            ConfigCandidate::new_py_object(py, candidate, shared, false)
        }))
    })
}

/// Starts activating a candidate; the result is None. A candidate from `config_write` is stored first. `document`
/// is `value` converted back to a document.
#[pyfunction]
pub(crate) fn config_accept(
    py: Python<'_>,
    candidate: &ConfigCandidate,
    timeout_ns: Option<i64>,
    document: &Document,
    value: Py<PyAny>,
) -> PyResult<Operation> {
    let op = "config.write";
    let call = Call::write(op, timeout_ns);
    let document = document.0.clone();
    catch_errors(py, op, || {
        let pending = candidate.0.get(op)?;
        let accept = pending.take(op)?.accept(document, Arc::new(value));
        Ok(Operation::prepare(&pending.shared.runtime, call, accept, |py, ()| Ok(py.None())))
    })
}
