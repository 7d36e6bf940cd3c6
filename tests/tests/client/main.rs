//! The guarantees of the client, tested with a real etcd: connecting, failures, tokens, members and large messages.
//! Each file contains one group of guarantees.

mod alerts;
mod auth;
mod balancers;
mod certificates;
mod close;
mod cluster_ids;
mod connect;
mod dependency;
mod fixtures;
mod fleet;
mod grpc_proxy;
mod habits;
mod host_names;
mod large_messages;
mod lazy;
mod leaderless;
mod log;
mod login;
mod monitoring;
mod ordinary;
mod outage;
mod paused_calls;
mod rare_responses;
mod raw;
mod readme;
mod roles;
mod rotation;
mod runtime_end;
mod shared_connection;
mod slow_links;
mod start;
#[cfg(target_os = "linux")]
mod suspend;
mod sync;
mod tls;
mod tls_cluster;
mod transfer;
