//! The members of the cluster, its revision, compaction, and raw calls.

use gocore_etcd_core::bridge::{Timeout, add_members};
use gocore_etcd_core::{Client as CoreClient, Cluster, Member, MemberStatus, Result};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::client::Client;
use crate::shared::call::{Call, catch_errors};
use crate::shared::operation::Operation;

/// Prepares a request. The timeout applies to the request and not to the `Operation` around it, because a status
/// request returns a result even when it times out.
fn prepare<T, F>(
    py: Python<'_>,
    client: &Client,
    call: Call<'_>,
    request: impl FnOnce(Cluster) -> F,
) -> PyResult<Operation>
where
    T: for<'py> IntoPyObject<'py> + Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let request = |client: CoreClient| {
        let mut cluster = client.cluster();
        if let Some(timeout) = call.timeout.for_request() {
            cluster = cluster.with_timeout(timeout);
        }
        Box::pin(request(cluster))
    };
    catch_errors(py, call.op, || {
        client.prepare(Call { timeout: Timeout::Never, ..call }, request, |py, answer| answer.into_py_any(py))
    })
}

/// The fields of `gocore_etcd.Member`.
type MemberFields = (u64, String, Vec<String>, Vec<String>, bool);

/// The other fields of `gocore_etcd.MemberStatus`. Python gets them as a dict.
#[derive(IntoPyObject)]
struct StatusFields {
    error: Option<String>,
    version: String,
    is_leader: bool,
    leader: u64,
    revision: i64,
    db_size: i64,
    db_size_in_use: i64,
    alarms: Vec<String>,
    raft_index: u64,
    raft_term: u64,
}

fn status_fields(status: MemberStatus) -> (MemberFields, StatusFields) {
    let fields = StatusFields {
        error: status.error,
        version: status.version,
        is_leader: status.is_leader,
        leader: status.leader,
        revision: status.revision,
        db_size: status.db_size,
        db_size_in_use: status.db_size_in_use,
        alarms: status.alarms,
        raft_index: status.raft_index,
        raft_term: status.raft_term,
    };
    (member_fields(status.member), fields)
}

fn member_fields(member: Member) -> MemberFields {
    (member.id, member.name, member.client_urls, member.peer_urls, member.is_learner)
}

/// Starts listing the members; the result has the fields of each.
#[pyfunction]
pub(crate) fn cluster_members(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    prepare(py, client, Call::read("cluster.members", timeout_ns), |cluster| async move {
        Ok(cluster.members().await?.into_iter().map(member_fields).collect::<Vec<_>>())
    })
}

/// Starts listing the members, which the client then uses besides its endpoints.
#[pyfunction]
pub(crate) fn cluster_add_members(py: Python<'_>, client: &Client) -> PyResult<Operation> {
    let call = Call::read("cluster.members", None);
    let start = |client: CoreClient| async move { add_members(&client).await };
    catch_errors(py, call.op, || client.prepare(call, start, |py, ()| Ok(py.None())))
}

/// Starts asking the members for their status; the result has the fields of `gocore_etcd.MemberStatus` for each.
#[pyfunction]
pub(crate) fn cluster_status(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    prepare(py, client, Call::read("cluster.status", timeout_ns), |cluster| async move {
        Ok(cluster.status().await?.into_iter().map(status_fields).collect::<Vec<_>>())
    })
}

/// Starts reading the current revision.
#[pyfunction]
pub(crate) fn cluster_revision(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    prepare(py, client, Call::read("cluster.revision", timeout_ns), |cluster| async move { cluster.revision().await })
}

/// Starts a compaction; the result is None.
#[pyfunction]
pub(crate) fn cluster_compact(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    revision: i64,
) -> PyResult<Operation> {
    prepare(py, client, Call::write("cluster.compact", timeout_ns), |cluster| async move {
        // pyo3 would convert `()` to an empty tuple.
        cluster.compact(revision).await.map(|()| None::<()>)
    })
}

/// Starts a raw call; the result is the encoded response. The timeout applies to the request and not to the `Operation`
/// around it, because the request knows whether it may have been applied when it times out.
#[pyfunction]
pub(crate) fn client_raw_call(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    method: String,
    request: &[u8],
) -> PyResult<Operation> {
    let (call, request) = (Call::write("client.raw_call", timeout_ns), request.to_vec());
    let timeout = call.timeout.for_request();
    let send = |client: CoreClient| {
        Box::pin(async move {
            match timeout {
                Some(timeout) => client.raw_call_within(&method, request, timeout).await,
                None => client.raw_call(&method, request).await,
            }
        })
    };
    catch_errors(py, call.op, || {
        client.prepare(Call { timeout: Timeout::Never, ..call }, send, |py, response| {
            PyBytes::new(py, &response).into_py_any(py)
        })
    })
}
