//! The keys that a client keeps in etcd for several capabilities: the sessions and queues of locks and elections, and
//! published keys, such as instances and reports.
//!
//! May use `protocol`, `transport` and `base`.

pub(crate) mod lock_queue;
pub(crate) mod lock_session;
pub(crate) mod publisher;
