//! The messages that are sent to etcd (the part of its rpc.proto that this crate uses) and the method of each.
//!
//! They are defined here because most request types of etcd-client are private. The responses are etcd-client's types,
//! except for those that arrive in large numbers.

use etcd_client::proto::{
    PbAuthenticateResponse, PbDeleteResponse, PbLeaseGrantResponse, PbLeaseRevokeResponse, PbLeaseTimeToLiveResponse,
    PbMemberListResponse, PbPutResponse, PbRangeResponse, PbStatusResponse, PbTxnResponse,
};
use prost::{Message, Oneof};

mod cluster;
mod streams;

pub(crate) use self::cluster::{CompactionRequest, LeaseLeasesRequest, RawMessage};
pub(crate) use self::streams::{
    Event, EventKv, LeaseKeepAliveRequest, LeaseKeepAliveResponse, WatchRequest, WatchResponse,
};

/// The request message of a unary gRPC method.
pub(crate) trait Request: Message {
    const METHOD: Method;
    type Response: Message + Default;

    /// Differs from `METHOD` only for a [`RawMessage`], which the user has encoded.
    fn method(&self) -> Method {
        Self::METHOD
    }
}

/// A gRPC method.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Method {
    pub(crate) path: &'static str,
    /// The maximum size of a response in bytes.
    pub(crate) max_response: usize,
    /// Whether the user has encoded the request, so that it is unknown what it does.
    pub(crate) is_raw: bool,
    /// Whether it is a read that a follower passes to the leader, without noticing if another is elected meanwhile.
    pub(crate) is_read_at_leader: bool,
}

impl Method {
    /// A method with short responses.
    const fn new(path: &'static str) -> Self {
        Self { path, max_response: 4 << 20, is_raw: false, is_read_at_leader: false }
    }

    /// A method whose responses contain keys and values.
    const fn with_large_response(path: &'static str) -> Self {
        Self { max_response: MAX_RESPONSE_BYTES, ..Self::new(path) }
    }
}

/// The limit for responses that contain keys and values. It is more than a large prefix or a watch that catches up
/// needs. Without a limit, a faulty server could make this process allocate memory without bound.
pub(crate) const MAX_RESPONSE_BYTES: usize = 1 << 30;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct RangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) range_end: Vec<u8>,
    #[prost(int64, tag = "3")]
    pub(crate) limit: i64,
    #[prost(int64, tag = "4")]
    pub(crate) revision: i64,
    #[prost(enumeration = "SortOrder", tag = "5")]
    pub(crate) sort_order: i32,
    #[prost(enumeration = "SortTarget", tag = "6")]
    pub(crate) sort_target: i32,
    #[prost(bool, tag = "7")]
    pub(crate) serializable: bool,
    #[prost(bool, tag = "8")]
    pub(crate) keys_only: bool,
    #[prost(bool, tag = "9")]
    pub(crate) count_only: bool,
    #[prost(int64, tag = "10")]
    pub(crate) min_mod_revision: i64,
    #[prost(int64, tag = "11")]
    pub(crate) max_mod_revision: i64,
    #[prost(int64, tag = "12")]
    pub(crate) min_create_revision: i64,
    #[prost(int64, tag = "13")]
    pub(crate) max_create_revision: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum SortOrder {
    None = 0,
    Ascend = 1,
    Descend = 2,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum SortTarget {
    Key = 0,
    Version = 1,
    Create = 2,
    Mod = 3,
    Value = 4,
}

impl Request for RangeRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Range");
    type Response = PbRangeResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) value: Vec<u8>,
    #[prost(int64, tag = "3")]
    pub(crate) lease: i64,
    /// Whether to return the previous key-value pair.
    #[prost(bool, tag = "4")]
    pub(crate) prev_kv: bool,
}

impl Request for PutRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Put");
    type Response = PbPutResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct DeleteRangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) range_end: Vec<u8>,
    /// Whether to return the deleted keys with their values.
    #[prost(bool, tag = "3")]
    pub(crate) prev_kv: bool,
}

impl Request for DeleteRangeRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/DeleteRange");
    type Response = PbDeleteResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct TxnRequest {
    #[prost(message, repeated, tag = "1")]
    pub(crate) compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    pub(crate) success: Vec<RequestOp>,
    #[prost(message, repeated, tag = "3")]
    pub(crate) failure: Vec<RequestOp>,
}

impl Request for TxnRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Txn");
    type Response = PbTxnResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct RequestOp {
    #[prost(oneof = "Operation", tags = "1, 2, 3, 4")]
    pub(crate) request: Option<Operation>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(crate) enum Operation {
    #[prost(message, tag = "1")]
    Range(RangeRequest),
    #[prost(message, tag = "2")]
    Put(PutRequest),
    #[prost(message, tag = "3")]
    DeleteRange(DeleteRangeRequest),
    #[prost(message, tag = "4")]
    Txn(TxnRequest),
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Compare {
    #[prost(enumeration = "CompareResult", tag = "1")]
    pub(crate) result: i32,
    #[prost(enumeration = "CompareTarget", tag = "2")]
    pub(crate) target: i32,
    #[prost(bytes = "vec", tag = "3")]
    pub(crate) key: Vec<u8>,
    #[prost(oneof = "CompareValue", tags = "4, 5, 6, 7, 8")]
    pub(crate) with: Option<CompareValue>,
    #[prost(bytes = "vec", tag = "64")]
    pub(crate) range_end: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum CompareResult {
    Equal = 0,
    Greater = 1,
    Less = 2,
    NotEqual = 3,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum CompareTarget {
    Version = 0,
    Create = 1,
    Mod = 2,
    Value = 3,
    Lease = 4,
}

/// The property of a key that is compared, and the value to compare it with.
#[derive(Clone, PartialEq, Oneof)]
pub(crate) enum CompareValue {
    #[prost(int64, tag = "4")]
    Version(i64),
    #[prost(int64, tag = "5")]
    CreateRevision(i64),
    #[prost(int64, tag = "6")]
    ModRevision(i64),
    #[prost(bytes = "vec", tag = "7")]
    Value(Vec<u8>),
    #[prost(int64, tag = "8")]
    Lease(i64),
}

impl CompareValue {
    /// The property of the key.
    pub(crate) fn target(&self) -> CompareTarget {
        match self {
            Self::Version(_) => CompareTarget::Version,
            Self::CreateRevision(_) => CompareTarget::Create,
            Self::ModRevision(_) => CompareTarget::Mod,
            Self::Value(_) => CompareTarget::Value,
            Self::Lease(_) => CompareTarget::Lease,
        }
    }
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseGrantRequest {
    /// In seconds.
    #[prost(int64, tag = "1")]
    pub(crate) ttl: i64,
    #[prost(int64, tag = "2")]
    pub(crate) id: i64,
}

impl Request for LeaseGrantRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Lease/LeaseGrant");
    type Response = PbLeaseGrantResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseRevokeRequest {
    #[prost(int64, tag = "1")]
    pub(crate) id: i64,
}

impl Request for LeaseRevokeRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Lease/LeaseRevoke");
    type Response = PbLeaseRevokeResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseTimeToLiveRequest {
    #[prost(int64, tag = "1")]
    pub(crate) id: i64,
    /// Whether to return the keys of the lease.
    #[prost(bool, tag = "2")]
    pub(crate) keys: bool,
}

impl Request for LeaseTimeToLiveRequest {
    const METHOD: Method =
        Method { is_read_at_leader: true, ..Method::with_large_response("/etcdserverpb.Lease/LeaseTimeToLive") };
    type Response = PbLeaseTimeToLiveResponse;
}

/// `Debug` omits the password, so that it cannot appear in a log.
#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub(crate) struct AuthenticateRequest {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    #[prost(string, tag = "2")]
    pub(crate) password: String,
}

impl std::fmt::Debug for AuthenticateRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AuthenticateRequest").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Request for AuthenticateRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Auth/Authenticate");
    type Response = PbAuthenticateResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct MemberListRequest {
    /// Whether the response must be up to date. If false, a member answers from its own state, which may be old. Before
    /// etcd 3.5, members always do that.
    #[prost(bool, tag = "1")]
    pub(crate) linearizable: bool,
}

impl Request for MemberListRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Cluster/MemberList");
    type Response = PbMemberListResponse;
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct StatusRequest {}

impl Request for StatusRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Maintenance/Status");
    type Response = PbStatusResponse;
}
