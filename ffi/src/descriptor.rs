//! Services: instances
//!
//! Descriptions of service instances. A program describes its own instance with a gocore_etcd_descriptor; instances
//! that it reads are gocore_etcd_instance. These are plain values: they belong to no client and outlive it, and never
//! change.

use std::collections::BTreeMap;
use std::ffi::c_char;
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::bridge::invalid;
use gocore_etcd_core::{Descriptor, Result};

use crate::common::args::{VersionedStruct, array, read_handle_or, string, versioned_struct};
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out, OutValue, StringLentToC};

/// One entry of an instance's metadata.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_metadata {
    /// The name of the entry. Each name may occur only once.
    pub key: *const c_char,
    /// Any string.
    pub value: *const c_char,
}

/// The description of a program's own service instance.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_descriptor {
    /// Set by GOCORE_ETCD_DESCRIPTOR_INIT.
    pub struct_size: usize,
    /// The name of the service, such as "billing". Surrounding slashes are trimmed, inner ones kept.
    pub name: *const c_char,
    /// Identifies the instance within the service. Must not contain "/".
    pub id: *const c_char,
    /// Where the instance can be reached, usually "host:port". The library does not interpret it.
    pub address: *const c_char,
    /// Further information for clients of the instance, such as a version or a zone. NULL: none.
    pub metadata: *const gocore_etcd_metadata,
    /// How many entries there are.
    pub metadata_len: usize,
}

// SAFETY: repr(C), begins with the size; numbers and raw pointers.
unsafe impl VersionedStruct for gocore_etcd_descriptor {}

pub(crate) fn read(op: &'static str, descriptor: *const gocore_etcd_descriptor) -> Result<Descriptor> {
    let given =
        versioned_struct(op, "descriptor", descriptor)?.ok_or_else(|| invalid(op, "descriptor", "must not be NULL"))?;
    Ok(Descriptor {
        name: string(op, "descriptor.name", given.name)?.to_owned(),
        id: string(op, "descriptor.id", given.id)?.to_owned(),
        address: string(op, "descriptor.address", given.address)?.to_owned(),
        metadata: metadata(op, "descriptor.metadata", given.metadata, given.metadata_len)?,
    })
}

pub(crate) fn metadata(
    op: &'static str,
    argument: &str,
    first: *const gocore_etcd_metadata,
    len: usize,
) -> Result<BTreeMap<String, String>> {
    let mut entries = BTreeMap::new();
    for entry in array(op, argument, first, len)? {
        let key = string(op, &format!("{argument}.key"), entry.key)?;
        let value = string(op, &format!("{argument}.value"), entry.value)?;
        if entries.insert(key.to_owned(), value.to_owned()).is_some() {
            return Err(invalid(op, argument, format!("{key:?} appears twice")));
        }
    }
    Ok(entries)
}

/// An instance of a service, as it was registered or found.
///
/// Ownership: the caller frees an instance that a call or gocore_etcd_instance_clone returned with
/// gocore_etcd_instance_free. An instance of a listing or an event is const and borrowed from it. Threads: any number
/// may read it at once.
#[derive(Clone)]
pub struct gocore_etcd_instance(Arc<Content>);

/// The content, shared by all clones.
struct Content {
    name: StringLentToC,
    id: StringLentToC,
    address: StringLentToC,
    /// Sorted by key.
    metadata: Vec<(StringLentToC, StringLentToC)>,
}

impl From<Descriptor> for gocore_etcd_instance {
    fn from(Descriptor { name, id, address, metadata }: Descriptor) -> Self {
        let metadata = metadata.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
        Self(Arc::new(Content { name: name.into(), id: id.into(), address: address.into(), metadata }))
    }
}

impl gocore_etcd_instance {
    /// A descriptor with only the name, id and address, which identify the instance.
    pub(crate) fn without_metadata(&self) -> Descriptor {
        let text = |text: &StringLentToC| String::from_utf8_lossy(text.as_bytes()).into_owned();
        Descriptor::new(text(&self.0.name), text(&self.0.id), text(&self.0.address))
    }
}

/// Creates an instance from a description, for example to report the result of a call if the program has kept only the
/// strings of an instance. `*instance` is the instance.
///
/// Ownership: the caller frees `*instance` and `*err`; `descriptor` is only read during the call. Threads: any; never
/// waits. Errors: INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_new(
    descriptor: *const gocore_etcd_descriptor,
    instance: *mut *mut gocore_etcd_instance,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "instance.new";
    ffi_call(op, err, || {
        let out = Out::new(op, "instance", instance)?;
        out.give(read(op, descriptor)?.into());
        Ok(OK)
    })
}

/// Returns one of the strings and writes its length to `len`.
fn string_field(
    instance: *const gocore_etcd_instance,
    len: *mut usize,
    select: impl FnOnce(&Content) -> Option<&StringLentToC>,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(instance, ptr::null(), |instance| {
        select(&instance.0).map_or(ptr::null(), |text| text.as_ptr_and_len(&len))
    })
}

/// The name of the service. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`. It ends with NUL, and contains further NULs only if
/// another program has written them.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_name(instance: *const gocore_etcd_instance, len: *mut usize) -> *const c_char {
    string_field(instance, len, |found| Some(&found.name))
}

/// The id of the instance within the service. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`; see gocore_etcd_instance_name.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_id(instance: *const gocore_etcd_instance, len: *mut usize) -> *const c_char {
    string_field(instance, len, |found| Some(&found.id))
}

/// Where the instance can be reached, usually "host:port". `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`; see gocore_etcd_instance_name.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_address(
    instance: *const gocore_etcd_instance,
    len: *mut usize,
) -> *const c_char {
    string_field(instance, len, |found| Some(&found.address))
}

/// The value of the metadata entry `key`, or NULL if there is none or `key` is NULL. `*len` (which may be NULL) is its
/// length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`; see gocore_etcd_instance_name.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_metadata(
    instance: *const gocore_etcd_instance,
    key: *const c_char,
    len: *mut usize,
) -> *const c_char {
    string_field(instance, len, |found| {
        // A `key` that is not UTF-8 matches no entry.
        let key = string("instance.metadata", "key", key).ok()?;
        let at = found.metadata.binary_search_by(|(name, _)| name.as_bytes().cmp(key.as_bytes())).ok()?;
        Some(&found.metadata[at].1)
    })
}

/// The number of metadata entries.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_metadata_len(instance: *const gocore_etcd_instance) -> usize {
    read_handle_or(instance, 0, |instance| instance.0.metadata.len())
}

/// The key of the metadata entry at `index`, or NULL beyond the last. Entries are sorted by key. `*len` (which may be
/// NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`; see gocore_etcd_instance_name.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_metadata_key(
    instance: *const gocore_etcd_instance,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    string_field(instance, len, |found| found.metadata.get(index).map(|(key, _)| key))
}

/// The value of the metadata entry at `index`, or NULL beyond the last. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as `instance`; see gocore_etcd_instance_name.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_metadata_value(
    instance: *const gocore_etcd_instance,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    string_field(instance, len, |found| found.metadata.get(index).map(|(_, value)| value))
}

/// A second handle of the same instance, for callers that want to keep it longer than the callback or the listing. The
/// content is shared, not copied. Returns NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_instance_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_clone(instance: *const gocore_etcd_instance) -> *mut gocore_etcd_instance {
    read_handle_or(instance, ptr::null_mut(), |instance| out::into_raw(instance.clone()))
}

/// Frees an instance. Instances that are borrowed from a listing, an event or a callback must not be freed. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_instance_free(instance: *mut gocore_etcd_instance) {
    out::free(instance);
}
