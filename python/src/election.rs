//! Elections: campaigns, and queries that need no candidate.

pub(crate) mod candidacy;
pub(crate) mod leadership;

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::bridge::{campaign_for_run, is_current_fn, stream_until_end};
use gocore_etcd_core::{Client as CoreClient, Leader, Leadership as CoreLeadership, Observation};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::{Client, Connection};
use crate::election::leadership::Leadership;
use crate::releasable::prepare_acquire;
use crate::shared::call::{Call, USE_DEFAULT_TIMEOUT, catch_errors};
use crate::shared::event_stream::EventStream;
use crate::shared::operation::Operation;

/// Starts campaigning; the result is a `Leadership`. `ttl` is in nanoseconds.
#[pyfunction]
pub(crate) fn election_campaign(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &str,
    identity: String,
    ttl: u64,
) -> PyResult<Operation> {
    let op = "election.campaign";
    // `Call::read`: after a timeout or cancellation, the error does not say that a write may have been applied.
    let call = Call::read(op, timeout_ns).with_key(key.as_bytes());
    let (key, ttl) = (key.to_owned(), Duration::from_nanos(ttl));
    let campaign = |client: CoreClient| async move { client.campaign(&key, &identity, ttl).await.map(Some) };
    catch_errors(py, op, || prepare_acquire(client, call, campaign, CoreLeadership::key, Leadership))
}

/// As `election_campaign`, but tries again as `run_as_leader` does. `has_led` says whether this run has led before.
#[pyfunction]
pub(crate) fn election_campaign_for_run(
    py: Python<'_>,
    client: &Client,
    key: &str,
    identity: String,
    ttl: u64,
    has_led: bool,
) -> PyResult<Operation> {
    let op = "election.campaign";
    let call = Call::read(op, None).with_key(key.as_bytes());
    let (key, ttl) = (key.to_owned(), Duration::from_nanos(ttl));
    catch_errors(py, op, || {
        let connection = client.connection(op)?.clone();
        let campaign =
            |client: CoreClient| async move { campaign_for_run(&client, &key, &identity, ttl, has_led).await };
        client
            .prepare(call, campaign, |py, leadership| Leadership::new(connection, Arc::new(leadership)).into_py_any(py))
    })
}

/// Starts campaigning if there is no other candidate; the result is a `Leadership`, or None.
#[pyfunction]
pub(crate) fn election_try_campaign(
    py: Python<'_>,
    client: &Client,
    key: &str,
    identity: String,
    ttl: u64,
) -> PyResult<Operation> {
    let op = "election.campaign";
    let call = Call::read(op, USE_DEFAULT_TIMEOUT).with_key(key.as_bytes());
    let (key, ttl) = (key.to_owned(), Duration::from_nanos(ttl));
    let campaign = |client: CoreClient| async move { client.try_campaign(&key, &identity, ttl).await };
    catch_errors(py, op, || prepare_acquire(client, call, campaign, CoreLeadership::key, Leadership))
}

/// Starts reading who leads; the result is (identity, fencing token, revision), or None.
#[pyfunction]
pub(crate) fn election_leader(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &str,
) -> PyResult<Operation> {
    let op = "election.leader";
    let call = Call::read(op, timeout_ns).with_key(key.as_bytes());
    let key = key.to_owned();
    catch_errors(py, op, || client.prepare(call, |client| async move { client.leader(&key).await }, leader_to_py))
}

/// Starts observing an election. It yields values like the result of `election_leader`.
#[pyfunction]
pub(crate) fn election_observe(py: Python<'_>, client: &Client, key: &str) -> PyResult<EventStream> {
    let op = "election.observe";
    catch_errors(py, op, || {
        let connection = client.connection(op)?;
        Ok(leader_stream(connection, connection.client.observe(key)?))
    })
}

/// Wraps an observation in a stream of leaders for Python.
pub(crate) fn leader_stream(connection: &Connection, observation: Observation) -> EventStream {
    let is_current = is_current_fn(&observation);
    EventStream::new(&connection.runtime, "election.observe", stream_until_end!(observation), leader_to_py)
        .with_is_current(is_current)
}

pub(crate) fn leader_to_py(py: Python<'_>, leader: Option<Leader>) -> PyResult<Py<PyAny>> {
    leader.map(|Leader { identity, token, revision, .. }| (identity, token, revision)).into_py_any(py)
}
