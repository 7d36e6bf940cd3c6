//! The test harness: real etcd servers and clusters, and the faults of networks and operators.
//!
//! A test sets up its situation in one line:
//!
//! ```no_run
//! # async fn example() {
//! use gocore_etcd_tests::Cluster;
//! let cluster = Cluster::start(3).await;
//! let leader = cluster.leader().await;
//! cluster.freeze(leader);
//! # }
//! ```
//!
//! # Layout
//! - [`binary`]: finds, builds or downloads the etcd binary
//! - [`server`]: a private server: options (auth, TLS, quota), freeze, kill, restart, backups, log. Ports and basic
//!   flags come from `cli/src/test_server/launch.rs`, which `gocore-etcd test-server` uses too
//! - [`cluster`]: several members, with a proxy in front of each client port and each peer port
//! - [`proxy`]: a TCP proxy that forwards, delays, refuses, drops, holds back one direction, or resets
//! - [`relay`]: a gRPC relay that counts, changes or fails single requests
//! - [`grpc_proxy`]: etcd's gRPC proxy; [`balancer`]: nginx, HAProxy and a minimal load balancer
//! - [`conformance`]: the responses that every etcd must give, and so must the simulation's model of etcd
//! - [`metrics`]: a server's metrics: requests by method, proposals
//! - [`needs`](mod@needs): what this machine and its etcd can do
//! - [`stalls`]: sets a test up again if it has failed while the machine stalled
//! - [`debian`]: packages of Debian, unpacked for the tests; [`prometheus`]: its Prometheus
//! - [`tls`]: valid and invalid certificates
//! - [`process`]: agents: programs that use the library in their own processes, obey commands and report JSON events
//! - [`agents`]: the agent programs, one per language
//! - [`go`]: builds the program for the Go package go-core/etcd
//! - [`c`]: compiles C and C++ programs with the headers and the built library
//! - [`documents`]: the code blocks of the documentation, as programs
//! - [`fixtures`]: helpers that many tests share; [`history`]: the actual history of an election in etcd
//! - [`eventually`], [`clock`], [`seed`], [`skip`], [`trace`]: small helpers
//!
//! The crate [`gocore_etcd_release`] builds the packages that the tests install.
//!
//! Every process that the harness starts exits with the test process, even if that is killed. When a test panics, the
//! logs of its servers are printed.

pub mod agents;
pub mod balancer;
pub mod binary;
pub mod c;
mod child;
pub mod clock;
pub mod cluster;
pub mod conformance;
pub mod debian;
pub mod documents;
pub mod fixtures;
pub mod go;
pub mod grpc_proxy;
pub mod history;
mod http;
#[path = "../../cli/src/test_server/launch.rs"]
mod launch;
pub mod metrics;
pub mod needs;
mod port;
pub mod process;
pub mod prometheus;
pub mod proxy;
pub mod relay;
mod runtime;
pub mod seed;
pub mod server;
pub mod skip;
pub mod stalls;
pub mod tls;
pub mod trace;

pub use binary::Etcd;
pub use cluster::{Cluster, ClusterOptions};
pub use gocore_etcd_release::{build_cache, cargo, python};
pub use gocore_etcd_test_support::eventually;
pub use grpc_proxy::GrpcProxy;
pub use metrics::Metrics;
pub use port::free_port;
pub use process::Agent;
pub use proxy::{Mode, Proxy};
pub use server::{Auth, Server, ServerOptions, Token};
pub use skip::{not_checked, omit_or_fail_in_ci, skip_or_fail_in_ci};
pub use stalls::{Stalls, repeat_if_stalled};
pub use tls::Pki;
pub use trace::Log;
