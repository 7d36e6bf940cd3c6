//! The table of every call that talks to etcd, in Python and in C.
//!
//! A method of Python stands for the blocking API and for asyncio, and a function of C for its `_async` form too.

use Kind::{Local, Read, Repeatable, Write};
use Permission::{AwaitedUntilTimeout, ByVersion, Needed, NotNeeded};

/// What a call sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A read that one member answers, also without a quorum.
    Local,
    /// A read that needs a quorum.
    Read,
    /// A change of which a second copy has no effect, so one is sent to a new leader.
    Repeatable,
    /// A change that waits for its own response.
    Write,
}

/// Whether a call needs a permission for keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Permission {
    Needed,
    /// It is needed, and the library keeps trying without it.
    AwaitedUntilTimeout,
    NotNeeded,
    /// It depends on the version of etcd.
    ByVersion,
}

/// The method of Python, and the function of C without `gocore_etcd_`. Empty if the language lacks the call.
pub(super) const CALLS: &[(&str, &str, Kind, Permission)] = &[
    ("Client.close", "client_close", Repeatable, NotNeeded),
    ("", "client_finish", Repeatable, NotNeeded),
    ("Client.raw_call", "client_raw_call", Write, ByVersion),
    ("Cluster.members", "cluster_members", Local, ByVersion),
    ("Cluster.status", "cluster_status", Local, ByVersion),
    ("Cluster.revision", "cluster_revision", Read, ByVersion),
    ("Cluster.compact", "cluster_compact", Write, ByVersion),
    // Keys
    ("Kv.get", "kv_get", Read, Needed),
    ("Kv.list", "kv_list", Read, Needed),
    ("", "kv_next_page", Read, Needed),
    ("Kv.wait_for", "kv_wait_for", Read, Needed),
    ("KvView.wait_synced", "kv_view_wait_synced", Read, Needed),
    ("Kv.put", "kv_put", Write, Needed),
    ("Kv.put_with_prev", "kv_put_with_prev", Write, Needed),
    ("Kv.put_if_absent", "kv_put_if_absent", Write, Needed),
    ("Kv.delete", "kv_delete", Write, Needed),
    ("Kv.delete_with_prev", "kv_delete_with_prev", Write, Needed),
    ("Kv.delete_with_revision", "kv_delete_with_revision", Write, Needed),
    ("Kv.txn", "kv_txn", Write, Needed),
    ("Kv.publish", "kv_publish", Repeatable, Needed),
    ("Publication.update", "publication_update", Write, Needed),
    ("Publication.pause", "publication_pause", Repeatable, Needed),
    ("Publication.resume", "publication_resume", Write, Needed),
    ("Publication.unpublish", "publication_unpublish", Repeatable, AwaitedUntilTimeout),
    // Leases
    ("Client.lease", "lease_grant", Repeatable, NotNeeded),
    ("Lease.release", "lease_release", Repeatable, NotNeeded),
    ("Leases.grant", "leases_grant", Repeatable, NotNeeded),
    ("", "leases_grant_with_id", Write, NotNeeded),
    ("Leases.renew", "leases_renew", Repeatable, NotNeeded),
    ("Leases.time_to_live", "leases_time_to_live", Read, NotNeeded),
    ("Leases.list", "leases_list", Local, ByVersion),
    ("Leases.revoke", "leases_revoke", Repeatable, NotNeeded),
    // Locks and jobs
    ("Client.lock", "lock_acquire", Repeatable, Needed),
    ("Client.try_lock", "lock_try_acquire", Repeatable, Needed),
    ("Lock.put", "lock_put", Write, Needed),
    ("Lock.unlock", "lock_unlock", Repeatable, Needed),
    ("Client.contenders", "contenders_list", Read, Needed),
    ("Client.once", "job_once", Repeatable, Needed),
    ("Client.jobs", "jobs_list", Read, Needed),
    ("Client.job_status", "jobs_status", Read, Needed),
    ("Client.request_run", "job_request_run", Write, Needed),
    ("Client.run_job", "job_request_run_and_wait", Write, Needed),
    ("Client.pause_job", "job_pause", Write, Needed),
    ("Client.resume_job", "job_resume", Write, Needed),
    ("Client.reset_job", "job_reset", Write, Needed),
    ("Run.put", "", Write, Needed),
    ("Run.finish", "run_finish", Repeatable, Needed),
    ("Run.fail", "", Repeatable, Needed),
    // Elections
    ("Client.campaign", "election_campaign", Repeatable, Needed),
    ("", "election_try_campaign", Repeatable, Needed),
    ("Client.leader", "election_leader", Read, Needed),
    ("Leadership.leader", "leadership_leader", Read, Needed),
    ("Leadership.put", "leadership_put", Write, Needed),
    ("Leadership.proclaim", "leadership_proclaim", Repeatable, Needed),
    ("Leadership.resign", "leadership_resign", Repeatable, Needed),
    ("Candidacy.resign", "candidacy_resign", Repeatable, Needed),
    // Services
    ("Client.register", "registry_register", Repeatable, Needed),
    ("Registration.update", "registration_update", Write, Needed),
    ("Registration.pause", "registration_pause", Repeatable, Needed),
    ("Registration.resume", "registration_resume", Write, Needed),
    ("Registration.deregister", "registration_deregister", Repeatable, AwaitedUntilTimeout),
    ("Client.discover", "discovery_discover", Read, Needed),
    ("Client.services", "discovery_services", Read, Needed),
    ("ServiceView.wait_synced", "service_view_wait_synced", Read, Needed),
    // Configuration
    ("ConfigSource.load", "config_source_load", Read, Needed),
    ("", "config_source_warnings", Read, Needed),
    ("ConfigSource.save", "config_source_save", Write, Needed),
    ("", "config_source_save_from", Write, Needed),
    ("ConfigSource.history", "config_source_history", Read, Needed),
    ("ConfigSource.load_version", "config_source_load_version", Read, Needed),
    ("ConfigSource.rollback", "config_source_rollback", Write, Needed),
    ("ConfigSource.forget_history", "config_source_forget_history", Write, Needed),
    ("Manager.read", "config_manager_read", Read, Needed),
    ("Manager.start_watch", "config_manager_start_watch", Read, Needed),
    ("Manager.update", "config_manager_update", Write, Needed),
    ("Manager.set", "config_manager_set", Write, Needed),
    ("Manager.unset", "config_manager_unset", Write, Needed),
];

/// The calls with a timeout that send nothing: they wait for an event or a callback, or use a file.
pub(super) const WITHOUT_REQUESTS: &[&str] = &[
    "Candidacy.next",
    "Client.config_source",
    "FileSource.load",
    "FileSource.save",
    "Leadership.wait_lost",
    "Lease.wait_lost",
    "Lock.wait_lost",
    "Observation.next",
    "Observer.cancel_wait",
    "Observer.cancel_wait_async",
    "Run.wait_lost",
    "Subscription.cancel_wait",
    "Subscription.cancel_wait_async",
    "Watch.next",
    "candidacy_cancel_wait",
    "client_dispatch",
    "config_manager_stop_watch",
    "leadership_wait_lost",
    "leadership_wait_stop",
    "lease_wait_lost",
    "lock_wait_lost",
    "registration_cancel_wait",
    "run_wait_stop",
    "subscription_cancel_wait",
];
