//! Converts the values of a document from and to Python objects.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use gocore_etcd_core::bridge::invalid;
use gocore_etcd_core::config::{Map, Value};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFloat, PyInt, PyList, PyMapping, PyString, PyTuple};
use settings::tree::raw_value::{RawMap, RawValue};

use crate::shared::error::to_py_err;
use crate::shared::interpreter::PackageItem;

const OP: &str = "config.document";
const RAW_VALUE_MODULE: &str = "gocore_etcd._internal.config.convert.raw_value";

/// Limits the recursion, because a list can contain itself. Configuration sources allow fewer levels; the core checks
/// that when it saves.
const MAX_DEPTH: usize = 100;

/// The position of a value in the document, for error messages.
enum Position<'a> {
    Root,
    Key(&'a Position<'a>, &'a str),
    Item(&'a Position<'a>, usize),
}

impl Position<'_> {
    fn path(&self) -> String {
        match self {
            Self::Root => "document".to_owned(),
            Self::Key(Self::Root, key) => (*key).to_owned(),
            Self::Key(above, key) => format!("{}.{key}", above.path()),
            Self::Item(above, index) => format!("{}[{index}]", above.path()),
        }
    }

    /// The top-level key under which the value lies.
    fn top_level_key(&self) -> &Self {
        match self {
            Self::Root | Self::Key(Self::Root, _) => self,
            Self::Key(above, _) | Self::Item(above, _) => above.top_level_key(),
        }
    }

    fn invalid_error(&self, py: Python<'_>, why: &str) -> PyErr {
        to_py_err(py, &invalid(OP, &self.path(), why))
    }
}

/// Converts a dict, or an object that can be converted to one, to the root of a document.
pub(super) fn root_from_py(values: &Bound<'_, PyAny>) -> PyResult<Map> {
    match from_py(values)? {
        Value::Map(root) => Ok(root),
        _ => Err(PyTypeError::new_err(format!(
            "a document must be a dict, a dataclass or a pydantic model, not {}",
            values.get_type().name()?
        ))),
    }
}

/// Converts a value that is the whole document.
pub(super) fn from_py(object: &Bound<'_, PyAny>) -> PyResult<Value> {
    value_from_py(object, &Position::Root, 0)
}

fn value_from_py(object: &Bound<'_, PyAny>, position: &Position<'_>, depth: usize) -> PyResult<Value> {
    let py = object.py();
    if depth > MAX_DEPTH {
        return Err(position.top_level_key().invalid_error(py, "is nested too deeply, or contains itself"));
    }
    if object.is_none() {
        return Ok(Value::Null);
    }
    // Before int, because bool is a subclass of int.
    if let Ok(boolean) = object.cast::<PyBool>() {
        return Ok(boolean.is_true().into());
    }
    if object.is_instance_of::<PyInt>() {
        let integer = object.extract::<i64>().map(Value::from).or_else(|_| object.extract::<u64>().map(Value::from));
        return integer.map_err(|_| position.invalid_error(py, "is too large: integers have 64 bits"));
    }
    if let Ok(number) = object.cast::<PyFloat>() {
        return Ok(number.value().into());
    }
    if let Ok(text) = object.cast::<PyString>() {
        return Ok(text.to_str().map_err(|_| position.invalid_error(py, "is not UTF-8: it has surrogates"))?.into());
    }
    // Copy the items first, so that another thread cannot change the list during the conversion.
    if object.is_instance_of::<PyList>() || object.is_instance_of::<PyTuple>() {
        let items = object.try_iter()?.collect::<PyResult<Vec<_>>>()?;
        let items = items
            .iter()
            .enumerate()
            .map(|(index, item)| value_from_py(item, &Position::Item(position, index), depth + 1));
        return Ok(Value::List(items.collect::<PyResult<_>>()?));
    }
    if let Ok(entries) = object.cast::<PyMapping>() {
        return map_from_py(&entries.items()?, position, depth + 1);
    }
    value_from_py(&to_document_value(object, position)?, position, depth + 1)
}

fn map_from_py(entries: &Bound<'_, PyList>, position: &Position<'_>, depth: usize) -> PyResult<Value> {
    let mut map = Map::new();
    for entry in entries {
        let (key, entry): (Bound<'_, PyAny>, Bound<'_, PyAny>) = entry.extract()?;
        let Ok(key) = key.cast::<PyString>() else {
            let (map_path, kind) = (position.path(), key.get_type().name()?);
            return Err(PyTypeError::new_err(format!("a key of {map_path} must be str, not {kind}")));
        };
        let key = key.to_str().map_err(|_| position.invalid_error(entry.py(), "has a key that is not UTF-8"))?;
        map.insert(key.to_owned(), value_from_py(&entry, &Position::Key(position, key), depth)?);
    }
    Ok(Value::Map(map))
}

/// Converts other objects, such as dataclasses, with the Python function
/// `gocore_etcd._internal.config.convert.serialize.to_document_value`.
fn to_document_value<'py>(object: &Bound<'py, PyAny>, position: &Position<'_>) -> PyResult<Bound<'py, PyAny>> {
    static FUNCTION: PackageItem =
        PackageItem::new("gocore_etcd._internal.config.convert.serialize", "to_document_value");
    FUNCTION.get(object.py())?.call1((object, position.path()))
}

/// Converts a map to a dict.
pub(super) fn to_dict<'py>(py: Python<'py>, map: &Map) -> PyResult<Bound<'py, PyDict>> {
    let dict = PyDict::new(py);
    for (key, value) in map {
        dict.set_item(key, to_py(py, value)?)?;
    }
    Ok(dict)
}

/// Converts a value to a Python object.
pub(super) fn to_py(py: Python<'_>, value: &Value) -> PyResult<Py<PyAny>> {
    match value {
        Value::Null => Ok(py.None()),
        Value::Bool(boolean) => boolean.into_py_any(py),
        Value::Int(number) => number.into_py_any(py),
        Value::Uint(number) => number.into_py_any(py),
        Value::Float(number) => number.into_py_any(py),
        Value::Text(text) => text.into_py_any(py),
        Value::List(items) => {
            let items = items.iter().map(|item| to_py(py, item)).collect::<PyResult<Vec<_>>>()?;
            PyList::new(py, items)?.into_py_any(py)
        }
        Value::Map(map) => to_dict(py, map)?.into_py_any(py),
    }
}

/// Converts values that have a written form. Equal keys and equal scalars with a text become one object each: the maps
/// of a large document mostly have the same fields.
pub(super) struct RawConverter<'a, 'py> {
    py: Python<'py>,
    /// Whether the result has the types of `raw_value.py`, instead of plain values.
    keeps_text: bool,
    keys: HashMap<&'a str, Bound<'py, PyString>>,
    /// By their text.
    scalars: HashMap<&'a str, Bound<'py, PyAny>>,
}

impl<'a, 'py> RawConverter<'a, 'py> {
    /// Longer maps have data as their keys.
    const MAX_FIELDS: usize = 64;

    pub(super) fn plain(py: Python<'py>) -> Self {
        Self { py, keeps_text: false, keys: HashMap::new(), scalars: HashMap::new() }
    }

    pub(super) fn with_text(py: Python<'py>) -> Self {
        Self { keeps_text: true, ..Self::plain(py) }
    }

    pub(super) fn value(&mut self, value: &'a RawValue) -> PyResult<Bound<'py, PyAny>> {
        static RAW_SCALAR: PackageItem = PackageItem::new(RAW_VALUE_MODULE, "RawScalar");
        static VARIABLE: PackageItem = PackageItem::new(RAW_VALUE_MODULE, "Variable");
        let py = self.py;
        match value {
            RawValue::Scalar { value, text: Some(text) } if self.keeps_text => match self.scalars.entry(text) {
                Entry::Occupied(known) => Ok(known.get().clone()),
                Entry::Vacant(new) => Ok(new.insert(RAW_SCALAR.get(py)?.call1((to_py(py, value)?, text))?).clone()),
            },
            RawValue::Scalar { value, .. } => Ok(to_py(py, value)?.into_bound(py)),
            RawValue::List(items) => {
                let items = items.iter().map(|item| self.value(item)).collect::<PyResult<Vec<_>>>()?;
                Ok(PyList::new(py, items)?.into_any())
            }
            RawValue::Map(map) if self.keeps_text => self.raw_map(map),
            RawValue::Map(map) if !map.is_overridden_by_null => Ok(self.dict(map)?.into_any()),
            RawValue::EnvVariable { text, parsed } if self.keeps_text => {
                VARIABLE.get(py)?.call1((text, self.value(parsed)?))
            }
            other => Ok(to_py(py, &other.value())?.into_bound(py)),
        }
    }

    pub(super) fn dict(&mut self, map: &'a RawMap) -> PyResult<Bound<'py, PyDict>> {
        let (py, dict) = (self.py, PyDict::new(self.py));
        for (key, value) in &map.entries {
            let value = self.value(value)?;
            match map.entries.len() <= Self::MAX_FIELDS {
                true => dict.set_item(&*self.keys.entry(key).or_insert_with(|| PyString::new(py, key)), value)?,
                false => dict.set_item(key, value)?,
            }
        }
        Ok(dict)
    }

    pub(super) fn raw_map(&mut self, map: &'a RawMap) -> PyResult<Bound<'py, PyAny>> {
        static RAW_MAP: PackageItem = PackageItem::new(RAW_VALUE_MODULE, "RawMap");
        RAW_MAP.get(self.py)?.call1((self.dict(map)?, map.is_from_dotted_key, map.is_overridden_by_null))
    }
}
