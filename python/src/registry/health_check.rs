//! The health check of a registration. The core decides when it runs and what its result means.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use gocore_etcd_core::HealthCheck as CoreCheck;
use gocore_etcd_core::bridge::{self, ForkGuarded};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::Client;
use crate::shared::call::catch_errors;
use crate::shared::event_stream::EventStream;

const OP: &str = "registration.check";

/// A value that is used once, and never in a forked child.
struct TakeOnce<T>(ForkGuarded<Mutex<Option<T>>>);

impl<T> TakeOnce<T> {
    fn new(value: T) -> Self {
        Self(ForkGuarded::new(Mutex::new(Some(value))))
    }

    fn take(&self) -> Option<T> {
        self.0.get(OP).ok()?.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

/// A health check, until `registry_register` takes it.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct HealthCheck(TakeOnce<CoreCheck>);

impl HealthCheck {
    pub(crate) fn take(&self) -> Option<CoreCheck> {
        self.0.take()
    }
}

/// Asks for one check.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct CheckRequest(TakeOnce<bridge::CheckRequest>);

#[pymethods]
impl CheckRequest {
    /// Reports why the check has failed, or None if it has passed.
    fn reply(&self, failure: Option<String>) {
        if let Some(request) = self.0.take() {
            request.reply(failure.map_or(Ok(()), Err));
        }
    }
}

/// A health check and its `CheckRequest`s, which end with it. The times are nanoseconds.
#[pyfunction]
pub(crate) fn registry_health_check(
    py: Python<'_>,
    client: &Client,
    interval: u64,
    timeout: u64,
    failures: u32,
) -> PyResult<(HealthCheck, EventStream)> {
    catch_errors(py, "registry.register", || {
        let runtime = &client.connection("registry.register")?.runtime;
        let (check, requests) = bridge::health_check();
        let check = check.interval(Duration::from_nanos(interval)).timeout(Duration::from_nanos(timeout));
        let convert = |py: Python<'_>, request| CheckRequest(TakeOnce::new(request)).into_py_any(py);
        Ok((
            HealthCheck(TakeOnce::new(check.failure_threshold(failures))),
            EventStream::new(runtime, OP, requests, convert),
        ))
    })
}
