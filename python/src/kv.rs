//! Keys and values: converts Python's arguments to requests, and the answers to Python objects.

mod list_cache;
pub(crate) mod publication;
pub(crate) mod values;
pub(crate) mod view;

use std::time::Duration;

use gocore_etcd_core::bridge::{Timeout, invalid, list_with_store_revision, with_op_name};
use gocore_etcd_core::{
    Client as CoreClient, Cmp, Compare, KeyValue, Kv, Listing, Op, OpResult, Range, Result, SortBy, Txn, TxnResult,
};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::pybacked::{PyBackedBytes, PyBackedStr};
use pyo3::types::PyList;

use crate::client::Client;
use crate::lock_like::Guard;
use crate::shared::call::{Call, catch_errors};
use crate::shared::operation::Operation;

/// How deep transactions may be nested. Deeper nesting is a mistake. Without this limit, it could exhaust the stack.
const MAX_DEPTH: usize = 32;

/// Python's `Range`.
#[derive(FromPyObject)]
pub(crate) struct RangeArgument {
    pub(crate) first: PyBackedBytes,
    end: PyBackedBytes,
    limit: u32,
    revision: i64,
    keys_only: bool,
    count_only: bool,
    order: PyBackedStr,
    created_until: i64,
    descending: bool,
    serializable: bool,
    created_since: i64,
    modified_since: i64,
    modified_until: i64,
}

impl RangeArgument {
    pub(crate) fn into_range(self, op: &'static str) -> Result<Range> {
        let field = match &*self.order {
            "key" => SortBy::Key,
            "create_revision" => SortBy::CreateRevision,
            "mod_revision" => SortBy::ModRevision,
            "version" => SortBy::Version,
            "value" => SortBy::Value,
            other => return Err(invalid(op, "order", format!("there is no order {other:?}"))),
        };
        let range = Range::between(self.first.to_vec(), self.end.to_vec()).limit(self.limit).at_revision(self.revision);
        let range = range.created_since(self.created_since).created_until(self.created_until);
        let range = range.modified_since(self.modified_since).modified_until(self.modified_until);
        let range = if self.descending { range.sort_by_descending(field) } else { range.sort_by(field) };
        let range = if self.serializable { range.serializable() } else { range };
        let range = if self.keys_only { range.keys_only() } else { range };
        Ok(if self.count_only { range.count_only() } else { range })
    }
}

/// Python's `Compare`.
#[derive(FromPyObject)]
pub(crate) struct CompareArgument {
    target: PyBackedStr,
    key: PyBackedBytes,
    cmp: PyBackedStr,
    operand: Operand,
    end: PyBackedBytes,
}

#[derive(FromPyObject)]
enum Operand {
    Number(i64),
    Value(PyBackedBytes),
}

impl CompareArgument {
    fn into_compare(self, op: &'static str) -> Result<Compare> {
        let cmp = match &*self.cmp {
            "==" => Cmp::Equal,
            "!=" => Cmp::NotEqual,
            ">" => Cmp::Greater,
            "<" => Cmp::Less,
            other => return Err(invalid(op, "cmp", format!("there is no comparison {other:?}"))),
        };
        let key = self.key.to_vec();
        let compare = match (&*self.target, self.operand) {
            ("create_revision", Operand::Number(number)) => Compare::create_revision(key, cmp, number),
            ("mod_revision", Operand::Number(number)) => Compare::mod_revision(key, cmp, number),
            ("version", Operand::Number(number)) => Compare::version(key, cmp, number),
            ("lease", Operand::Number(number)) => Compare::lease(key, cmp, number),
            ("value", Operand::Value(value)) => Compare::value(key, cmp, value.to_vec()),
            (target, _) => return Err(invalid(op, "operand", format!("does not fit a comparison of {target}"))),
        };
        Ok(if self.end.is_empty() { compare } else { compare.until(self.end.to_vec()) })
    }
}

/// Converts a transaction from Python's `Compare` and `Op` objects.
fn convert_txn(op: &'static str, lists: &TxnArgument<'_>, depth: usize) -> PyResult<Result<Txn>> {
    if depth > MAX_DEPTH {
        return Ok(Err(invalid(op, "then", format!("is nested more than {MAX_DEPTH} deep"))));
    }
    let mut txn = Txn::new();
    for compare in lists.when.try_iter()? {
        match compare?.extract::<CompareArgument>()?.into_compare(op) {
            Ok(compare) => txn = txn.when(compare),
            Err(error) => return Ok(Err(error)),
        }
    }
    for (operations, is_then) in [(&lists.then, true), (&lists.otherwise, false)] {
        for each in operations.try_iter()? {
            match convert_op(op, &each?, depth)? {
                Ok(each) if is_then => txn = txn.then(each),
                Ok(each) => txn = txn.otherwise(each),
                Err(error) => return Ok(Err(error)),
            }
        }
    }
    Ok(Ok(txn))
}

/// The three lists of a transaction.
#[derive(FromPyObject)]
struct TxnArgument<'py> {
    when: Bound<'py, PyAny>,
    then: Bound<'py, PyAny>,
    otherwise: Bound<'py, PyAny>,
}

fn convert_op(op: &'static str, py_op: &Bound<'_, PyAny>, depth: usize) -> PyResult<Result<Op>> {
    let py = py_op.py();
    let kind = py_op.getattr(pyo3::intern!(py, "kind"))?.extract::<PyBackedStr>()?;
    let range = || py_op.getattr(pyo3::intern!(py, "range"))?.extract::<RangeArgument>();
    Ok(match &*kind {
        "put" | "put_with_prev" => {
            let bytes = |name| py_op.getattr(name)?.extract::<PyBackedBytes>().map_err(PyErr::from);
            let lease = py_op.getattr(pyo3::intern!(py, "lease"))?.extract::<i64>()?;
            let put = if &*kind == "put" { Op::put_under } else { Op::put_with_prev };
            Ok(put(bytes("key")?.to_vec(), bytes("value")?.to_vec(), lease))
        }
        "get" => range()?.into_range(op).map(Op::Get),
        "delete" => range()?.into_range(op).map(Op::Delete),
        "delete_with_prev" => range()?.into_range(op).map(Op::DeleteWithPrev),
        "txn" => convert_txn(op, &py_op.extract()?, depth + 1)?.map(Op::Txn),
        other => Err(invalid(op, "then", format!("there is no operation {other:?}"))),
    })
}

fn key_values(py: Python<'_>, kvs: Vec<KeyValue>) -> PyResult<Bound<'_, PyList>> {
    let kvs: Vec<_> = kvs.into_iter().map(|kv| values::KeyValue::from_core(py, kv)).collect::<PyResult<_>>()?;
    PyList::new(py, kvs)
}

fn txn_result(py: Python<'_>, result: TxnResult) -> PyResult<Py<PyAny>> {
    let TxnResult { succeeded, revision, results } = result;
    let results: Vec<_> = results.into_iter().map(|each| op_result(py, each)).collect::<PyResult<_>>()?;
    (succeeded, revision, PyList::new(py, results)?).into_py_any(py)
}

/// Converts a result: None for a put, a list for a read, a number for a delete, a tuple for a transaction.
/// Previous values are a `KeyValue` or None for a put, and a list for a delete.
fn op_result(py: Python<'_>, result: OpResult) -> PyResult<Py<PyAny>> {
    match result {
        OpResult::PutWithPrev(Some(kv)) => values::KeyValue::from_core(py, kv)?.into_py_any(py),
        OpResult::Get(kvs) | OpResult::DeleteWithPrev(kvs) => Ok(key_values(py, kvs)?.into_any().unbind()),
        OpResult::Delete(count) => count.into_py_any(py),
        OpResult::Txn(result) => txn_result(py, result),
        _ => Ok(py.None()),
    }
}

/// Prepares a request, which starts when a caller waits for its answer. The timeout is passed to the request, so that a
/// timeout error can report whether the request may have been applied.
pub(crate) fn prepare<T, F>(
    client: &Client,
    call: Call<'_>,
    request: impl FnOnce(Kv) -> F,
    convert: impl FnOnce(Python<'_>, T) -> PyResult<Py<PyAny>> + Send + 'static,
) -> Result<Operation>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let timeout = call.timeout.for_request();
    let call = Call { timeout: Timeout::Never, ..call };
    let request = |client: CoreClient| {
        let kv = client.kv();
        // Boxed first, because each function that it is passed to would copy it.
        Box::pin(request(match timeout {
            Some(timeout) => kv.with_timeout(timeout),
            None => kv,
        }))
    };
    client.prepare(call, request, convert)
}

/// Starts reading a key; the result is a `KeyValue`, or None.
#[pyfunction]
pub(crate) fn kv_get(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &[u8],
    revision: i64,
    serializable: bool,
) -> PyResult<Operation> {
    let op = "kv.get";
    let call = Call::read(op, timeout_ns).with_key(key);
    let owned_key = key.to_vec();
    catch_errors(py, op, || {
        prepare(
            client,
            call,
            |kv| async move {
                if revision == 0 && !serializable {
                    return kv.get(owned_key).await;
                }
                let range = Range::key(owned_key).at_revision(revision);
                let listing = Box::pin(kv.list(if serializable { range.serializable() } else { range })).await;
                Ok(listing.map_err(|error| with_op_name(error, op))?.kvs.pop())
            },
            |py, found| found.map(|kv| values::KeyValue::from_core(py, kv)).transpose()?.into_py_any(py),
        )
    })
}

/// Starts reading a range; the result is (keys and values, count, more, revision). With `store_revision`, that is the
/// store's current revision even if the range names an older one.
#[pyfunction]
pub(crate) fn kv_list(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    wanted: RangeArgument,
    store_revision: bool,
) -> PyResult<Operation> {
    let op = "kv.list";
    let first = wanted.first.to_vec();
    let call = Call::read(op, timeout_ns).with_key(&first);
    catch_errors(py, op, || {
        let range = wanted.into_range(op)?;
        let list = move |kv: Kv| async move {
            if store_revision { list_with_store_revision(&kv, range).await } else { kv.list(range).await }
        };
        prepare(client, call, list, listing_tuple)
    })
}

/// Converts a listing to the tuple (keys and values, count, more, revision).
fn listing_tuple(py: Python<'_>, listing: Listing) -> PyResult<Py<PyAny>> {
    let Listing { kvs, count, more, revision } = listing;
    (key_values(py, kvs)?, count, more, revision).into_py_any(py)
}

/// Starts a put; the result is its revision.
#[pyfunction]
pub(crate) fn kv_put(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &[u8],
    value: &[u8],
    lease: i64,
) -> PyResult<Operation> {
    let op = "kv.put";
    let call = Call::write(op, timeout_ns).with_key(key);
    let (owned_key, value) = (key.to_vec(), value.to_vec());
    catch_errors(py, op, || {
        prepare(
            client,
            call,
            |kv| async move { kv.put_under(owned_key, value, lease).await },
            |py, revision| revision.into_py_any(py),
        )
    })
}

/// Starts a put unless the key exists; the result is its revision, or None.
#[pyfunction]
pub(crate) fn kv_put_if_absent(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &[u8],
    value: &[u8],
    lease: i64,
) -> PyResult<Operation> {
    let (call, key, value) = (Call::write("kv.put_if_absent", timeout_ns).with_key(key), key.to_vec(), value.to_vec());
    let put = |kv: Kv| async move { kv.put_if_absent(key, value, lease).await };
    catch_errors(py, call.op, || prepare(client, call, put, |py, revision| revision.into_py_any(py)))
}

/// Starts waiting until a key exists; the result is its `KeyValue`.
#[pyfunction]
pub(crate) fn kv_wait_for(py: Python<'_>, client: &Client, timeout_ns: Option<i64>, key: &[u8]) -> PyResult<Operation> {
    let (call, key) = (Call::read("kv.wait_for", timeout_ns).with_key(key), key.to_vec());
    let timeout = match call.timeout {
        Timeout::After(timeout) => timeout,
        Timeout::Default | Timeout::Never => Duration::MAX,
    };
    let (call, wait) =
        (Call { timeout: Timeout::Default, ..call }, |kv: Kv| async move { kv.wait_for(key, timeout).await });
    catch_errors(py, call.op, || {
        prepare(client, call, wait, |py, kv| values::KeyValue::from_core(py, kv)?.into_py_any(py))
    })
}

/// Starts a put; the result is (its revision, the previous `KeyValue` or None).
#[pyfunction]
pub(crate) fn kv_put_with_prev(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    key: &[u8],
    value: &[u8],
    lease: i64,
) -> PyResult<Operation> {
    let op = "kv.put_with_prev";
    let call = Call::write(op, timeout_ns).with_key(key);
    let (owned_key, value) = (key.to_vec(), value.to_vec());
    catch_errors(py, op, || {
        prepare(
            client,
            call,
            |kv| async move { kv.put_with_prev(owned_key, value, lease).await },
            |py, written| {
                let prev = written.prev_kv.map(|kv| values::KeyValue::from_core(py, kv)).transpose()?;
                (written.revision, prev).into_py_any(py)
            },
        )
    })
}

/// Starts deleting a range; the result is that of [`kv_list`], with the revision of the deletion. It has the deleted
/// keys if `prev_kv` is set.
#[pyfunction]
pub(crate) fn kv_delete_and_report(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    wanted: RangeArgument,
    prev_kv: bool,
) -> PyResult<Operation> {
    let op = if prev_kv { "kv.delete_with_prev" } else { "kv.delete_with_revision" };
    let first = wanted.first.to_vec();
    let call = Call::write(op, timeout_ns).with_key(&first);
    catch_errors(py, op, || {
        let range = wanted.into_range(op)?;
        let delete = |kv: Kv| async move {
            if prev_kv { kv.delete_with_prev(range).await } else { kv.delete_with_revision(range).await }
        };
        prepare(client, call, delete, listing_tuple)
    })
}

/// Starts deleting a range; the result is the number of keys deleted.
#[pyfunction]
pub(crate) fn kv_delete(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    wanted: RangeArgument,
) -> PyResult<Operation> {
    let op = "kv.delete";
    let first = wanted.first.to_vec();
    let call = Call::write(op, timeout_ns).with_key(&first);
    catch_errors(py, op, || {
        let range = wanted.into_range(op)?;
        prepare(client, call, |kv| async move { kv.delete(range).await }, |py, count| count.into_py_any(py))
    })
}

/// Starts a transaction; the result is (succeeded, revision, results). A result is None for a put, a list for a read, a
/// number for a delete, and a tuple of this form for a transaction.
#[pyfunction]
pub(crate) fn kv_txn(
    py: Python<'_>,
    client: &Client,
    timeout_ns: Option<i64>,
    transaction: &Bound<'_, PyAny>,
    guards: Vec<PyRef<'_, Guard>>,
) -> PyResult<Operation> {
    let op = "kv.commit";
    let converted = convert_txn(op, &transaction.extract()?, 0)?;
    let call = Call::write(op, timeout_ns);
    catch_errors(py, op, || {
        let txn = guards.iter().fold(converted?, |txn, guard| txn.guarded_by(guard.0.clone()));
        prepare(client, call, |kv| async move { kv.commit(txn).await }, txn_result)
    })
}
