//! The changes of a service.

use crate::base::descriptor::Descriptor;

/// What happened to an instance. The numeric values never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(i32)]
pub enum ServiceEventKind {
    /// The instance was registered, or exists since before the watch started.
    Added = 1,
    /// Its address or metadata have changed.
    Modified = 2,
    /// It was deregistered or has expired, or the value at its key cannot be read any more.
    Removed = 3,
}

/// One change of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceEvent {
    /// What happened.
    pub kind: ServiceEventKind,
    /// The instance. After a removal, its last known state.
    pub info: Descriptor,
    /// The instance before a modification; None for other events.
    pub previous: Option<Descriptor>,
    /// The revision of the change. For a removal that was missed, the revision at which it was noticed.
    pub revision: i64,
}
