//! Registers instances of services.

pub(crate) mod descriptor;
pub(crate) mod health_check;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::bridge::Timeout;
use gocore_etcd_core::{DescriptorUpdate, RegisterOptions, Registration as CoreRegistration, RegistrationState};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::{Client, Connection};
use crate::registry::descriptor::{DescriptorArgument, descriptor_to_py};
use crate::registry::health_check::HealthCheck;
use crate::releasable::Releasable;
use crate::shared::call::{Call, catch_errors, timeout_from_ns};
use crate::shared::error::{to_py_err, unknown_variant};
use crate::shared::event_stream::EventStream;
use crate::shared::operation::Operation;

/// Defines the methods that registrations and publications share. `$op` is the prefix of the names of their operations.
macro_rules! registration_and_publication_methods {
    ($class:ident, $op:literal, $release:ident, { $($class_methods:tt)* }) => {
        #[pymethods]
        impl $class {
            #[getter]
            fn lease_id(&self, py: Python<'_>) -> PyResult<i64> {
                let op = concat!($op, ".lease_id");
                catch_errors(py, op, || Ok(self.0.get(op)?.lease_id()))
            }

            /// The name of its state.
            #[getter]
            fn state(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
                let op = concat!($op, ".state");
                crate::registry::state_to_py(py, catch_errors(py, op, || Ok(self.0.get(op)?.state()))?)
            }

            /// The name of the current state, then of each new one. The stream does not keep the key in etcd.
            fn changes(&self, py: Python<'_>) -> PyResult<EventStream> {
                let op = concat!($op, ".on_state");
                catch_errors(py, op, || {
                    let states = futures_util::stream::unfold(self.0.get(op)?.changes(), |mut changes| async move {
                        Some((Ok(changes.next().await?), changes))
                    });
                    Ok(EventStream::new(&self.0.connection(op)?.runtime, op, states, crate::registry::state_to_py))
                })
            }

            /// Starts pausing or resuming; the result is None.
            fn pause(&self, py: Python<'_>, timeout_ns: Option<i64>, is_paused: bool) -> PyResult<Operation> {
                let call = Call::write(if is_paused { concat!($op, ".pause") } else { concat!($op, ".resume") }, timeout_ns);
                catch_errors(py, call.op, || self.0.start_operation(call, |held| held.set_paused(is_paused), |py, ()| Ok(py.None())))
            }

            /// Starts removing the key; the result is None.
            fn release(&self, py: Python<'_>, timeout_ns: Option<i64>) -> PyResult<Operation> {
                let call = Call::write(concat!($op, ".", stringify!($release)), timeout_ns);
                self.0.release(py, call, |held| async move { held.$release().await })
            }

            $($class_methods)*
        }
    };
}

pub(crate) use registration_and_publication_methods;

/// A registered instance. When its last reference is dropped, it is deregistered in the background.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct Registration(Releasable<CoreRegistration>);

impl Registration {
    fn new(connection: Arc<Connection>, registration: CoreRegistration) -> Self {
        let key = registration.key().to_owned();
        Self(Releasable::new(connection, key, Arc::new(registration)))
    }
}

registration_and_publication_methods! { Registration, "registration", deregister, {
    #[getter]
    fn key(&self) -> &str {
        self.0.key()
    }

    #[getter]
    fn info(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        let op = "registration.info";
        descriptor_to_py(py, catch_errors(py, op, || Ok(self.0.get(op)?.info()))?)
    }
} }

/// Starts registering an instance; the result is a `Registration`. `exclusive` refuses an id that is already
/// registered, instead of taking it over.
#[pyfunction]
#[pyo3(signature = (client, timeout_ns, info, ttl, *, exclusive, background, check))]
#[expect(clippy::too_many_arguments, reason = "Python passes the options by name")]
pub(crate) fn registry_register(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    info: DescriptorArgument,
    ttl: u64,
    exclusive: bool,
    background: bool,
    check: Option<&HealthCheck>,
) -> PyResult<Operation> {
    let op = "registry.register";
    catch_errors(py, op, || {
        let connection = client.connection(op)?.clone();
        // The core crate applies the timeout itself. If it expires, the error reports what prevented the registration.
        let options = RegisterOptions { exclusive, timeout: timeout_from_ns(timeout_ns).for_request() };
        let (ttl, check) = (Duration::from_nanos(ttl), check.and_then(HealthCheck::take));
        let work = connection.client.prepare_register(info.into(), ttl, options, background, check)?;
        let call = Call { op, key: b"", writes: true, timeout: Timeout::Never };
        client.prepare(call, |_| work, |py, registration| Registration::new(connection, registration).into_py_any(py))
    })
}

/// Starts changing the address, the metadata or both; the result is None.
#[pyfunction]
pub(crate) fn registration_update(
    py: Python<'_>,
    registration: &Registration,
    timeout_ns: Option<i64>,
    address: Option<String>,
    metadata: Option<BTreeMap<String, String>>,
) -> PyResult<Operation> {
    let op = "registration.update";
    let update = DescriptorUpdate { address, metadata };
    let update = |registration: Arc<CoreRegistration>| async move { registration.update(update).await };
    let call = Call::write(op, timeout_ns);
    catch_errors(py, op, || registration.0.start_operation(call, update, |py, ()| Ok(py.None())))
}

pub(crate) fn state_to_py(py: Python<'_>, state: RegistrationState) -> PyResult<Py<PyAny>> {
    let name = match state {
        RegistrationState::Registered => "registered",
        RegistrationState::Suspect => "suspect",
        RegistrationState::Recovering => "recovering",
        RegistrationState::Conflict => "conflict",
        RegistrationState::Deregistered => "deregistered",
        RegistrationState::Paused => "paused",
        other => return Err(to_py_err(py, &unknown_variant("registration.state", other))),
    };
    name.into_py_any(py)
}
