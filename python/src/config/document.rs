//! Configuration documents: trees of plain values.

mod values;

use std::collections::BTreeMap;

use common::secrets::{contains_password, is_secret_name};
use gocore_etcd_core::Document as CoreDocument;
use gocore_etcd_core::config::{Map, Value};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyKeyError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple, PyType};
use serde::de::DeserializeOwned;

use self::values::RawConverter;
use crate::shared::error::to_py_err;
use settings::document::DocumentExt;
use settings::lookup::get_raw;

/// Returns the document as a new tree of dicts.
pub(crate) fn to_dict<'py>(py: Python<'py>, document: &CoreDocument) -> PyResult<Bound<'py, PyDict>> {
    match document.written() {
        Some(raw) => RawConverter::plain(py).dict(raw),
        None => values::to_dict(py, document.nested()),
    }
}

/// A configuration: a tree of values with string keys, and the revision at which it was read or saved.
///
/// Values are None, bool, int (64 bits), float, str, lists and dicts. Dataclasses, pydantic models and other objects
/// that can be converted to these are accepted too.
#[pyclass(frozen, mapping, module = "gocore_etcd")]
pub(crate) struct Document(pub(crate) CoreDocument);

#[pymethods]
impl Document {
    #[new]
    #[pyo3(signature = (values=None, revision=0))]
    fn new(values: Option<&Bound<'_, PyAny>>, revision: i64) -> PyResult<Self> {
        let root = values.map(values::root_from_py).transpose()?.unwrap_or_default();
        Ok(Self(CoreDocument::new(root).with_revision(revision)))
    }

    /// The store revision at which it was read or saved; 0 if it was neither.
    #[getter]
    fn revision(&self) -> i64 {
        self.0.revision()
    }

    /// What may have been misread, each with its position, such as a no-break space.
    #[getter]
    fn warnings<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        PyTuple::new(py, self.0.warnings())
    }

    /// Return the value at a dotted path such as ``server.port``, or the default.
    ///
    /// Case does not matter. The value may be a whole dict.
    #[pyo3(signature = (path, default=None))]
    fn get(&self, py: Python<'_>, path: &str, default: Option<Py<PyAny>>) -> PyResult<Option<Py<PyAny>>> {
        get_raw(&self.0, path).map_or(Ok(default), |value| Ok(Some(RawConverter::plain(py).value(value)?.unbind())))
    }

    /// Return every leaf (a scalar, a list or an empty dict) by its lower-case dotted path, in a new dict.
    fn flat<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        values::to_dict(py, &self.0.flat())
    }

    /// Return the document as a new tree of dicts.
    fn nested<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        to_dict(py, &self.0)
    }

    /// The values together with their source text, in the types of `gocore_etcd._internal.config.convert.raw_value`.
    fn _raw(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        Ok(RawConverter::with_text(py).raw_map(&self.0.raw())?.unbind())
    }

    fn __getitem__(&self, py: Python<'_>, path: &str) -> PyResult<Py<PyAny>> {
        let value = get_raw(&self.0, path).ok_or_else(|| PyKeyError::new_err(path.to_owned()))?;
        Ok(RawConverter::plain(py).value(value)?.unbind())
    }

    fn __contains__(&self, path: &str) -> bool {
        get_raw(&self.0, path).is_some()
    }

    fn __eq__(&self, other: &Self) -> bool {
        self.0 == other.0
    }

    /// Shows no values, which may be secrets.
    fn __repr__(&self) -> String {
        format!("<Document revision={} values={}>", self.revision(), self.0.value_count())
    }

    fn __reduce__(slf: &Bound<'_, Self>) -> PyResult<Py<PyAny>> {
        let (py, document) = (slf.py(), slf.get());
        let (yaml, warnings) = (document.0.to_yaml(), document.0.warnings());
        if warnings.is_empty() && yaml == CoreDocument::new(document.0.nested().clone()).to_yaml() {
            return (slf.get_type(), (document.nested(py)?, document.revision())).into_py_any(py);
        }
        (slf.get_type().getattr("_unpickled")?, (yaml, document.revision(), warnings)).into_py_any(py)
    }

    /// Restores a document that keeps the source text of its values. Stored pickles contain this name.
    #[classmethod]
    fn _unpickled(class: &Bound<'_, PyType>, yaml: &str, revision: i64, warnings: Vec<String>) -> PyResult<Self> {
        let document = CoreDocument::from_yaml(yaml).map_err(|error| to_py_err(class.py(), &error))?;
        Ok(Self(document.with_revision(revision).with_warnings(warnings)))
    }
}

/// Converts a scalar, for example a string from an environment variable, to the type `kind` ("bool", "int", "float" or
/// "str") by the core's rules. None if that is impossible.
#[pyfunction]
pub(crate) fn config_convert_scalar(value: &Bound<'_, PyAny>, kind: &str) -> PyResult<Option<Py<PyAny>>> {
    let document = CoreDocument::new(Map::from([(String::new(), values::from_py(value)?)]));
    let converted = match kind {
        "bool" => convert_only_value::<bool>(&document),
        "int" => convert_only_value::<i64>(&document).or_else(|| convert_only_value::<u64>(&document)),
        "float" => convert_only_value::<f64>(&document),
        _ => convert_only_value::<String>(&document),
    };
    converted.map(|converted| values::to_py(value.py(), &converted)).transpose()
}

/// The nanoseconds of a duration as Go writes it. None if the string is not one.
#[pyfunction]
pub(crate) fn config_parse_duration(text: &str) -> Option<i128> {
    common::duration::parse_duration(text)
}

/// A duration as Go writes it.
#[pyfunction]
pub(crate) fn config_format_duration(nanoseconds: i128) -> String {
    common::duration::format_duration(nanoseconds)
}

/// Whether a string is a secret, by the name of its field or because it contains a password.
#[pyfunction]
pub(crate) fn config_is_secret(name: &str, string: &str) -> bool {
    is_secret_name(name) || contains_password(string)
}

/// A name in the form in which case, `_` and `-` do not matter.
#[pyfunction]
pub(crate) fn config_normalize_name(name: &str) -> String {
    settings::tree::letter_case::normalize_name(name)
}

fn convert_only_value<T: DeserializeOwned + Into<Value>>(document: &CoreDocument) -> Option<Value> {
    document.to::<BTreeMap<String, T>>().ok()?.into_values().next().map(Into::into)
}
