//! Watches keys.

use gocore_etcd_core::bridge::{Runtime, stream_until_end, tolerate_proxy};
use gocore_etcd_core::{self as core, Change, KvWatch, WatchOptions, WatchUpdate};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

use crate::client::Client;
use crate::kv::RangeArgument;
use crate::kv::values::{
    Changes, Connected, Delete, DeleteWithPrev, KeyValue, Put, PutWithPrev, Snapshot, new_gc_untracked,
};
use crate::shared::call::{Call, USE_DEFAULT_TIMEOUT, catch_errors};
use crate::shared::error::{to_py_err, unknown_variant};
use crate::shared::event_stream::EventStream;
use crate::shared::operation::Operation;

const OP: &str = "kv.watch";

/// Python's `WatchOptions`.
#[derive(FromPyObject)]
pub(crate) struct OptionsArgument {
    prev_kv: bool,
    no_put: bool,
    no_delete: bool,
    lossless: bool,
    tolerate_proxy: bool,
}

impl From<OptionsArgument> for WatchOptions {
    fn from(options: OptionsArgument) -> Self {
        let converted = Self::new()
            .prev_kv(options.prev_kv)
            .no_put(options.no_put)
            .no_delete(options.no_delete)
            .lossless(options.lossless);
        tolerate_proxy(converted, options.tolerate_proxy)
    }
}

/// Starts a watch. It yields a `Snapshot`, `Changes` or `Connected`.
#[pyfunction]
pub(crate) fn kv_watch(
    py: Python<'_>,
    client: &Client,
    wanted: RangeArgument,
    start_revision: i64,
    options: OptionsArgument,
) -> PyResult<EventStream> {
    catch_errors(py, OP, || {
        let connection = client.connection(OP)?;
        let options = WatchOptions::from(options).start_revision(start_revision);
        Ok(updates(&connection.runtime, connection.client.kv().watch_with(wanted.into_range(OP)?, options)?))
    })
}

/// Starts reading the current revision; the result is a watch that begins after it.
#[pyfunction]
pub(crate) fn kv_watch_from_now(
    py: Python<'_>,
    client: &Client,
    wanted: RangeArgument,
    options: OptionsArgument,
) -> PyResult<Operation> {
    catch_errors(py, OP, || {
        let (runtime, range) = (client.connection(OP)?.runtime.clone(), wanted.into_range(OP)?);
        let start = |client: core::Client| async move { client.kv().watch_from_now(range, options.into()).await };
        let convert = move |py: Python<'_>, watch| updates(&runtime, watch).into_py_any(py);
        client.prepare(Call::read(OP, USE_DEFAULT_TIMEOUT), start, convert)
    })
}

fn updates(runtime: &Runtime, watch: KvWatch) -> EventStream {
    EventStream::new(runtime, OP, stream_until_end!(watch), update_to_py)
}

fn update_to_py(py: Python<'_>, update: WatchUpdate) -> PyResult<Py<PyAny>> {
    match update {
        WatchUpdate::Snapshot { revision, kvs } => {
            let kvs: Vec<_> = kvs.into_iter().map(|kv| KeyValue::from_core(py, kv)).collect::<PyResult<_>>()?;
            let kvs = PyTuple::new(py, kvs)?.unbind();
            Snapshot { revision, kvs }.into_py_any(py)
        }
        WatchUpdate::Changes { revision, changes, coalesced } => {
            let changes: Vec<_> = changes.into_iter().map(|each| change_to_py(py, each)).collect::<PyResult<_>>()?;
            Changes { revision, changes: PyTuple::new(py, changes)?.unbind(), coalesced }.into_py_any(py)
        }
        WatchUpdate::Connected(connected) => Connected { connected }.into_py_any(py),
        other => Err(to_py_err(py, &unknown_variant(OP, other))),
    }
}

fn change_to_py(py: Python<'_>, change: Change) -> PyResult<Py<PyAny>> {
    match change {
        Change::Put(kv) => new_gc_untracked(py, Put { kv: KeyValue::from_core(py, kv)? })?.into_py_any(py),
        Change::Delete { key, revision } => {
            new_gc_untracked(py, Delete { key: PyBytes::new(py, &key).unbind(), revision })?.into_py_any(py)
        }
        Change::PutWithPrev { kv, prev_kv } => {
            let kv = KeyValue::from_core(py, kv)?;
            new_gc_untracked(py, PutWithPrev::new(kv, prev_key_value(py, prev_kv)?))?.into_py_any(py)
        }
        Change::DeleteWithPrev { key, revision, prev_kv } => {
            let key = PyBytes::new(py, &key).unbind();
            new_gc_untracked(py, DeleteWithPrev::new(key, revision, prev_key_value(py, prev_kv)?))?.into_py_any(py)
        }
        other => Err(to_py_err(py, &unknown_variant(OP, other))),
    }
}

/// Converts the previous key-value pair of a change, if there is one.
fn prev_key_value(py: Python<'_>, kv: Option<core::KeyValue>) -> PyResult<Option<Py<KeyValue>>> {
    kv.map(|kv| KeyValue::from_core(py, kv)).transpose()
}
