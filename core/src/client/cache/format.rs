//! The content of a cache file: a line with the version, a checksum, a header, and the keys with their values.

use prost::Message;

use crate::protocol::kv_client::{KeyValue, Snapshot};

/// The first bytes of the file in every version of the format.
const MAGIC: &[u8] = b"gocore_etcd cache ";
/// The first line of the file in this version of the format.
const VERSION: &[u8] = b"gocore_etcd cache 1\n";

/// The maximum size of a file. A larger snapshot is not cached.
pub(super) const MAX_BYTES: usize = 32 << 20;

/// What a file belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CacheIdentity {
    /// The endpoints and the user. etcd's own id of a cluster is only known once it answers.
    pub(super) cluster: String,
    /// The prefix of all keys.
    pub(super) prefix: String,
    /// The name of the configuration manager that decides what is cached. A configuration source without a manager also
    /// caches configurations that a manager has refused. Empty in the file that all managers shared up to 0.15.0.
    pub(super) manager: Option<String>,
}

#[derive(Clone, PartialEq, Message)]
struct Header {
    #[prost(string, tag = "1")]
    cluster: String,
    #[prost(string, tag = "2")]
    prefix: String,
    #[prost(int64, tag = "3")]
    revision: i64,
    #[prost(bool, tag = "4")]
    is_for_config_manager: bool,
    #[prost(string, tag = "5")]
    manager: String,
}

#[derive(Clone, PartialEq, Message)]
struct Entry {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
    #[prost(int64, tag = "3")]
    mod_revision: i64,
}

pub(super) fn encode(identity: &CacheIdentity, snapshot: Snapshot) -> Vec<u8> {
    let CacheIdentity { cluster, prefix, manager } = identity.clone();
    let is_for_config_manager = manager.is_some();
    let manager = manager.unwrap_or_default();
    let header = Header { cluster, prefix, revision: snapshot.revision, is_for_config_manager, manager };
    let mut content = header.encode_length_delimited_to_vec();
    for KeyValue { key, value, mod_revision, .. } in snapshot.kvs {
        content.extend(Entry { key, value, mod_revision }.encode_length_delimited_to_vec());
    }
    [VERSION, &checksum(&content).to_le_bytes(), &content].concat()
}

/// # Errors
/// Why the content cannot be used.
pub(super) fn decode(identity: &CacheIdentity, file: &[u8]) -> Result<Snapshot, &'static str> {
    const DAMAGED: &str = "it is damaged or incomplete";
    let Some(rest) = file.strip_prefix(VERSION) else {
        return Err(if file.starts_with(MAGIC) { "another version of this library has written it" } else { DAMAGED });
    };
    let (sum, mut content) = rest.split_first_chunk().ok_or(DAMAGED)?;
    if u64::from_le_bytes(*sum) != checksum(content) {
        return Err(DAMAGED);
    }
    let header = Header::decode_length_delimited(&mut content).map_err(|_| DAMAGED)?;
    let Header { cluster, prefix, revision, is_for_config_manager, manager } = header;
    if (CacheIdentity { cluster, prefix, manager: is_for_config_manager.then_some(manager) }) != *identity {
        return Err("it belongs to other endpoints, another user or other keys");
    }
    let mut kvs = Vec::new();
    while !content.is_empty() {
        let Entry { key, value, mod_revision } = Entry::decode_length_delimited(&mut content).map_err(|_| DAMAGED)?;
        // This also limits how many entries a small file can have.
        if !key.starts_with(identity.prefix.as_bytes()) {
            return Err("it contains other keys");
        }
        kvs.push(KeyValue { key, value, create_revision: mod_revision, mod_revision, version: 1, lease: 0 });
    }
    Ok(Snapshot { revision, kvs })
}

/// FNV-1a. It detects damage, not forgery: whoever can write the file can also write a valid one.
pub(super) fn checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |sum, byte| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// The fuzz target: a snapshot that was read is the same after it was written again. It adds the checksum.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz(content: &[u8]) {
    let identity = CacheIdentity { cluster: "/".into(), prefix: String::new(), manager: None };
    drop(decode(&identity, content));
    let Ok(read) = decode(&identity, &[VERSION, &checksum(content).to_le_bytes(), content].concat()) else { return };
    assert_eq!(decode(&identity, &encode(&identity, read.clone())), Ok(read));
}

#[cfg(test)]
mod tests;
