//! The layout of keys in etcd: the prefix and the parts of a key, the rules for names, and the ends of ranges.
//!
//! The layout is shared with the Go package go-core/etcd byte for byte. Keys are built here and nowhere else.

mod lock_keys;

use std::sync::Arc;

pub(crate) use self::lock_keys::{SHARED_LOCK_MARKER, fence_key};
use crate::base::error::{Error, ErrorExt, Result};

/// The default prefix of a client.
pub(crate) const DEFAULT_PREFIX: &str = "/go-core";

/// The maximum length of a name (of a lock, an election, a service) in bytes.
pub(crate) const MAX_NAME: usize = 1024;

/// The prefix of the keys that a client builds. Clones share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Keyspace {
    prefix: Arc<str>,
}

impl Keyspace {
    /// Trims trailing slashes. If the result is empty, the prefix is `/go-core`, as in Go.
    pub(crate) fn new(prefix: &str) -> Self {
        let trimmed = prefix.trim_end_matches('/');
        Self { prefix: if trimmed.is_empty() { DEFAULT_PREFIX } else { trimmed }.into() }
    }

    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// The prefix followed by the parts, separated by slashes. Slashes around a part are trimmed, and empty parts are
    /// omitted.
    pub(crate) fn key<'a>(&self, parts: impl IntoIterator<Item = &'a str>) -> String {
        let mut key = self.prefix.to_string();
        for part in parts {
            let part = part.trim_matches('/');
            if !part.is_empty() {
                key.push('/');
                key.push_str(part);
            }
        }
        key
    }

    /// `{prefix}/services/{name}/{id}`, the key of an instance. With an empty `id`, the key below which all instances
    /// of the service are stored. With an empty `name` too, the one below which all services are stored. Neither has a
    /// trailing slash.
    pub(crate) fn service_key(&self, name: &str, id: &str) -> String {
        self.key(["services", name, id])
    }

    /// The prefix of the keys of a configuration's values.
    pub(crate) fn config_prefix(&self, name: &str) -> String {
        self.key(["config", name]) + "/"
    }

    /// The prefix of the reports about a configuration. It is not below `.gocore/`, which every user of locks may read.
    /// A `/` in the name is escaped, so that a permission for one configuration includes no other.
    pub(crate) fn reports_prefix(&self, name: &str) -> String {
        self.key([".gocore-status", &escaped(name)]) + "/"
    }

    /// A key that is never written. It is below the client's prefix, so that the user may read it. Reading it tests the
    /// connection.
    pub(crate) fn probe_key(&self) -> String {
        self.key([".gocore", "probe"])
    }
}

/// A name as one part of a key.
pub(crate) fn escaped(name: &str) -> String {
    name.replace('%', "%25").replace('/', "%2F")
}

/// Checks a name that the user gave. Surrounding slashes are trimmed, inner ones are kept.
pub(crate) fn check_name<'a>(op: &'static str, argument: &str, name: &'a str) -> Result<&'a str> {
    let trimmed = name.trim_matches('/');
    if trimmed.chars().all(|c| c == '/' || c.is_whitespace()) {
        return Err(Error::invalid(op, argument, "must not be empty or blank"));
    }
    if trimmed.contains('\0') {
        return Err(Error::invalid(op, argument, "must not contain NUL"));
    }
    if trimmed.len() > MAX_NAME {
        let why = format!("is {} bytes long, at most {MAX_NAME} are allowed", trimmed.len());
        return Err(Error::invalid(op, argument, why));
    }
    Ok(trimmed)
}

/// The end of the range of all keys that begin with `prefix`: the first key after them.
pub(crate) fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < 0xff {
            end.push(last + 1);
            return end;
        }
    }
    // No key comes after a prefix that consists only of 0xff, so the range goes to the end of all keys.
    vec![0]
}

/// The only segment of `key` after `prefix`. None if there is no segment or more than one.
pub(crate) fn direct_child_name<'a>(prefix: &[u8], key: &'a [u8]) -> Option<&'a [u8]> {
    let rest = key.strip_prefix(prefix)?;
    (!rest.is_empty() && !rest.contains(&b'/')).then_some(rest)
}

#[cfg(test)]
mod tests;
