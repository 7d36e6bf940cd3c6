//! What ties this module to one interpreter. Its types and threads exist once in a process, but a process can have
//! several interpreters, and one interpreter can import the Python package several times.

use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::exceptions::PyImportError;
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyDict, PyString};

/// The key in the dict of the interpreter that has imported this module.
const OWNER_MARK: &str = "gocore_etcd";

/// Reserves this module for the current interpreter.
///
/// # Errors
/// ImportError if another interpreter has imported it, also one that has ended.
pub(crate) fn claim(py: Python<'_>) -> PyResult<()> {
    static IS_CLAIMED: AtomicBool = AtomicBool::new(false);
    // SAFETY: the thread is attached. The result is a borrowed reference, or NULL.
    let state =
        unsafe { Bound::from_borrowed_ptr_or_err(py, ffi::PyInterpreterState_GetDict(ffi::PyInterpreterState_Get()))? };
    if !state.contains(OWNER_MARK)? && IS_CLAIMED.swap(true, Ordering::Relaxed) {
        return Err(PyImportError::new_err(
            "gocore_etcd works in one Python interpreter of a process, and another one has imported it. Give each \
             application a process of its own, or let all share one interpreter: for mod_wsgi, set \
             `WSGIApplicationGroup %{GLOBAL}` and a `WSGIDaemonProcess` for each; for uWSGI, set `single-interpreter = true`",
        ));
    }
    state.set_item(OWNER_MARK, true)
}

/// Whether this is the interpreter that lives as long as the process.
#[pyfunction]
pub(crate) fn is_main_interpreter(_py: Python<'_>) -> bool {
    // SAFETY: the thread is attached.
    unsafe { ffi::PyInterpreterState_GetID(ffi::PyInterpreterState_Get()) == 0 }
}

/// A class or function of the Python package. It is looked up at each use, because a program that has replaced
/// `sys.modules`, as tests do, has new classes.
pub(crate) struct PackageItem {
    module: &'static str,
    name: &'static str,
    /// The two names as Python's strings, and the module at the first use, which counts while `sys.modules` has none.
    first: PyOnceLock<(Py<PyString>, Py<PyString>, Py<PyAny>)>,
}

impl PackageItem {
    pub(crate) const fn new(module: &'static str, name: &'static str) -> Self {
        Self { module, name, first: PyOnceLock::new() }
    }

    pub(crate) fn get<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let (module, name, first) = self.first.get_or_try_init(py, || -> PyResult<_> {
            let intern = |text| PyString::intern(py, text).unbind();
            Ok((intern(self.module), intern(self.name), py.import(self.module)?.into_any().unbind()))
        })?;
        // SAFETY: the thread is attached. The result is a borrowed reference to `sys.modules`.
        let modules = unsafe { Bound::from_borrowed_ptr_or_err(py, ffi::PyImport_GetModuleDict())? };
        let current = modules.cast::<PyDict>()?.get_item(module)?.filter(|module| !module.is_none());
        current.as_ref().unwrap_or(first.bind(py)).getattr(name)
    }
}
