//! What the user may do below the prefix.
//!
//! Requests show what etcd refuses, but each tries only one key. The user's roles show what is allowed besides, such as
//! the keys of one service.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use gocore_etcd_core::etcd_client::{Permission, PermissionType};
use gocore_etcd_core::{Client, Cmp, Compare, Error, ErrorKind, Op, Txn};
use serde::Serialize;

use crate::failure::CliResult;

/// The directories below the client's prefix that programs write to. Those with a dot have the library's own keys.
const WRITTEN_DIRECTORIES: [&str; 7] =
    ["config", "elections", "locks", "services", ".gocore", ".gocore-history", ".gocore-status"];
/// How long reading the user's roles may take.
const ROLES_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default, Serialize)]
pub(super) struct Permissions {
    /// A message for each permission that the user lacks. That is no problem: a role has only what its program needs.
    pub(super) denied: Vec<String>,
    /// If something is denied: what the user's roles grant below the prefix.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) granted: BTreeSet<String>,
}

impl Permissions {
    /// Writes nothing. `user` is the name by which etcd knows the client.
    pub(super) async fn of(client: &Client, user: Option<&str>) -> CliResult<Self> {
        let is_read_denied = is_denied(client.kv().list(client.below([]).limit(1).keys_only()).await)?;
        let mut refused = Vec::new();
        for directory in WRITTEN_DIRECTORIES {
            let key = client.key([directory, ".gocore-probe"]);
            // etcd checks the permissions for a transaction also if its condition does not hold.
            let never = Compare::version(key.as_str(), Cmp::Less, 0);
            if is_denied(client.kv().commit(Txn::new().when(never).then(Op::put(key.as_str(), ""))).await)? {
                refused.push(client.key([directory]));
            }
        }
        let grants = match user {
            Some(user) if is_read_denied || !refused.is_empty() => read_grants(client, user).await,
            _ => None,
        };
        let mut denied = Vec::from_iter(is_read_denied.then(|| "may not read everything".to_owned()));
        denied.extend(refused.iter().map(|directory| describe_refusal(directory, grants.as_deref())));
        let prefix = client.key([]);
        let granted = grants.iter().flatten().filter(|grant| grant.overlaps(&prefix)).map(Grant::to_string).collect();
        Ok(Self { denied, granted })
    }
}

fn is_denied<T>(result: Result<T, Error>) -> CliResult<bool> {
    match result {
        Ok(_) => Ok(false),
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(true),
        Err(error) => Err(error.into()),
    }
}

/// What is known about a directory in which etcd has refused to compare and write one key.
fn describe_refusal(directory: &str, grants: Option<&[Grant]>) -> String {
    let writes_there = |grant: &Grant| grant.0.get_type() != PermissionType::Read as i32 && grant.overlaps(directory);
    match grants {
        Some(grants) if !grants.iter().any(writes_there) => format!("may not write {directory}"),
        _ => format!("does not have readwrite on all of {directory}"),
    }
}

/// The permissions of all roles of the user, who may read its own. None if etcd does not tell them, as behind its gRPC
/// proxy: they only add detail, so the report then says less.
async fn read_grants(client: &Client, user: &str) -> Option<Vec<Grant>> {
    let mut auth = client.raw().auth_client();
    let reading = async {
        let mut grants = Vec::new();
        for role in auth.user_get(user).await.ok()?.roles() {
            grants.extend(auth.role_get(role.as_str()).await.ok()?.permissions().into_iter().map(Grant));
        }
        Some(grants)
    };
    tokio::time::timeout(ROLES_TIMEOUT, reading).await.ok()?
}

/// One permission of a role.
struct Grant(Permission);

impl Grant {
    /// Whether it includes a key below `directory`.
    fn overlaps(&self, directory: &str) -> bool {
        let start = format!("{}/", directory.trim_end_matches('/')).into_bytes();
        let key = self.0.key();
        let ends_after_start = self.0.is_from_key() || self.0.range_end() > &start[..];
        key.starts_with(&start) || (key < &start[..] && ends_after_start)
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let access = match self.0.get_type() {
            kind if kind == PermissionType::Read as i32 => "read",
            kind if kind == PermissionType::Write as i32 => "write",
            _ => "readwrite",
        };
        let [key, end] = [self.0.key(), self.0.range_end()].map(String::from_utf8_lossy);
        match () {
            () if self.0.is_prefix() => write!(f, "{access} on the prefix {key}"),
            () if self.0.is_from_key() && key.trim_matches('\0').is_empty() => write!(f, "{access} on all keys"),
            () if self.0.is_from_key() => write!(f, "{access} on the keys from {key}"),
            () if end.is_empty() => write!(f, "{access} on the key {key}"),
            () => write!(f, "{access} on the keys from {key} to before {end}"),
        }
    }
}
