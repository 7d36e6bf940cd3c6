//! The descriptor of a service instance, and the entries that are stored in etcd.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::base::keyspace::{self, Keyspace};

mod address;
mod json;

/// The maximum size of a stored value in bytes. etcd refuses requests above 1.5 MiB by default.
const MAX_VALUE: usize = 1024 * 1024;

/// One instance of a service. With serde it has the fields below, of which `metadata` may be left out.
///
/// # Examples
/// ```
/// use gocore_etcd_core::Descriptor;
///
/// let instance = Descriptor::new("billing", "billing-1", "10.0.0.5:8080").with_metadata("version", "1.4.2");
/// assert_eq!(instance.metadata["version"], "1.4.2");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Descriptor {
    /// The name of the service. It may contain slashes, as in `shop/cart`.
    pub name: String,
    /// Identifies the instance within the service. Must not contain `/`.
    pub id: String,
    /// Where the instance can be reached, usually `host:port`. It must not have leading or trailing whitespace. If it
    /// has no host, or `0.0.0.0` or `[::]`, which only servers listen on, a warning is logged.
    pub address: String,
    /// Further information for clients of the instance, such as a version or a region.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
}

impl Descriptor {
    /// An instance without metadata.
    pub fn new(name: impl Into<String>, id: impl Into<String>, address: impl Into<String>) -> Self {
        Self { name: name.into(), id: id.into(), address: address.into(), metadata: BTreeMap::new() }
    }

    /// Adds an entry to the metadata.
    pub fn with_metadata(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.metadata.insert(key.into(), value.into());
        self
    }

    /// Checks that the instance can be registered.
    ///
    /// # Errors
    /// InvalidArgument, which names the field.
    pub fn validate(&self) -> Result<()> {
        self.clone().check("descriptor.validate").map(drop)
    }

    /// Checks the instance and trims slashes around its name. Fails with InvalidArgument, which names the field.
    pub(crate) fn check(mut self, op: &'static str) -> Result<Self> {
        self.name = keyspace::check_name(op, "name", &self.name)?.to_owned();
        if self.id.contains('/') {
            return Err(Error::invalid(op, "id", "must not contain '/'"));
        }
        keyspace::check_name(op, "id", &self.id)?;
        if self.address.trim().is_empty() {
            return Err(Error::invalid(op, "address", "must not be empty or blank"));
        }
        if self.address.trim() != self.address {
            return Err(Error::invalid(op, "address", "must not begin or end with whitespace"));
        }
        if self.address.contains('\0') {
            return Err(Error::invalid(op, "address", "must not contain NUL"));
        }
        let len = self.to_value().len();
        if len > MAX_VALUE {
            let argument = if self.address.len() > MAX_VALUE / 2 { "address" } else { "metadata" };
            let why = format!("makes the stored instance {len} bytes long, at most {MAX_VALUE} are allowed");
            return Err(Error::invalid(op, argument, why));
        }
        Ok(self)
    }

    /// Logs a warning if the address cannot be the right one for a program on another machine.
    pub(crate) fn warn_if_unreachable(&self) {
        if let Some(why) = address::why_unreachable(&self.address) {
            let Self { name, id, address, .. } = self;
            tracing::warn!(name, id, address, "other machines cannot reach this instance: its address {why}");
        }
    }

    /// The value that is stored in etcd, byte for byte as the Go package go-core/etcd writes it.
    pub(crate) fn to_value(&self) -> Vec<u8> {
        json::encode(self).into_bytes()
    }

    /// Reads a stored value. An error says what is wrong with it.
    pub(crate) fn from_value(value: &[u8]) -> Result<Self, String> {
        json::decode(value)
    }
}

/// An entry below `{prefix}/services/`: the service it belongs to, and the instance.
///
/// The key alone does not determine the service, because names may contain slashes, and so may ids that Go programs
/// have written. The name in the value is used if name and id result in exactly this key. Otherwise the last segment of
/// the key is taken as the id.
#[derive(Debug)]
pub(crate) struct ServiceEntry {
    /// The service's name, without surrounding slashes. Empty when the key is too short to contain one.
    pub(crate) service: String,
    /// The instance, or why it cannot be read: Malformed, with the key.
    pub(crate) instance: Result<Descriptor>,
}

impl ServiceEntry {
    pub(crate) fn read(op: &'static str, keyspace: &Keyspace, key: &[u8], value: &[u8]) -> Self {
        let why = match Descriptor::from_value(value) {
            Ok(found) if keyspace.service_key(&found.name, &found.id).as_bytes() == key => {
                let service = found.name.trim_matches('/').to_owned();
                match (service.is_empty() || found.id.trim_matches('/').is_empty(), found.address.trim().is_empty()) {
                    (false, false) => return Self { service, instance: Ok(found) },
                    (true, _) => "its name or id is empty".to_owned(),
                    (false, true) => "it has no address".to_owned(),
                }
            }
            Ok(_) => "its name and id belong to another key".to_owned(),
            Err(why) => why,
        };
        let root = keyspace.service_key("", "");
        let below = String::from_utf8_lossy(key.strip_prefix(root.as_bytes()).unwrap_or_default());
        let service = below.rsplit_once('/').map_or("", |(service, _)| service).trim_matches('/').to_owned();
        let error =
            Error::new(ErrorKind::Malformed, op).with_key(key).with_detail(format!("not a service instance: {why}"));
        Self { service, instance: Err(error) }
    }
}

#[cfg(test)]
mod tests;
