//! Keys that live as long as their program.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Kv, Publication as CorePublication, PublishOptions};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::Client;
use crate::kv::prepare;
use crate::registry::registration_and_publication_methods;
use crate::releasable::Releasable;
use crate::shared::call::{Call, catch_errors};
use crate::shared::event_stream::EventStream;
use crate::shared::operation::Operation;

/// A published key. When its last reference is dropped, it is removed in the background.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct Publication(Releasable<CorePublication>);

registration_and_publication_methods! { Publication, "publication", unpublish, {
    #[getter]
    fn key(&self) -> &[u8] {
        self.0.get_ignoring_fork().key()
    }

    /// Starts changing the value; the result is None.
    fn update(&self, py: Python<'_>, timeout_ns: Option<i64>, value: &[u8]) -> PyResult<Operation> {
        let (call, value) = (Call::write("publication.update", timeout_ns), value.to_vec());
        let update = |publication: Arc<CorePublication>| async move { publication.update(value).await };
        catch_errors(py, call.op, || self.0.start_operation(call, update, |py, ()| Ok(py.None())))
    }
} }

/// Starts publishing a key; the result is a `Publication`.
#[pyfunction]
#[pyo3(signature = (client, timeout_ns, key, value, ttl, *, exclusive, background))]
#[expect(clippy::too_many_arguments, reason = "Python passes the options by name")]
pub(crate) fn kv_publish(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &[u8],
    value: &[u8],
    ttl: u64,
    exclusive: bool,
    background: bool,
) -> PyResult<Operation> {
    let call = Call::write("kv.publish", timeout_ns).with_key(key);
    let options = PublishOptions::new().exclusive(exclusive).background(background);
    let (key, value, ttl) = (key.to_vec(), value.to_vec(), Duration::from_nanos(ttl));
    catch_errors(py, call.op, || {
        let (connection, name) = (client.connection(call.op)?.clone(), String::from_utf8_lossy(&key).into_owned());
        let publish = |kv: Kv| async move { kv.publish_with(key, value, ttl, options).await };
        prepare(client, call, publish, |py, publication| {
            Publication(Releasable::new(connection, name, Arc::new(publication))).into_py_any(py)
        })
    })
}
