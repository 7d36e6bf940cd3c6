//! Leases by their id, which the application renews.

use std::time::Duration;

use gocore_etcd_core::bridge::{Timeout, with_op_name};
use gocore_etcd_core::{Client as CoreClient, Leases, Result};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::client::Client;
use crate::shared::call::{Call, catch_errors};
use crate::shared::operation::Operation;

/// Starts a request. The timeout is passed to the request, so that a timeout error can report whether the request may
/// have been applied.
fn prepare<T, F>(
    client: &Client,
    call: Call<'_>,
    request: impl FnOnce(Leases) -> F,
    convert: impl FnOnce(Python<'_>, T) -> PyResult<Py<PyAny>> + Send + 'static,
) -> Result<Operation>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let timeout = call.timeout.for_request();
    let call = Call { timeout: Timeout::Never, ..call };
    let request = |client: CoreClient| {
        let leases = client.leases();
        Box::pin(request(match timeout {
            Some(timeout) => leases.with_timeout(timeout),
            None => leases,
        }))
    };
    client.prepare(call, request, convert)
}

/// Starts granting a lease for `ttl` nanoseconds, with a random id if `id` is 0; the result is its id.
#[pyfunction]
pub(crate) fn leases_grant(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    ttl: u64,
    id: i64,
) -> PyResult<Operation> {
    let (op, ttl) = ("leases.grant", Duration::from_nanos(ttl));
    catch_errors(py, op, || {
        let grant = |leases: Leases| async move {
            match id {
                0 => leases.grant(ttl).await,
                id => leases.grant_with_id(id, ttl).await.map(|()| id).map_err(|error| with_op_name(error, op)),
            }
        };
        prepare(client, Call::write(op, timeout_ns), grant, |py, id| id.into_py_any(py))
    })
}

/// Starts renewing a lease; the result is its TTL in seconds.
#[pyfunction]
pub(crate) fn leases_renew(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    lease: i64,
) -> PyResult<Operation> {
    let op = "leases.renew";
    catch_errors(py, op, || {
        let renew = |leases: Leases| async move { leases.renew(lease).await };
        prepare(client, Call::write(op, timeout_ns), renew, |py, ttl| ttl.as_secs_f64().into_py_any(py))
    })
}

/// Starts reading a lease; the result is (TTL and granted TTL in seconds, keys), or None.
#[pyfunction]
pub(crate) fn leases_time_to_live(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    lease: i64,
    keys: bool,
) -> PyResult<Operation> {
    let op = "leases.time_to_live";
    catch_errors(py, op, || {
        let read = |leases: Leases| async move { leases.time_to_live(lease, keys).await };
        prepare(client, Call::read(op, timeout_ns), read, |py, info| {
            let Some(info) = info else { return Ok(py.None()) };
            let keys = PyList::new(py, info.keys.iter().map(|key| PyBytes::new(py, key)))?;
            (info.ttl.as_secs_f64(), info.granted_ttl.as_secs_f64(), keys).into_py_any(py)
        })
    })
}

/// Starts listing the leases; the result has their ids.
#[pyfunction]
pub(crate) fn leases_list(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    let op = "leases.list";
    catch_errors(py, op, || {
        let list = |leases: Leases| async move { leases.list().await };
        prepare(client, Call::read(op, timeout_ns), list, |py, ids| ids.into_py_any(py))
    })
}

/// Starts revoking a lease; the result is None.
#[pyfunction]
pub(crate) fn leases_revoke(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    lease: i64,
) -> PyResult<Operation> {
    let op = "leases.revoke";
    catch_errors(py, op, || {
        let revoke = |leases: Leases| async move { leases.revoke(lease).await };
        prepare(client, Call::write(op, timeout_ns), revoke, |py, ()| Ok(py.None()))
    })
}
