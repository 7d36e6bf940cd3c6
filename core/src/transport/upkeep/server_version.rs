//! The version of etcd, which a client asks for when it connects. It logs a warning if the version has known
//! data loss or lock problems, and decides what the library may rely on. Never causes an error.

use std::time::Duration;

use crate::base::error::ErrorKind;
use crate::base::time::{Backoff, Deadline};
use crate::transport::handle::Transport;
use crate::transport::server_features::ServerFeatures;
use crate::transport::unary::retry::Call;
use crate::transport::unary::retry_policy::CallKind;
use crate::transport::wire::StatusRequest;

/// The pause between two attempts to read the version.
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

impl Transport {
    /// What the member does correctly that named its version when the client connected. Nothing until it has.
    pub(crate) fn server_features(&self) -> ServerFeatures {
        self.0.server_features.get().copied().unwrap_or_default()
    }

    /// Queries one member's version, until it is known.
    pub(in crate::transport) async fn check_server_version(self, timeout: Duration) {
        self.wait_for_first_answers(Deadline::NEVER).await;
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        while self.0.server_features.get().is_none() {
            backoff.pause().await;
            self.query_server_version(Deadline::after(timeout)).await;
        }
    }

    /// Queries one member's version, once. Sends nothing if the check of a connection has shown it.
    pub(in crate::transport) async fn query_server_version(&self, deadline: Deadline) {
        let call = Call { op: "client.version", key: &[], deadline, kind: CallKind::Read, sent: None };
        let version = match self.0.router.shared.server_version.get() {
            Some(version) => Ok(version.clone()),
            None => self.call(call, &StatusRequest {}).await.map(|status| status.version),
        };
        let features = match version {
            Ok(version) => {
                if let Some(problem) = known_server_problem(&version) {
                    tracing::warn!(version, "this etcd {problem}; please update it");
                }
                Version::parse(&version).map_or(ServerFeatures::UNKNOWN, Version::features)
            }
            Err(error) if error.kind() == ErrorKind::PermissionDenied => ServerFeatures::VERSION_DENIED,
            Err(error) => {
                tracing::debug!(%error, "etcd has not named its version");
                if error.is_retryable() || error.kind() == ErrorKind::Unauthenticated {
                    return;
                }
                ServerFeatures::UNKNOWN
            }
        };
        self.0.server_features.get_or_init(|| features);
    }
}

/// Returns what is known to be wrong with this version of etcd, such as `3.5.5`: data loss, locks that can break, or
/// stale responses. None if nothing is known, and for a string that is not a version.
///
/// The result continues a sentence that begins with "this etcd". A client logs the same as a warning when it connects.
pub fn known_server_problem(version: &str) -> Option<&'static str> {
    Version::parse(version).and_then(Version::problem)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Version(u32, u32, u32);

impl Version {
    /// Parses `3.5.1` and `3.6.0-rc.2`; a suffix after the third number is ignored.
    fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split('.').map(|part| {
            let digits = part.find(|c: char| !c.is_ascii_digit()).unwrap_or(part.len());
            part.get(..digits)?.parse().ok()
        });
        Some(Self(numbers.next()??, numbers.next()??, numbers.next()??))
    }

    fn features(self) -> ServerFeatures {
        let is_at_least =
            |in_3_4, in_3_5| self >= Self(3, 5, in_3_5) || (Self(3, 4, in_3_4)..Self(3, 5, 0)).contains(&self);
        ServerFeatures {
            // etcd #15695 orders the answer. Until #17566 and #17612 it can stay out, and a compaction can lose events.
            has_reliable_progress: is_at_least(31, 13),
            // etcd #19249.
            keeps_compacted_delete: is_at_least(36, 18),
            // etcd #14178 corrects 3.5.5, except for a transaction that is slow enough to be logged (#14899).
            survives_cancelled_read_txn: !matches!(self, Self(3, 5, ..=6)),
            // CVE-2026-33343.
            checks_nested_permissions: is_at_least(42, 28) && !matches!(self, Self(3, 6, ..=8)),
        }
    }

    fn problem(self) -> Option<&'static str> {
        match self {
            Self(3, 5, 0..=2) => Some("can corrupt its data (fixed in 3.5.3)"),
            Self(3, 4, 21) | Self(3, 5, 5) => Some("can lose data consistency (3.4.21 and 3.5.5 were withdrawn)"),
            Self(..=2, _, _) | Self(3, ..=3, _) => Some("is older than 3.4 and not supported"),
            Self(3, 4, ..=37) | Self(3, 5, ..=22) | Self(3, 6, ..=4) => {
                Some("lacks fixes of its leases, without which locks can break (3.4.38, 3.5.23, 3.6.5 have them)")
            }
            Self(3, 4, ..=41) | Self(3, 5, ..=27) | Self(3, 6, ..=8) => {
                Some("can answer with stale data after a change of leader (fixed in 3.4.42, 3.5.28, 3.6.9)")
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests;
