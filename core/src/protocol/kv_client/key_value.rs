//! The values that are read from etcd, and the options of a put.

use std::time::Duration;

use etcd_client::proto::PbKeyValue;

use crate::transport::wire::EventKv;

/// A key with its value, revisions and lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyValue {
    /// The key.
    pub key: Vec<u8>,
    /// The value. Empty if only keys were requested.
    pub value: Vec<u8>,
    /// The revision at which the key was last created.
    pub create_revision: i64,
    /// The revision of the last change of the key.
    pub mod_revision: i64,
    /// How often the key was put since its creation, including the creation.
    pub version: i64,
    /// The id of the key's lease. 0 if it has none. etcd 3.7 also returns 0 if the key was read with `keys_only`.
    pub lease: i64,
}

/// The result of reading a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// The requested keys.
    pub kvs: Vec<KeyValue>,
    /// The number of keys in the range, regardless of the limit and of bounds such as [`created_since`]. A
    /// later page counts only the keys from that page on.
    ///
    /// [`created_since`]: crate::Range::created_since
    pub count: u64,
    /// Whether there are more keys than the limit allowed.
    pub more: bool,
    /// The revision at which the keys were read: the one that the range names, or else the store's current one. All
    /// [pages](crate::Range::next_page) have that of the first. A watch that starts after it misses no change.
    pub revision: i64,
}

/// The result of [`Kv::put_with_prev`](crate::Kv::put_with_prev).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PutResult {
    /// The revision of the write.
    pub revision: i64,
    /// The key as it was before. None if it did not exist.
    pub prev_kv: Option<KeyValue>,
}

/// All keys of a range at one revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Snapshot {
    pub(crate) revision: i64,
    pub(crate) kvs: Vec<KeyValue>,
}

/// Options for a put that is guarded by a lock or leadership. The default is what [`Lock::put`](crate::Lock::put) does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PutOptions {
    /// The id of the key's lease: when the lease ends, the key is deleted. 0 for none.
    pub lease: i64,
    /// How long the request may take. None selects the client's request timeout.
    pub timeout: Option<Duration>,
}

impl From<PbKeyValue> for KeyValue {
    fn from(kv: PbKeyValue) -> Self {
        Self {
            key: kv.key,
            value: kv.value,
            create_revision: kv.create_revision,
            mod_revision: kv.mod_revision,
            version: kv.version,
            lease: kv.lease,
        }
    }
}

impl From<EventKv> for KeyValue {
    fn from(kv: EventKv) -> Self {
        Self {
            key: kv.key.to_vec(),
            value: kv.value.to_vec(),
            create_revision: kv.create_revision,
            mod_revision: kv.mod_revision,
            version: kv.version,
            lease: kv.lease,
        }
    }
}
