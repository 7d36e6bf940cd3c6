//! The function that a Python program passes as `where`.

use std::cell::{OnceCell, RefCell};
use std::sync::Arc;

use gocore_etcd_core::bridge::ListedInstance;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyType};

use super::descriptor_cache::DescriptorCache;
use crate::registry::descriptor::descriptor_class;
use crate::shared::interpreter::PackageItem;

/// The calls of the function during one pick.
pub(super) struct Predicate<'a, 'py> {
    function: &'a Bound<'py, PyAny>,
    class: Bound<'py, PyType>,
    cache: &'a DescriptorCache,
    /// The types of the results that `check_predicate_result` has accepted. It takes longer than most functions.
    checked_types: RefCell<Vec<Bound<'py, PyType>>>,
    raised: OnceCell<PyErr>,
}

impl<'a, 'py> Predicate<'a, 'py> {
    pub(super) fn new(function: &'a Bound<'py, PyAny>, cache: &'a DescriptorCache) -> PyResult<Self> {
        let class = descriptor_class(function.py())?;
        Ok(Self { function, class, cache, checked_types: RefCell::default(), raised: OnceCell::new() })
    }

    /// After an exception, which [`Predicate::finish`] raises, no further instance matters.
    pub(super) fn accepts(&self, instance: &Arc<ListedInstance>) -> bool {
        self.raised.get().is_none()
            && self.call(instance).unwrap_or_else(|error| {
                self.raised.get_or_init(|| error);
                false
            })
    }

    pub(super) fn finish(self) -> PyResult<()> {
        self.raised.into_inner().map_or(Ok(()), Err)
    }

    fn call(&self, instance: &Arc<ListedInstance>) -> PyResult<bool> {
        static CHECK: PackageItem =
            PackageItem::new("gocore_etcd._internal.handlers.handlers", "check_predicate_result");
        let result = self.function.call1((self.cache.descriptor(&self.class, instance)?,))?;
        if let Ok(result) = result.cast_exact::<PyBool>() {
            return Ok(result.is_true());
        }
        let kind = result.get_type();
        if !self.checked_types.borrow().iter().any(|checked| checked.is(&kind)) {
            CHECK.get(result.py())?.call1((&result,))?;
            self.checked_types.borrow_mut().push(kind);
        }
        result.is_truthy()
    }
}
