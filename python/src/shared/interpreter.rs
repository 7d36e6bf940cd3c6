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
    first: PyOnceLock<FirstUse>,
}

struct FirstUse {
    module_name: Py<PyString>,
    name: Py<PyString>,
    /// It counts while `sys.modules` has none.
    module: Py<PyAny>,
    /// `sys.modules`. Late in its end, the interpreter aborts the process if it is asked for that.
    modules: Py<PyDict>,
}

impl PackageItem {
    pub(crate) const fn new(module: &'static str, name: &'static str) -> Self {
        Self { module, name, first: PyOnceLock::new() }
    }

    pub(crate) fn get<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let first = self.first.get_or_try_init(py, || -> PyResult<_> {
            let [module_name, name] = [self.module, self.name].map(|text| PyString::intern(py, text).unbind());
            let modules = py.import("sys")?.getattr("modules")?.cast_into::<PyDict>()?.unbind();
            Ok(FirstUse { module_name, name, module: py.import(self.module)?.into_any().unbind(), modules })
        })?;
        let current = first.modules.bind(py).get_item(&first.module_name)?.filter(|module| !module.is_none());
        current.as_ref().unwrap_or(first.module.bind(py)).getattr(&first.name)
    }
}

/// Whether this thread has a Python frame. It has none while the interpreter drops the variables that `sys.exit` has
/// left behind, which happens before the functions of `atexit` run.
pub(crate) fn is_running_python_code() -> bool {
    // SAFETY: the thread is attached, and the borrowed result is not dereferenced.
    Python::try_attach(|_| unsafe { !ffi::PyEval_GetGlobals().is_null() }).unwrap_or(false)
}
