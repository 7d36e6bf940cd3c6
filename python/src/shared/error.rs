//! Converts the core's errors to the exceptions of `gocore_etcd/_errors.py`.

use std::fmt;

use gocore_etcd_core::bridge::new_error;
use gocore_etcd_core::{Error, ErrorKind};
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;

/// The exception for `error`, to be raised by Rust.
pub(crate) fn to_py_err(py: Python<'_>, error: &Error) -> PyErr {
    to_py_exception(py, error).map_or_else(|failed| failed, |exception| PyErr::from_value(exception.into_bound(py)))
}

/// The exception for `error`, to be raised by Python code, which chains it to the exception being handled.
pub(crate) fn to_py_exception(py: Python<'_>, error: &Error) -> PyResult<Py<PyAny>> {
    static MAKE: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
    let make = MAKE.get_or_try_init(py, || -> PyResult<Py<PyAny>> {
        Ok(py.import("gocore_etcd._errors")?.getattr("from_native")?.unbind())
    });
    let attributes =
        (error.kind() as i32, error.to_string(), error.op(), error.key(), error.is_retryable(), error.maybe_applied());
    let exception = make?.call1(py, attributes)?;
    if let Some(revision) = error.compact_revision() {
        exception.setattr(py, "compact_revision", revision)?;
    }
    Ok(exception)
}

/// The error for a variant of an enum of the core that has no counterpart in Python. The enum may grow, but this module
/// is always built together with the core.
pub(crate) fn unknown_variant(op: &'static str, value: impl fmt::Debug) -> Error {
    new_error(ErrorKind::Internal, op, format!("Python has no value for {value:?}"))
}

/// An error in a stream of events. The consumer makes the exception when it raises it, because that runs Python code,
/// which a signal handler can interrupt.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct ErrorEvent(pub(crate) Error);

#[pymethods]
impl ErrorEvent {
    /// A new exception, not raised.
    fn exception(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        to_py_exception(py, &self.0)
    }
}

/// All error kinds of the core: their numbers and names.
#[pyfunction]
pub(crate) fn error_kinds() -> Vec<(i32, String)> {
    ErrorKind::ALL.iter().map(|kind| (*kind as i32, format!("{kind:?}"))).collect()
}
