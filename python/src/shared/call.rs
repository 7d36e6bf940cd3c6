//! How Python enters a function of this module, and the parameters of an operation.

use std::time::Duration;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::{Timeout, catch_panic, panic_for_a_test};
use pyo3::prelude::*;

use crate::shared::error::to_py_err;

/// The parameters of an operation.
#[derive(Clone, Copy)]
pub(crate) struct Call<'a> {
    pub(crate) op: &'static str,
    /// Added to errors that have no key.
    pub(crate) key: &'a [u8],
    /// Whether the operation writes. If it is cancelled or times out, the error then says that the write may have been
    /// applied.
    pub(crate) writes: bool,
    pub(crate) timeout: Timeout,
}

impl<'a> Call<'a> {
    pub(crate) fn read(op: &'static str, timeout_ns: Option<i64>) -> Self {
        Self { op, key: b"", writes: false, timeout: timeout_from_ns(timeout_ns) }
    }

    pub(crate) fn write(op: &'static str, timeout_ns: Option<i64>) -> Self {
        Self { writes: true, ..Self::read(op, timeout_ns) }
    }

    pub(crate) fn with_key(self, key: &'a [u8]) -> Self {
        Self { key, ..self }
    }
}

/// The `timeout_ns` that selects the default timeout of a call.
pub(crate) const USE_DEFAULT_TIMEOUT: Option<i64> = Some(-1);

/// Converts a timeout in nanoseconds. None means no timeout, a negative number the default of the call.
pub(crate) fn timeout_from_ns(nanos: Option<i64>) -> Timeout {
    match nanos.map(u64::try_from) {
        None => Timeout::Never,
        Some(Ok(nanos)) => Timeout::After(Duration::from_nanos(nanos)),
        Some(Err(_)) => Timeout::Default,
    }
}

/// Runs the body of a function that Python calls. Panics and errors of the library become exceptions.
pub(crate) fn catch_errors<T>(py: Python<'_>, op: &'static str, work: impl FnOnce() -> Result<T>) -> PyResult<T> {
    let work = || {
        panic_for_a_test(op, "entry");
        work()
    };
    catch_panic(op, work).map_err(|error| to_py_err(py, &error))
}
