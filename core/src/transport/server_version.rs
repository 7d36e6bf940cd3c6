//! Logs one warning, in the background, if etcd has a version with known data loss or lock problems. Never causes an
//! error.

use super::handle::Transport;
use super::retry::Call;
use super::retry_policy::CallKind;
use crate::time::Deadline;
use crate::wire::StatusRequest;

impl Transport {
    /// Queries one member's version. A user without the permission to read it gets no warning.
    pub(super) async fn warn_of_server_version(self, deadline: Deadline) {
        let call = Call { op: "client.version", key: &[], deadline, kind: CallKind::Read, sent: None };
        if let Ok(status) = self.call(call, &StatusRequest {}).await
            && let Some(problem) = known_server_problem(&status.version)
        {
            tracing::warn!(version = status.version, "this etcd {problem}; please update it");
        }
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
