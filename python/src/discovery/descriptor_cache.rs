//! Python's `Descriptor`s for the instances of a view. An instance is converted once for each change of it.
//!
//! Each caller must get an object of its own, because it can change the dict `metadata`. But creating and freeing one
//! takes 200 ns, even with shared strings. So an object is handed out again if nobody else refers to it any more, and
//! it is still as it was created. No program can tell it from a new one. That needs the GIL: without it, a count of
//! references can be wrong while other threads pass the object on. So free-threaded Python shares only the strings.
//!
//! The result of a pick does not come from here. Among 10,000 instances, the misses of the processor's cache would cost
//! more than converting one. And a program that only picks needs no second copy of the instances.

use std::collections::HashMap;
use std::ffi::{c_int, c_void};
use std::hash::{BuildHasherDefault, Hasher};
use std::ptr;
use std::sync::{Arc, Mutex, Weak};

use gocore_etcd_core::bridge::{ListedInstance, SharedInstances};
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyString, PyType};

use crate::registry::descriptor::{descriptor_class, new_descriptor};
use crate::shared::interpreter::is_free_threaded;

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
        if let Some(entry) = self.by_address.get_mut(&address) {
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
    /// The last two objects, the latest first. A program often keeps a list until it has the next one.
    handed_out: [Option<HandedOut>; 2],
}

impl Entry {
    fn new(py: Python<'_>, instance: &Arc<ListedInstance>) -> Self {
        let string = |text: &String| PyString::new(py, text).unbind();
        Self {
            instance: Arc::downgrade(instance),
            name_id_address: [&instance.name, &instance.id, &instance.address].map(string),
            metadata: instance.metadata.iter().map(|(key, value)| [key, value].map(string)).collect(),
            handed_out: [None, None],
        }
    }

    fn descriptor(&mut self, class: &Bound<'_, PyType>) -> PyResult<Py<PyAny>> {
        let py = class.py();
        if let Some(free) = self.handed_out.iter().flatten().find(|it| it.is_as_new(class, &self.metadata)) {
            return Ok(free.descriptor.clone_ref(py));
        }
        let metadata = PyDict::new(py);
        self.metadata.iter().try_for_each(|[key, value]| metadata.set_item(key, value))?;
        let descriptor = new_descriptor(class, self.name_id_address.each_ref(), &metadata)?;
        if !is_free_threaded(py)? {
            let kept = descriptor.clone();
            self.handed_out.swap(0, 1);
            self.handed_out[0] =
                Some(HandedOut { fields: referents(&kept), descriptor: kept.unbind(), metadata: metadata.unbind() });
        }
        Ok(descriptor.unbind())
    }
}

struct HandedOut {
    descriptor: Py<PyAny>,
    metadata: Py<PyDict>,
    /// What `descriptor` referred to when it was new. The class is frozen, but `object.__setattr__` ignores that.
    fields: Referents,
}

impl HandedOut {
    /// Whether only the cache can reach the object and its dict, and neither was changed.
    fn is_as_new(&self, class: &Bound<'_, PyType>, metadata: &[[Py<PyString>; 2]]) -> bool {
        let descriptor = self.descriptor.bind(class.py());
        // SAFETY: both are live objects, and the interpreter is attached.
        let references = unsafe { (ffi::Py_REFCNT(descriptor.as_ptr()), ffi::Py_REFCNT(self.metadata.as_ptr())) };
        // The second reference to the dict is the descriptor's.
        references == (1, 2)
            && descriptor.get_type_ptr() == class.as_type_ptr()
            && referents(descriptor) == self.fields
            && has_exactly(self.metadata.bind(class.py()), metadata)
    }
}

/// The memory addresses of a `Descriptor`'s four values and its class.
#[derive(Default, PartialEq)]
struct Referents {
    addresses: [usize; 5],
    count: usize,
}

/// As `gc.get_referents`. It is several times as fast as reading the attributes.
fn referents(object: &Bound<'_, PyAny>) -> Referents {
    unsafe extern "C" fn visit(referent: *mut ffi::PyObject, found: *mut c_void) -> c_int {
        // SAFETY: this is the pointer that is passed below.
        let found = unsafe { &mut *found.cast::<Referents>() };
        if let Some(address) = found.addresses.get_mut(found.count) {
            *address = referent.addr();
        }
        found.count += 1;
        0
    }
    let mut found = Referents::default();
    // SAFETY: the slot is NULL or a function of this type, which only calls `visit`. The interpreter is attached.
    unsafe {
        let slot = ffi::PyType_GetSlot(object.get_type_ptr(), ffi::Py_tp_traverse);
        if let Some(traverse) = std::mem::transmute::<*mut c_void, Option<ffi::traverseproc>>(slot) {
            traverse(object.as_ptr(), visit, (&raw mut found).cast());
        }
    }
    found
}

/// Whether the dict has these very objects, in this order, and no others.
fn has_exactly(dict: &Bound<'_, PyDict>, entries: &[[Py<PyString>; 2]]) -> bool {
    let mut position = 0;
    let is_next = |expected: &[Py<PyString>; 2]| {
        let (mut key, mut value) = (ptr::null_mut(), ptr::null_mut());
        // SAFETY: it is a live dict, and the interpreter is attached. The results are only compared.
        let exists = unsafe { ffi::PyDict_Next(dict.as_ptr(), &raw mut position, &raw mut key, &raw mut value) } != 0;
        exists && [key, value] == expected.each_ref().map(Py::as_ptr)
    };
    dict.len() == entries.len() && entries.iter().all(is_next)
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
