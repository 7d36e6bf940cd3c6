//! Leases that the application uses directly.

pub(crate) mod by_id;

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client as CoreClient, Lease as CoreLease};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::Client;
use crate::lock_like::losable_methods;
use crate::releasable::Releasable;
use crate::shared::call::{Call, catch_errors};
use crate::shared::operation::Operation;

/// A lease that is kept alive. When its last reference is dropped, it is revoked in the background.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct Lease(Releasable<CoreLease>);

impl Drop for Lease {
    fn drop(&mut self) {
        self.0.warn_if_active("lease", CoreLease::is_alive);
    }
}

losable_methods! { Lease, "lease", is_alive, release as "lease.release", {
    #[getter]
    fn id(&self) -> i64 {
        self.0.get_ignoring_fork().id()
    }
} }

/// Starts granting a lease; the result is a `Lease`. `ttl` is in nanoseconds.
#[pyfunction]
pub(crate) fn lease_grant(py: Python<'_>, client: &Client, timeout_ns: Option<i64>, ttl: u64) -> PyResult<Operation> {
    let op = "lease.grant";
    catch_errors(py, op, || {
        let connection = client.connection(op)?.clone();
        let grant = |client: CoreClient| async move { client.lease(Duration::from_nanos(ttl)).await };
        client.prepare(Call::read(op, timeout_ns), grant, |py, lease| {
            let no_key = "";
            Lease(Releasable::new(connection, no_key, Arc::new(lease))).into_py_any(py)
        })
    })
}
