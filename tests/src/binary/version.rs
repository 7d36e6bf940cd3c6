//! Versions of etcd, and which of them have the lease fixes: etcd's fixes for bugs in the expiry of leases, without
//! which any lock can fail.

use std::fmt;
use std::path::Path;
use std::process::Command;
use std::str::FromStr;

/// A version of etcd. A pre-release counts as its release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    /// 3 in all known servers.
    pub major: u32,
    /// The release line. Each has its own patches.
    pub minor: u32,
    /// The patch within the release line.
    pub patch: u32,
}

impl Version {
    /// Runs the binary with `--version`.
    pub(super) fn of(binary: &Path) -> Result<Version, String> {
        let output = Command::new(binary).arg("--version").output().map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&output.stdout);
        let named = text.lines().find_map(|line| line.strip_prefix("etcd Version:"));
        named.and_then(|version| version.parse().ok()).ok_or_else(|| "`--version` names no etcd version".to_owned())
    }

    /// Whether a lease can be renewed without a token although etcd has users: before 3.4.42, 3.5.28 and 3.6.9.
    pub fn renews_without_token(self) -> bool {
        match (self.major, self.minor) {
            (3, 4) => self.patch < 42,
            (3, 5) => self.patch < 28,
            (3, 6) => self.patch < 9,
            _ => false,
        }
    }

    /// Whether its progress answers are reliable, and it keeps a delete at the compacted revision: since 3.4.36 and
    /// 3.5.18.
    pub fn has_watch_fixes(self) -> bool {
        match (self.major, self.minor) {
            (3, 4) => self.patch >= 36,
            line => line > (3, 5) || self.patch >= 18,
        }
    }

    /// Whether it can panic when a read-only transaction is cancelled, so that the library combines no gets.
    pub fn panics_at_cancelled_read_txn(self) -> bool {
        (self.major, self.minor) == (3, 5) && self.patch < 7
    }

    /// Whether the version has the lease fixes: 3.4.38, 3.5.23, 3.6.5 and all newer lines.
    pub(super) fn has_lease_fixes(self) -> bool {
        match (self.major, self.minor) {
            (3, 4) => self.patch >= 38,
            (3, 5) => self.patch >= 23,
            (3, 6) => self.patch >= 5,
            line => line >= (3, 7),
        }
    }
}

impl FromStr for Version {
    type Err = ();

    fn from_str(text: &str) -> Result<Version, ()> {
        let numbers = text.trim().trim_start_matches('v').split(['-', '+']).next().unwrap_or_default();
        let mut parts = numbers.split('.').map(|part| part.parse().map_err(|_| ()));
        let mut next = || parts.next().unwrap_or(Err(()));
        Ok(Version { major: next()?, minor: next()?, patch: next()? })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

#[cfg(test)]
mod tests;
