//! The already encoded messages of raw calls.

use std::fmt;

use bytes::{Buf, BufMut};
use prost::encoding::{DecodeContext, WireType, skip_field};
use prost::{DecodeError, Message};

use super::{Method, Request};

macro_rules! paths {
    ($($service:literal: $($method:ident)*;)*) => { &[$($(concat!("/", $service, "/", stringify!($method))),*),*] };
}

/// The unary methods of etcd 3.7.
const UNARY_METHODS: &[&str] = paths! {
    "etcdserverpb.KV": Range Put DeleteRange Txn Compact;
    "etcdserverpb.Lease": LeaseGrant LeaseRevoke LeaseTimeToLive LeaseLeases;
    "etcdserverpb.Cluster": MemberAdd MemberRemove MemberUpdate MemberList MemberPromote;
    "etcdserverpb.Maintenance": Alarm Status Defragment Hash HashKV MoveLeader Downgrade;
    "etcdserverpb.Auth": AuthEnable AuthDisable AuthStatus Authenticate UserAdd UserGet UserList UserDelete
        UserChangePassword UserGrantRole UserRevokeRole RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission
        RoleRevokePermission;
    "v3lockpb.Lock": Lock Unlock;
    "v3electionpb.Election": Campaign Proclaim Leader Resign;
};

/// An encoded message of any type. `Debug` omits the content, which may be a password.
#[derive(Default)]
pub(crate) struct RawMessage {
    /// The path of the method. Empty in a response.
    path: &'static str,
    pub(crate) bytes: Vec<u8>,
}

impl RawMessage {
    /// None if etcd has no such unary method. The first slash of `method` is optional.
    pub(crate) fn request(method: &str, bytes: Vec<u8>) -> Option<Self> {
        let name = method.strip_prefix('/').unwrap_or(method);
        let path = UNARY_METHODS.iter().find(|path| path.strip_prefix('/') == Some(name))?;
        Some(Self { path, bytes })
    }
}

impl Request for RawMessage {
    const METHOD: Method = Method::with_large_response("");
    type Response = Self;

    fn method(&self) -> Method {
        Method { path: self.path, is_raw: true, ..Self::METHOD }
    }
}

impl Message for RawMessage {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        buffer.put_slice(&self.bytes);
    }

    fn merge(&mut self, buffer: impl Buf) -> Result<(), DecodeError> {
        self.bytes.put(buffer);
        Ok(())
    }

    /// Required by the trait, but only called for a message nested in another one, which a `RawMessage` never is.
    fn merge_field(
        &mut self,
        tag: u32,
        kind: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        skip_field(kind, tag, buffer, context)
    }

    fn encoded_len(&self) -> usize {
        self.bytes.len()
    }

    fn clear(&mut self) {
        self.bytes.clear();
    }
}

impl fmt::Debug for RawMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RawMessage").field("path", &self.path).finish_non_exhaustive()
    }
}
