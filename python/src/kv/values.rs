//! The results of reads and watches. In Python they behave like frozen dataclasses.
//!
//! They are native because a watch creates several for every change. That is faster than creating Python
//! dataclasses from a tuple, and runs no Python code.

use gocore_etcd_core as core;
use pyo3::class::basic::CompareOp;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{IntoPyDict, PyBytes, PyDict, PyTuple};
use pyo3::{PyClass, PyClassInitializer, PyTraverseError, PyVisit, ffi};

/// Declares a class: its fields with their Python types, and additional methods.
macro_rules! value {
    (
        $(#[doc = $doc:literal])+
        $name:ident $(($subclass:ident))? {
            $( $(#[doc = $field_doc:literal])+ $field:ident: $type:ty = $python_type:literal, )+
        }
        $($extra_methods:tt)*
    ) => {
        $(#[doc = $doc])+
        #[pyclass(frozen, get_all, module = "gocore_etcd" $(, $subclass)?)]
        pub(crate) struct $name { $( $(#[doc = $field_doc])+ pub(crate) $field: $type, )+ }

        impl $name {
            const FIELDS: &[(&'static str, &'static str)] = &[$( (stringify!($field), $python_type) ),+];
        }

        methods! {
            $name

            #[new]
            fn new($( $field: $type ),+) -> Self {
                Self { $($field),+ }
            }

            $($extra_methods)*
        }
    };
}

/// The methods that every class has. `FIELDS` contains its fields.
macro_rules! methods {
    ($name:ident $($extra_methods:tt)*) => {
        #[pymethods]
        impl $name {
            #[classattr]
            fn __match_args__(py: Python<'_>) -> PyResult<Bound<'_, PyTuple>> {
                PyTuple::new(py, Self::FIELDS.iter().map(|(name, _)| name))
            }

            /// Makes `dataclasses.replace`, `asdict`, `pprint` and others treat the value as a dataclass.
            #[classattr]
            fn __dataclass_fields__() -> LazyDataclassAttribute {
                LazyDataclassAttribute::new("__dataclass_fields__", stringify!($name), Self::FIELDS)
            }

            #[classattr]
            fn __annotations__(py: Python<'_>) -> PyResult<Bound<'_, PyDict>> {
                Self::FIELDS.into_py_dict(py)
            }

            #[classattr]
            fn __dataclass_params__() -> LazyDataclassAttribute {
                LazyDataclassAttribute::new("__dataclass_params__", stringify!($name), Self::FIELDS)
            }

            fn __eq__<'py>(slf: &Bound<'py, Self>, other: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
                equal(slf, other, Self::FIELDS)
            }

            fn __hash__(slf: &Bound<'_, Self>) -> PyResult<isize> {
                field_values(slf, Self::FIELDS)?.hash()
            }

            fn __repr__(slf: &Bound<'_, Self>) -> PyResult<String> {
                dataclass_repr(slf, Self::FIELDS)
            }

            fn __reduce__<'py>(slf: &Bound<'py, Self>) -> PyResult<(Bound<'py, PyAny>, Bound<'py, PyTuple>)> {
                Ok((slf.get_type().into_any(), field_values(slf, Self::FIELDS)?))
            }

            #[pyo3(signature = (**changes))]
            fn __replace__<'py>(
                slf: &Bound<'py, Self>,
                changes: Option<&Bound<'py, PyDict>>,
            ) -> PyResult<Bound<'py, PyAny>> {
                slf.py().import("dataclasses")?.call_method("replace", (slf,), changes)
            }

            $($extra_methods)*
        }
    };
}

value! {
    /// A key with its value, revisions and lease.
    KeyValue {
        /// The key.
        key: Py<PyBytes> = "bytes",
        /// The value; empty if only keys were requested.
        value: Py<PyBytes> = "bytes",
        /// The revision at which the key was last created.
        create_revision: i64 = "int",
        /// The revision of its last change.
        mod_revision: i64 = "int",
        /// How often it was put since its creation, including the creation.
        version: i64 = "int",
        /// The lease that it is attached to; 0 for none. etcd 3.7 also returns 0 for a key read without its value.
        lease: i64 = "int",
    }
}

value! {
    /// A key was written.
    Put (subclass) {
        /// The key after the write; ``version`` 1 means that it was created.
        kv: Py<KeyValue> = "KeyValue",
    }

    /// The key.
    #[getter]
    fn key(&self, py: Python<'_>) -> Py<PyBytes> {
        self.kv.get().key.clone_ref(py)
    }

    /// The revision at which it was written.
    #[getter]
    fn revision(&self) -> i64 {
        self.kv.get().mod_revision
    }
}

value! {
    /// A key was deleted, by a request or because its lease ended.
    Delete (subclass) {
        /// The key.
        key: Py<PyBytes> = "bytes",
        /// The revision at which it was deleted.
        revision: i64 = "int",
    }
}

/// A key was written, as reported by a watch with ``prev_kv``.
#[pyclass(frozen, get_all, extends = Put, module = "gocore_etcd")]
pub(crate) struct PutWithPrev {
    /// The key before the write. None if it did not exist, or if etcd has compacted that revision.
    prev_kv: Option<Py<KeyValue>>,
}

impl PutWithPrev {
    const FIELDS: &[(&'static str, &'static str)] = &[("kv", "KeyValue"), ("prev_kv", "KeyValue | None")];
}

methods! {
    PutWithPrev

    #[new]
    pub(crate) fn new(kv: Py<KeyValue>, prev_kv: Option<Py<KeyValue>>) -> PyClassInitializer<Self> {
        PyClassInitializer::from(Put { kv }).add_subclass(Self { prev_kv })
    }
}

/// A key was deleted, as reported by a watch with ``prev_kv``.
#[pyclass(frozen, get_all, extends = Delete, module = "gocore_etcd")]
pub(crate) struct DeleteWithPrev {
    /// The key before the deletion. None if etcd has compacted that revision.
    prev_kv: Option<Py<KeyValue>>,
}

impl DeleteWithPrev {
    const FIELDS: &[(&'static str, &'static str)] =
        &[("key", "bytes"), ("revision", "int"), ("prev_kv", "KeyValue | None")];
}

methods! {
    DeleteWithPrev

    #[new]
    pub(crate) fn new(key: Py<PyBytes>, revision: i64, prev_kv: Option<Py<KeyValue>>) -> PyClassInitializer<Self> {
        PyClassInitializer::from(Delete { key, revision }).add_subclass(Self { prev_kv })
    }
}

value! {
    /// All keys at this revision. It replaces everything that was received before.
    ///
    /// It comes first, and again whenever the changes since the last update are lost: after a compaction, when the
    /// cluster was restored, or when the consumer was too slow for the number of keys that changed.
    Snapshot {
        /// The revision of the store.
        revision: i64 = "int",
        /// The keys with their values, sorted by key.
        kvs: Py<PyTuple> = "tuple[KeyValue, ...]",
    }

    fn __traverse__(&self, visit: PyVisit<'_>) -> Result<(), PyTraverseError> {
        visit.call(&self.kvs)
    }
}

value! {
    /// The changes of one revision. Revisions arrive in order, and each change once.
    Changes {
        /// The revision.
        revision: i64 = "int",
        /// The changes, in no particular order.
        changes: Py<PyTuple> = "tuple[Change, ...]",
        /// Whether the consumer was slow, so that only the newest change of each key is included.
        coalesced: bool = "bool",
    }

    fn __traverse__(&self, visit: PyVisit<'_>) -> Result<(), PyTraverseError> {
        visit.call(&self.changes)
    }
}

value! {
    /// Whether the watch is connected. While it is not, changes are delayed.
    Connected {
        /// False while etcd is unreachable.
        connected: bool = "bool",
    }
}

impl KeyValue {
    pub(crate) fn from_core(py: Python<'_>, kv: core::KeyValue) -> PyResult<Py<Self>> {
        let core::KeyValue { key, value, create_revision, mod_revision, version, lease } = kv;
        let (key, value) = (PyBytes::new(py, &key).unbind(), PyBytes::new(py, &value).unbind());
        new_gc_untracked(py, Self { key, value, create_revision, mod_revision, version, lease })
    }
}

/// Creates a value that refers only to bytes and numbers, and excludes it from garbage collection. Otherwise the
/// collector would examine it again and again for as long as the program keeps it.
pub(crate) fn new_gc_untracked<T: PyClass>(py: Python<'_>, value: impl Into<PyClassInitializer<T>>) -> PyResult<Py<T>> {
    let object = Py::new(py, value)?;
    // SAFETY: every pyclass instance is an object of the garbage collector, and nothing else refers to this one yet.
    // Untracking an object twice is allowed, so its deallocation may do it again.
    unsafe { ffi::PyObject_GC_UnTrack(object.as_ptr().cast()) };
    Ok(object)
}

/// The names and Python types of the fields of a value.
type Fields = [(&'static str, &'static str)];

/// Returns the fields of a value as a tuple.
fn field_values<'py>(value: &Bound<'py, PyAny>, fields: &Fields) -> PyResult<Bound<'py, PyTuple>> {
    let field_values: Vec<_> = fields.iter().map(|(name, _)| value.getattr(*name)).collect::<PyResult<_>>()?;
    PyTuple::new(value.py(), field_values)
}

fn equal<'py>(value: &Bound<'py, PyAny>, other: &Bound<'py, PyAny>, fields: &Fields) -> PyResult<Bound<'py, PyAny>> {
    if !other.get_type().is(value.get_type()) {
        return Ok(value.py().NotImplemented().into_bound(value.py()));
    }
    field_values(value, fields)?.rich_compare(field_values(other, fields)?, CompareOp::Eq)
}

/// Formats a value as the `repr` of a dataclass.
fn dataclass_repr(value: &Bound<'_, PyAny>, fields: &Fields) -> PyResult<String> {
    let format_field = |(name, _): &(_, _)| Ok(format!("{name}={}", value.getattr(*name)?.repr()?.to_str()?));
    let fields: Vec<_> = fields.iter().map(format_field).collect::<PyResult<_>>()?;
    Ok(format!("{}({})", value.get_type().name()?, fields.join(", ")))
}

/// An attribute of a real dataclass with the same fields. It is created when it is first read, because creating it
/// earlier would slow down the import of the package.
#[pyclass(frozen)]
struct LazyDataclassAttribute {
    attribute: &'static str,
    name: &'static str,
    fields: &'static Fields,
    created: PyOnceLock<Py<PyAny>>,
}

impl LazyDataclassAttribute {
    fn new(attribute: &'static str, name: &'static str, fields: &'static Fields) -> Self {
        Self { attribute, name, fields, created: PyOnceLock::new() }
    }

    fn create(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        let frozen = PyDict::new(py);
        frozen.set_item("frozen", true)?;
        let class = py.import("dataclasses")?.call_method("make_dataclass", (self.name, self.fields), Some(&frozen))?;
        Ok(class.getattr(self.attribute)?.unbind())
    }
}

#[pymethods]
impl LazyDataclassAttribute {
    /// Python calls this when the attribute of the class is read.
    fn __get__(
        &self,
        py: Python<'_>,
        _value: Option<&Bound<'_, PyAny>>,
        _class: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<Py<PyAny>> {
        Ok(self.created.get_or_try_init(py, || self.create(py))?.clone_ref(py))
    }
}
