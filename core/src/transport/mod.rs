//! Sends requests and streams to etcd: our own, and those of the etcd-client crate (`Client::raw()`), which
//! uses this module as its channel.
//!
//! # Layout
//! A file uses only files that are listed above it.
//! - `timing`: the times after which the client acts on silence
//! - `http2`: the HTTP/2 connections, and gRPC's message framing
//! - `error_class`: classifies errors: the kind, whether a retry can help
//! - `token`: the user's auth token, renewed once for all requests
//! - `cluster_vote`, `cluster_id`, `our_cluster`: which cluster is ours; connections and responses of other
//!   clusters are refused
//! - `traffic_class`, `connection_set`: the connections of an endpoint, one for each class of traffic
//! - `health`, `probe`, `shared_state`, `endpoint`: which endpoints can be used. Failing requests trigger a probe; the
//!   probe decides. `health` also decides when slow work is given up.
//! - `stream_affinity`, `picker`: round robin for unary requests, one common endpoint for the streams of a client
//! - `attempt`, `guarded_body`, `router`: the path of every request and stream. Picks an endpoint and a connection,
//!   adds the token and `hasleader`, and tries the next endpoint if one did not take the request.
//! - `handle`: [`Transport`], the handle through which a client sends everything
//! - `retry_policy`, `in_flight`, `retry`: one unary request with its deadline. Sends it again where that is safe.
//! - `authentication`: logs the user in before the first request, and again when the token no longer works
//! - `token_upkeep`: logins for which no request waits
//! - `member_check`: whether the member of a watch stream still gets changes
//! - `call`, `keep_alive_stream`, `watch_stream`, `raw_channel`: what is sent as that user: unary requests, lease
//!   renewals, watches, and the requests of `Client::raw()`
//! - `idle_probe`: keeps one connection of an idle client open
//! - `host_names`: one endpoint for each address of a host name
//! - `server_version`, `cluster_members`, `connect`: warnings about old versions, following the cluster's members,
//!   connecting
//! - `member_status`: queries each member's status
//!
//! # Guarantees
//! A request fails only at its deadline, with a definite error from the server, or, if it is a write, because its
//! connection was lost after the write was sent. When a member is killed, only the writes in flight on it fail. A
//! member that is frozen or partitioned is abandoned within two seconds of the first request or lease renewal that it
//! does not answer. A watch stream detects the failure within 6 s, and a client that sends nothing within 15 s. The
//! member is used again once it answers.

mod attempt;
mod authentication;
mod call;
mod cluster_id;
mod cluster_members;
mod cluster_vote;
mod connect;
mod connection_set;
mod endpoint;
mod error_class;
mod guarded_body;
mod handle;
mod health;
mod host_names;
pub(crate) mod http2;
mod idle_probe;
mod in_flight;
mod keep_alive_stream;
mod member_check;
mod member_status;
mod our_cluster;
pub(crate) mod overtaking;
mod picker;
mod probe;
mod raw_channel;
mod retry;
mod retry_policy;
mod router;
mod server_features;
mod server_version;
mod shared_state;
mod stream_affinity;
pub(crate) mod timing;
mod token;
mod token_upkeep;
mod traffic_class;
mod watch_stream;

pub(crate) use self::handle::Transport;
pub(crate) use self::keep_alive_stream::{KeepAlive, KeepAliveResponse};
pub(crate) use self::retry::Call;
pub(crate) use self::retry_policy::CallKind;
pub(crate) use self::server_features::ServerFeatures;
pub use self::server_version::known_server_problem;
pub(crate) use self::token::TokenVersion;
pub(crate) use self::watch_stream::{StreamPlacement, WatchResponses, WatchStream};

#[cfg(test)]
mod tests;
