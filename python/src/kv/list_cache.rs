//! Python's `KeyValue`s for the keys of a view. They are immutable, so a key is converted once for each change of it.

use std::sync::{Arc, Mutex};

use gocore_etcd_core::bridge::{SharedKeys, shared_keys};
use gocore_etcd_core::{KeyValue as CoreKeyValue, KvView};
use pyo3::prelude::*;
use pyo3::types::PyList;

use crate::kv::values::KeyValue;
use crate::shared::call::catch_errors;

/// What the view has listed last.
///
/// Nothing waits for the mutex, because its holder may run a finalizer, which can use the view or release the GIL. A
/// caller that finds it locked converts without the cache.
#[derive(Default)]
pub(super) struct ListCache(Mutex<Option<Listed>>);

struct Listed {
    version: u64,
    /// Sorted by key.
    keys: Vec<Arc<CoreKeyValue>>,
    /// One for each of `keys`. Callers get copies of this list.
    converted: Py<PyList>,
}

impl ListCache {
    /// A new list of the view's keys, and their revision.
    pub(super) fn list<'py>(
        &self,
        py: Python<'py>,
        op: &'static str,
        view: &KvView,
    ) -> PyResult<(Bound<'py, PyList>, i64)> {
        let (mut cached, mut uncached) = (self.0.try_lock().ok(), None);
        let last = cached.as_deref_mut().unwrap_or(&mut uncached);
        let known = last.as_ref().map(|last| last.version);
        let SharedKeys { revision, version, keys } = catch_errors(py, op, || shared_keys(view, known))?;
        if let Some(keys) = keys {
            *last = Some(Listed { version, converted: convert(py, &keys, last.as_ref())?, keys });
        }
        let copy = |last: &Listed| last.converted.bind(py).get_slice(0, last.keys.len());
        Ok((last.as_ref().map_or_else(|| PyList::empty(py), copy), revision))
    }

    pub(super) fn clear(&self) {
        if let Ok(mut last) = self.0.try_lock() {
            *last = None;
        }
    }
}

/// Converts the keys that `last` does not have.
fn convert(py: Python<'_>, keys: &[Arc<CoreKeyValue>], last: Option<&Listed>) -> PyResult<Py<PyList>> {
    let mut known = last.into_iter().flat_map(|last| last.keys.iter().zip(last.converted.bind(py))).peekable();
    let convert_one = |kv: &Arc<CoreKeyValue>| {
        while let Some((old, converted)) = known.next_if(|(old, _)| Arc::ptr_eq(old, kv) || old.key <= kv.key) {
            if Arc::ptr_eq(old, kv) {
                return Ok(converted.unbind());
            }
        }
        KeyValue::from_core(py, CoreKeyValue::clone(kv)).map(Py::into_any)
    };
    let converted: Vec<_> = keys.iter().map(convert_one).collect::<PyResult<_>>()?;
    PyList::new(py, converted).map(Bound::unbind)
}
