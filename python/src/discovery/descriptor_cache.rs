//! Python's `Descriptor`s for the instances of a view. An instance is converted once for each change of it.
//!
//! Each caller gets an object of its own, because it can change the dict `metadata`. They share the strings.
//!
//! The result of a pick does not come from here. Among 10,000 instances, the misses of the processor's cache would cost
//! more than converting one. And a program that only picks needs no second copy of the instances.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::{Arc, Mutex, Weak};

use gocore_etcd_core::bridge::{ListedInstance, SharedInstances};
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyString, PyType};

use crate::registry::descriptor::{descriptor_class, new_descriptor};

/// Must be dropped on a thread that is attached to the interpreter. That is why the objects are not kept in the
/// instances, which the runtime drops.
///
/// Nothing waits for the mutex, because its holder may run a finalizer, which can use the view or release the GIL. A
/// caller that finds it locked converts without the cache.
#[derive(Default)]
pub(super) struct DescriptorCache(Mutex<Entries>);

impl DescriptorCache {
    pub(super) fn descriptor(&self, class: &Bound<'_, PyType>, instance: &Arc<ListedInstance>) -> PyResult<Py<PyAny>> {
        match self.0.try_lock() {
            Ok(mut entries) => entries.descriptor(class, instance),
            Err(_) => Entry::new(class.py(), instance).descriptor(class),
        }
    }

    pub(super) fn descriptors(&self, py: Python<'_>, instances: &SharedInstances) -> PyResult<Vec<Py<PyAny>>> {
        let class = descriptor_class(py)?;
        let descriptors = match self.0.try_lock() {
            Ok(mut entries) => instances.map(|instance| entries.descriptor(&class, instance).map_err(Box::new)),
            Err(_) => instances.map(|instance| Entry::new(py, instance).descriptor(&class).map_err(Box::new)),
        };
        descriptors.into_iter().collect::<Result<_, _>>().map_err(|error| *error)
    }

    pub(super) fn clear(&self, _attached: Python<'_>) {
        if let Ok(mut entries) = self.0.try_lock() {
            *entries = Entries::default();
        }
    }
}

#[derive(Default)]
struct Entries {
    /// By the memory address of the instance.
    by_address: HashMap<usize, Entry, BuildHasherDefault<AddressHasher>>,
    /// How many entries may be added before those of dropped instances are removed.
    until_sweep: usize,
}

impl Entries {
    fn descriptor(&mut self, class: &Bound<'_, PyType>, instance: &Arc<ListedInstance>) -> PyResult<Py<PyAny>> {
        let address = Arc::as_ptr(instance).addr();
        if let Some(entry) = self.by_address.get(&address) {
            return entry.descriptor(class);
        }
        if self.until_sweep == 0 {
            self.by_address.retain(|_, entry| entry.instance.strong_count() > 0);
            // So a sweep costs each new entry a look at five others, however many there are.
            self.until_sweep = self.by_address.len() / 4 + 1;
        }
        self.until_sweep -= 1;
        self.by_address.entry(address).or_insert(Entry::new(class.py(), instance)).descriptor(class)
    }
}

/// One instance in Python's strings.
struct Entry {
    /// Keeps other instances from getting its memory address.
    instance: Weak<ListedInstance>,
    name_id_address: [Py<PyString>; 3],
    metadata: Box<[[Py<PyString>; 2]]>,
}

impl Entry {
    fn new(py: Python<'_>, instance: &Arc<ListedInstance>) -> Self {
        let string = |text: &String| PyString::new(py, text).unbind();
        Self {
            instance: Arc::downgrade(instance),
            name_id_address: [&instance.name, &instance.id, &instance.address].map(string),
            metadata: instance.metadata.iter().map(|(key, value)| [key, value].map(string)).collect(),
        }
    }

    fn descriptor(&self, class: &Bound<'_, PyType>) -> PyResult<Py<PyAny>> {
        let metadata = PyDict::new(class.py());
        self.metadata.iter().try_for_each(|[key, value]| metadata.set_item(key, value))?;
        new_descriptor(class, self.name_id_address.each_ref(), metadata).map(Bound::unbind)
    }
}

/// Fibonacci hashing. Nobody can choose the addresses, and the default hasher would take a third of a lookup's time.
#[derive(Default)]
struct AddressHasher(u64);

impl Hasher for AddressHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_usize(usize::from(*byte)));
    }

    fn write_usize(&mut self, address: usize) {
        self.0 = (self.0 ^ address as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    }

    fn finish(&self) -> u64 {
        self.0 ^ (self.0 >> 32)
    }
}
