//! The public types of [`Client::status`](crate::Client::status). Serialized, they are the JSON that the other
//! languages return.

use serde::Serialize;

use crate::base::error::{Error, ErrorKind};

/// The state of a client.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ClientStatus {
    /// Whether an endpoint answers, as far as the client knows. It notices an unresponsive member with the next
    /// request or lease renewal, and within 15 s if the client sends nothing. False after the client was closed.
    pub connected: bool,
    /// When `connected` last changed, in seconds since 1970.
    pub since: u64,
    /// The endpoints, with their health. An endpoint that is not in use keeps its last known state.
    pub endpoints: Vec<EndpointStatus>,
    /// The last request that failed, including those of background tasks. It stays here after later requests have
    /// succeeded. If background tasks have ended unexpectedly, by a panic or with their runtime, it says that instead.
    pub last_error: Option<LastError>,
    /// The locks that this client holds: `held`, `suspect` if a renewal is overdue, `lost` or `released`.
    pub locks: Vec<HoldingStatus>,
    /// The leaderships, with the same states.
    pub leaderships: Vec<HoldingStatus>,
    /// The registered service instances: `registered`, `suspect`, `recovering`, `paused`, `conflict` or `deregistered`,
    /// as in [`RegistrationState`](crate::RegistrationState).
    pub instances: Vec<HoldingStatus>,
    /// The leases of [`Client::lease`](crate::Client::lease) by their id in hexadecimal digits, with the states of
    /// locks.
    pub leases: Vec<HoldingStatus>,
    /// What the program watches: keys, services, elections and configurations. `current`, or `behind` while the watch
    /// is disconnected, is catching up, or has not delivered its first state. See "Failure detection times" in
    /// `docs/monitoring.md`.
    ///
    /// If the process or the client's runtime has not run for 6 s, its watches are `behind` until etcd answers, and
    /// their age counts from when it last ran.
    ///
    /// etcd before 3.4.31 or 3.5.13 and its gRPC proxy do not show when a watch has caught up. There, a resumed watch
    /// is `current` while the missed changes arrive. On a path that loses large packets, it falls silent again. After
    /// the second time, which takes about 12 s, it stays `behind` until changes arrive again, and its age counts from
    /// the first failure. Behind the proxy, that takes up to about 30 s, the age may count from the second failure, and
    /// the watch can stay `behind` for 10 s longer.
    pub watches: Vec<HoldingStatus>,
}

impl ClientStatus {
    /// The status as a JSON object, with the names of the fields.
    pub fn to_json(&self) -> String {
        // Plain fields always have a JSON form.
        serde_json::to_string(self).unwrap_or_default()
    }
}

/// One endpoint. A host name has one for each of its addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EndpointStatus {
    /// The address, with its scheme.
    pub address: String,
    /// The IP address, if the host is a name that was looked up.
    pub ip: Option<String>,
    /// The id of the cluster that has answered there last, in hexadecimal digits. If that is not the cluster of this
    /// client, the endpoint is `down`.
    pub cluster_id: Option<String>,
    /// `healthy`, `suspect` while it is being checked or has no quorum, or `down`.
    pub state: &'static str,
    /// Whether watches and renewals use it. Other requests use all healthy endpoints in round-robin order.
    pub in_use: bool,
    /// Why the last health check failed.
    pub failure: Option<String>,
}

/// Something that the client holds or watches.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct HoldingStatus {
    /// The key in etcd. For a lease, its id.
    pub key: String,
    /// The state now.
    pub state: &'static str,
    /// When it began, in seconds since 1970.
    pub since: u64,
    /// For watches: how old the last known state may be. 0 while the watch is current.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age_seconds: Option<f64>,
}

/// A request that failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LastError {
    /// When it failed, in seconds since 1970.
    pub at: u64,
    /// The kind, as in the message of an error.
    #[serde(serialize_with = "as_text")]
    pub kind: ErrorKind,
    /// The message of the error, with the name of the operation.
    pub message: String,
}

impl LastError {
    pub(crate) fn new(error: &Error, at: u64) -> Self {
        Self { at, kind: error.kind(), message: error.to_string() }
    }
}

fn as_text<S: serde::Serializer>(kind: &ErrorKind, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(kind.as_str())
}
