//! Discovery: events
//!
//! The events of a watch on a service. Events are plain values: they belong to no client and outlive it.

use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::{Error, ServiceEvent};

use crate::common::args::read_handle_or;
use crate::common::error::gocore_etcd_error;
use crate::common::out;
use crate::descriptor::gocore_etcd_instance;

/// The instance was registered, or exists since before the watch started.
pub const GOCORE_ETCD_SERVICE_ADDED: i32 = 1;
/// Its address or metadata have changed.
pub const GOCORE_ETCD_SERVICE_MODIFIED: i32 = 2;
/// The instance was deregistered or has expired, or the value at its key cannot be read any more.
pub const GOCORE_ETCD_SERVICE_REMOVED: i32 = 3;
/// etcd denies access to the service (PERMISSION_DENIED, UNAUTHENTICATED and similar errors), and the watch tries
/// again. Or, with COMPACTED, a lossless watch has ended.
pub const GOCORE_ETCD_SERVICE_PROBLEM: i32 = 4;

/// One event of a service.
///
/// Ownership: borrowed for the callback that receives it. The caller frees one from gocore_etcd_service_event_clone
/// with gocore_etcd_service_event_free. Threads: any number may read it at once.
pub struct gocore_etcd_service_event(Arc<Event>);

/// The content, shared by all clones.
enum Event {
    Change { kind: i32, instance: gocore_etcd_instance, previous: Option<gocore_etcd_instance>, revision: i64 },
    Problem(gocore_etcd_error),
}

impl From<ServiceEvent> for gocore_etcd_service_event {
    fn from(ServiceEvent { kind, info, previous, revision }: ServiceEvent) -> Self {
        let (instance, previous) = (info.into(), previous.map(Into::into));
        Self(Arc::new(Event::Change { kind: kind as i32, instance, previous, revision }))
    }
}

impl From<Error> for gocore_etcd_service_event {
    fn from(error: Error) -> Self {
        Self(Arc::new(Event::Problem(error.into())))
    }
}

/// The kind of the event: GOCORE_ETCD_SERVICE_ADDED, _MODIFIED, _REMOVED or _PROBLEM.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_kind(event: *const gocore_etcd_service_event) -> i32 {
    read_handle_or(event, 0, |event| match &*event.0 {
        Event::Change { kind, .. } => *kind,
        Event::Problem(_) => GOCORE_ETCD_SERVICE_PROBLEM,
    })
}

/// The instance. After a removal, its last known state. NULL for a problem.
///
/// Ownership: borrowed from `event`; gocore_etcd_instance_clone keeps it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_instance(
    event: *const gocore_etcd_service_event,
) -> *const gocore_etcd_instance {
    read_handle_or(event, ptr::null(), |event| match &*event.0 {
        Event::Change { instance, .. } => ptr::from_ref(instance),
        Event::Problem(_) => ptr::null(),
    })
}

/// The instance before a modification. NULL for the other kinds.
///
/// Ownership: borrowed from `event`; gocore_etcd_instance_clone keeps it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_previous(
    event: *const gocore_etcd_service_event,
) -> *const gocore_etcd_instance {
    read_handle_or(event, ptr::null(), |event| match &*event.0 {
        Event::Change { previous: Some(previous), .. } => ptr::from_ref(previous),
        Event::Change { previous: None, .. } | Event::Problem(_) => ptr::null(),
    })
}

/// The revision of the change. For a removal that was missed, the revision at which it was noticed. 0 for a problem.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_revision(event: *const gocore_etcd_service_event) -> i64 {
    read_handle_or(event, 0, |event| match &*event.0 {
        Event::Change { revision, .. } => *revision,
        Event::Problem(_) => 0,
    })
}

/// For GOCORE_ETCD_SERVICE_PROBLEM: the error. NULL for the other kinds.
///
/// Ownership: borrowed from `event`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_problem(
    event: *const gocore_etcd_service_event,
) -> *const gocore_etcd_error {
    read_handle_or(event, ptr::null(), |event| match &*event.0 {
        Event::Problem(error) => ptr::from_ref(error),
        Event::Change { .. } => ptr::null(),
    })
}

/// A second handle of the same event, for a callback that wants to keep it. The content is shared, not copied. Returns
/// NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_service_event_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_clone(
    event: *const gocore_etcd_service_event,
) -> *mut gocore_etcd_service_event {
    read_handle_or(event, ptr::null_mut(), |event| out::into_raw(gocore_etcd_service_event(event.0.clone())))
}

/// Frees an event from gocore_etcd_service_event_clone. Events that a callback borrows must not be freed. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_service_event_free(event: *mut gocore_etcd_service_event) {
    out::free(event);
}
