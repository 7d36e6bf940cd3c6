//! The native module `gocore_etcd._native`: functions that prepare operations, and the ways for their answers.
//!
//! No thread of the library ever attaches to the interpreter. A function that Python calls prepares an
//! [`operation::Operation`] and returns at once. The operation begins when somebody waits for its answer:
//!
//! - a thread, which waits for it in [`dispatcher_queue::Queue::wait`] for a moment
//! - a waiter of the dispatcher, to which [`dispatcher_queue::Queue::post`] sends the answer
//! - a future of an event loop, to which [`loop_inbox::Inbox::post`] sends the answer
//!
//! # Layout
//! - [`call`]: how Python enters a function, and the parameters of an operation
//! - [`operation`]: begins and cancels one operation; [`answer`]: its answer, and who gets it
//! - [`dispatcher_queue`]: the answers for the dispatcher thread; blocking calls wait here first
//! - [`loop_inbox`]: the answers for an event loop
//! - [`interpreter_gate`]: keeps waiting threads from an interpreter that has ended
//! - [`event_stream`]: events that their consumer takes itself
//! - [`releasable`]: what a client holds until it is released; [`losable`]: the methods that locks, leaderships and
//!   leases share
//! - [`client`], [`kv`], [`watch`], [`lease`], [`leases`], [`lock`], [`election`], [`leadership`], [`candidacy`],
//!   [`job`], [`registry`], [`discovery`], [`service_view`]: the capabilities
//! - [`cluster`]: members, compaction and raw calls
//! - [`values`]: keys and changes; [`descriptor`]: a service instance
//! - [`config_source`]: where configurations are stored; [`document`]: their content; [`config_manager`]: the
//!   configuration of a program; [`config_custom_source`]: sources that Python implements
//! - [`log`]: the core's log records, for Python's logging
//! - [`error`]: converts the core's errors to the exceptions of `gocore_etcd/_errors.py`

use pyo3::prelude::*;

mod answer;
mod call;
mod candidacy;
mod client;
mod closable;
mod cluster;
mod config_custom_source;
mod config_manager;
mod config_source;
mod descriptor;
mod discovery;
mod dispatcher_queue;
mod document;
mod election;
mod error;
mod event_stream;
mod health_check;
mod interpreter_gate;
mod job;
mod kv;
mod kv_view;
mod leadership;
mod lease;
mod leases;
mod lock;
mod log;
mod loop_inbox;
mod losable;
mod operation;
mod publication;
mod registry;
mod releasable;
mod service_view;
mod values;
mod watch;

/// The native part of the package gocore_etcd. Not a public API.
#[pymodule]
mod _native {
    #[pymodule_export]
    use crate::answer::Answer;
    #[pymodule_export]
    use crate::candidacy::{Candidacy, candidacy_news, election_candidacy};
    #[pymodule_export]
    use crate::client::{Client, client_close, client_connect};
    #[pymodule_export]
    use crate::cluster::{client_raw_call, cluster_compact, cluster_members, cluster_revision, cluster_status};
    #[pymodule_export]
    use crate::config_custom_source::{ConfigNotifier, ConfigRequest, config_custom_source};
    #[pymodule_export]
    use crate::config_manager::{
        ConfigCandidate, ConfigFlag, ConfigGiven, ConfigManager, config_accept, config_changes, config_follow,
        config_problems, config_read, config_write,
    };
    #[pymodule_export]
    use crate::config_source::{ConfigSource, config_file, config_load, config_save, config_source, config_watch};
    #[pymodule_export]
    use crate::descriptor::descriptor_validate;
    #[pymodule_export]
    use crate::discovery::{discovery_discover, discovery_services, discovery_watch};
    #[pymodule_export]
    use crate::dispatcher_queue::Queue;
    #[pymodule_export]
    use crate::document::{Document, config_format_duration, config_parse_duration, config_scalar};
    #[pymodule_export]
    use crate::election::{election_campaign, election_leader, election_observe, election_try_campaign};
    #[pymodule_export]
    use crate::error::{Failure, error_kinds};
    #[pymodule_export]
    use crate::event_stream::EventStream;
    #[pymodule_export]
    use crate::health_check::{CheckRequest, HealthCheck, registry_health_check};
    #[pymodule_export]
    use crate::job::{Run, job_list, job_once};
    #[pymodule_export]
    use crate::kv::{kv_delete, kv_delete_with_prev, kv_get, kv_list, kv_put, kv_put_with_prev, kv_txn};
    #[pymodule_export]
    use crate::kv::{kv_put_if_absent, kv_wait_for};
    #[pymodule_export]
    use crate::kv_view::{KvView, kv_view};
    #[pymodule_export]
    use crate::leadership::{Leadership, leadership_leader, leadership_observe, leadership_proclaim};
    #[pymodule_export]
    use crate::lease::{Lease, lease_grant};
    #[pymodule_export]
    use crate::leases::{leases_grant, leases_list, leases_renew, leases_revoke, leases_time_to_live};
    #[pymodule_export]
    use crate::lock::{Lock, contenders_list, lock_acquire, lock_try_acquire};
    #[pymodule_export]
    use crate::log::Log;
    #[pymodule_export]
    use crate::loop_inbox::Inbox;
    #[pymodule_export]
    use crate::losable::Guard;
    #[pymodule_export]
    use crate::operation::Operation;
    #[pymodule_export]
    use crate::publication::{Publication, kv_publish};
    #[pymodule_export]
    use crate::registry::{Registration, registration_update, registry_register};
    #[pymodule_export]
    use crate::service_view::{ServiceCall, ServiceView, discovery_view, view_changes, view_wait_synced};
    #[pymodule_export]
    use crate::values::{Changes, Connected, Delete, DeleteWithPrev, KeyValue, Put, PutWithPrev, Snapshot};
    #[pymodule_export]
    use crate::watch::kv_watch;
    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");
}
