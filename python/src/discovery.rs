//! Finds the instances of services.

mod descriptor_cache;
mod predicate;
pub(crate) mod view;

use gocore_etcd_core::bridge::stream_until_end;
use gocore_etcd_core::{Client as CoreClient, Instances, Problem, ServiceEvent, ServiceEventKind};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::Client;
use crate::registry::descriptor::descriptor_to_py;
use crate::shared::call::{Call, catch_errors};
use crate::shared::error::to_py_exception;
use crate::shared::event_stream::EventStream;
use crate::shared::operation::Operation;

/// Starts listing the instances of a service; the result is (instances, revision, [(key, exception)]).
#[pyfunction]
pub(crate) fn discovery_discover(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    name: String,
) -> PyResult<Operation> {
    let op = "discovery.discover";
    let call = Call::read(op, timeout_ns);
    catch_errors(py, op, || client.prepare(call, |client| async move { client.discover(&name).await }, instances_to_py))
}

/// Starts listing the names of all services; the result is a list.
#[pyfunction]
pub(crate) fn discovery_services(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    let op = "discovery.services";
    let call = Call::read(op, timeout_ns);
    let services = |client: CoreClient| async move { client.services().await };
    catch_errors(py, op, || client.prepare(call, services, |py, names| names.into_py_any(py)))
}

/// Starts watching a service. It yields (event kind, instance, previous instance or None, revision).
#[pyfunction]
pub(crate) fn discovery_watch(py: Python<'_>, client: &Client, name: &str, lossless: bool) -> PyResult<EventStream> {
    let op = "discovery.watch";
    catch_errors(py, op, || {
        let connection = client.connection(op)?;
        let start = if lossless { CoreClient::watch_service_lossless } else { CoreClient::watch_service };
        let watch = start(&connection.client, name)?;
        Ok(EventStream::new(&connection.runtime, op, stream_until_end!(watch), event_to_py))
    })
}

fn instances_to_py(py: Python<'_>, found: Instances) -> PyResult<Py<PyAny>> {
    let Instances { instances, revision, problems } = found;
    let problem = |Problem { key, error }| Ok((key, to_py_exception(py, &error)?));
    let problems: Vec<_> = problems.into_iter().map(problem).collect::<PyResult<_>>()?;
    let instances: Vec<_> = instances.into_iter().map(|each| descriptor_to_py(py, each)).collect::<PyResult<_>>()?;
    (instances, revision, problems).into_py_any(py)
}

fn event_to_py(py: Python<'_>, event: ServiceEvent) -> PyResult<Py<PyAny>> {
    let ServiceEvent { kind, info, previous, revision } = event;
    let kind = match kind {
        ServiceEventKind::Added => "added",
        ServiceEventKind::Modified => "modified",
        ServiceEventKind::Removed => "removed",
    };
    let previous = previous.map(|previous| descriptor_to_py(py, previous)).transpose()?;
    (kind, descriptor_to_py(py, info)?, previous, revision).into_py_any(py)
}
