//! The three classes of traffic. Each has its own connection, so that streams with much or unread data never delay a
//! keep-alive.

use crate::wire::{AuthenticateRequest, Request};

/// The class of a request, determined by its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TrafficClass {
    /// Unary requests, and everything else.
    Unary,
    Watch,
    KeepAlive,
}

pub(super) const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";
pub(super) const WATCH: &str = "/etcdserverpb.Watch/Watch";

impl TrafficClass {
    pub(super) fn of(path: &str) -> Self {
        match path {
            WATCH => Self::Watch,
            KEEP_ALIVE => Self::KeepAlive,
            _ => Self::Unary,
        }
    }

    pub(super) fn is_stream(self) -> bool {
        self != Self::Unary
    }
}

/// Whether a request to this path carries the auth token. An Authenticate request does not, because etcd would refuse
/// it if the token is stale.
pub(super) fn needs_auth_token(path: &str) -> bool {
    path != AuthenticateRequest::METHOD.path
}
