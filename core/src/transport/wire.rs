//! The messages that are sent to etcd, and the method of each.
//!
//! Requests and responses are etcd-client's types, except for the login, whose `Debug` would show the password, and the
//! messages of streams, which arrive in large numbers.

use etcd_client::proto::{
    PbAuthenticateResponse, PbCompactionResponse, PbDeleteResponse, PbLeaseGrantResponse, PbLeaseLeasesResponse,
    PbLeaseRevokeResponse, PbLeaseTimeToLiveResponse, PbMemberListResponse, PbPutResponse, PbRangeResponse,
    PbStatusResponse, PbTxnResponse,
};
use prost::Message;

mod raw_message;
mod streams;

pub(crate) use etcd_client::proto::{
    PbCompactionRequest as CompactionRequest, PbCompare as Compare, PbCompareTarget as CompareTarget,
    PbDeleteRequest as DeleteRangeRequest, PbLeaseGrantRequest as LeaseGrantRequest,
    PbLeaseLeasesRequest as LeaseLeasesRequest, PbLeaseRevokeRequest as LeaseRevokeRequest,
    PbLeaseTimeToLiveRequest as LeaseTimeToLiveRequest, PbMemberListRequest as MemberListRequest,
    PbPutRequest as PutRequest, PbRangeRequest as RangeRequest, PbStatusRequest as StatusRequest,
    PbTargetUnion as CompareValue, PbTxnOpRequest as Operation, PbTxnRequest as TxnRequest,
    PbTxnRequestOp as RequestOp,
};
pub(crate) use etcd_client::{CompareOp as CompareResult, SortOrder, SortTarget};

pub(crate) use self::raw_message::RawMessage;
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

impl Request for RangeRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Range");
    type Response = PbRangeResponse;
}

impl Request for PutRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Put");
    type Response = PbPutResponse;
}

impl Request for DeleteRangeRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/DeleteRange");
    type Response = PbDeleteResponse;
}

impl Request for TxnRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.KV/Txn");
    type Response = PbTxnResponse;
}

impl Request for CompactionRequest {
    const METHOD: Method = Method::new("/etcdserverpb.KV/Compact");
    type Response = PbCompactionResponse;
}

impl Request for LeaseGrantRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Lease/LeaseGrant");
    type Response = PbLeaseGrantResponse;
}

impl Request for LeaseRevokeRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Lease/LeaseRevoke");
    type Response = PbLeaseRevokeResponse;
}

impl Request for LeaseTimeToLiveRequest {
    const METHOD: Method =
        Method { is_read_at_leader: true, ..Method::with_large_response("/etcdserverpb.Lease/LeaseTimeToLive") };
    type Response = PbLeaseTimeToLiveResponse;
}

impl Request for LeaseLeasesRequest {
    const METHOD: Method = Method::with_large_response("/etcdserverpb.Lease/LeaseLeases");
    type Response = PbLeaseLeasesResponse;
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

impl Request for MemberListRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Cluster/MemberList");
    type Response = PbMemberListResponse;
}

impl Request for StatusRequest {
    const METHOD: Method = Method::new("/etcdserverpb.Maintenance/Status");
    type Response = PbStatusResponse;
}
