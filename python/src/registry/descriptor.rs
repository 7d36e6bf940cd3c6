//! Converts a service instance from and to Python's `Descriptor`.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use gocore_etcd_core::Descriptor;
use pyo3::prelude::*;
use pyo3::types::{PyString, PyType};
use pyo3::{BoundObject, ffi, intern};

use crate::shared::interpreter::PackageItem;

/// Python's `Descriptor`.
#[derive(FromPyObject)]
pub(crate) struct DescriptorArgument {
    name: String,
    id: String,
    address: String,
    metadata: BTreeMap<String, String>,
}

impl From<DescriptorArgument> for Descriptor {
    fn from(argument: DescriptorArgument) -> Self {
        let DescriptorArgument { name, id, address, metadata } = argument;
        Self { name, id, address, metadata }
    }
}

/// Raises InvalidArgumentError if the instance could not be registered.
#[pyfunction]
pub(crate) fn descriptor_validate(py: Python<'_>, info: DescriptorArgument) -> PyResult<()> {
    crate::shared::call::catch_errors(py, "descriptor.validate", || Descriptor::from(info).validate())
}

pub(crate) fn descriptor_to_py(py: Python<'_>, descriptor: impl Borrow<Descriptor>) -> PyResult<Py<PyAny>> {
    let Descriptor { name, id, address, metadata } = descriptor.borrow();
    new_descriptor(&descriptor_class(py)?, [name, id, address], metadata).map(Bound::unbind)
}

pub(crate) fn descriptor_class(py: Python<'_>) -> PyResult<Bound<'_, PyType>> {
    static CLASS: PackageItem = PackageItem::new("gocore_etcd._registry", "Descriptor");
    Ok(CLASS.get(py)?.cast_into()?)
}

/// Creates a Python `Descriptor` without calling its constructor, which would take more time than all the rest of
/// `ServiceView.pick`.
pub(crate) fn new_descriptor<'py>(
    class: &Bound<'py, PyType>,
    [name, id, address]: [impl IntoPyObject<'py>; 3],
    metadata: impl IntoPyObject<'py>,
) -> PyResult<Bound<'py, PyAny>> {
    let py = class.py();
    // SAFETY: `Descriptor` is a Python class without a base, so this is how `object.__new__` creates its instances. The
    // result is a new reference, or NULL with an exception.
    let created = unsafe { Bound::from_owned_ptr_or_err(py, ffi::PyType_GenericAlloc(class.as_type_ptr(), 0))? };
    set(&created, intern!(py, "name"), name)?;
    set(&created, intern!(py, "id"), id)?;
    set(&created, intern!(py, "address"), address)?;
    set(&created, intern!(py, "metadata"), metadata)?;
    Ok(created)
}

/// Sets a field as `object.__setattr__` does. The class itself is frozen.
fn set<'py>(object: &Bound<'py, PyAny>, field: &Bound<'py, PyString>, value: impl IntoPyObject<'py>) -> PyResult<()> {
    let value = value.into_pyobject(object.py()).map_err(Into::into)?.into_any();
    // SAFETY: all three are live objects, and the interpreter is attached.
    match unsafe { ffi::PyObject_GenericSetAttr(object.as_ptr(), field.as_ptr(), value.as_ptr()) } {
        0 => Ok(()),
        _ => Err(PyErr::fetch(object.py())),
    }
}
