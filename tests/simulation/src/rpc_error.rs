//! The errors of etcd: their gRPC codes and messages.

/// The error of a gRPC call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RpcError {
    pub(crate) code: u8,
    pub(crate) message: &'static str,
}

impl RpcError {
    /// The error as the cancel reason of a watch.
    pub(crate) fn cancel_reason(self) -> String {
        let code = match self.code {
            7 => "PermissionDenied",
            16 => "Unauthenticated",
            _ => "InvalidArgument",
        };
        format!("rpc error: code = {code} desc = {}", self.message)
    }
}

const fn rpc_error(code: u8, message: &'static str) -> RpcError {
    RpcError { code, message }
}

pub(crate) const EMPTY_KEY: RpcError = rpc_error(3, "etcdserver: key is not provided");
pub(crate) const TOO_MANY_OPERATIONS: RpcError = rpc_error(3, "etcdserver: too many operations in txn request");
pub(crate) const DUPLICATE_KEY: RpcError = rpc_error(3, "etcdserver: duplicate key given in txn request");
pub(crate) const LEASE_NOT_FOUND: RpcError = rpc_error(5, "etcdserver: requested lease not found");
pub(crate) const NO_SPACE: RpcError = rpc_error(8, "etcdserver: mvcc: database space exceeded");
pub(crate) const TOO_MANY_REQUESTS: RpcError = rpc_error(8, "etcdserver: too many requests");
pub(crate) const LEASE_EXISTS: RpcError = rpc_error(9, "etcdserver: lease already exists");
pub(crate) const AUTH_NOT_ENABLED: RpcError = rpc_error(9, "etcdserver: authentication is not enabled");
pub(crate) const NO_USER: RpcError = rpc_error(3, "etcdserver: user name is empty");
pub(crate) const WRONG_PASSWORD: RpcError =
    rpc_error(3, "etcdserver: authentication failed, invalid user ID or password");
pub(crate) const OLD_AUTH_REVISION: RpcError = rpc_error(3, "etcdserver: revision of auth store is old");
pub(crate) const PERMISSION_DENIED: RpcError = rpc_error(7, "etcdserver: permission denied");
pub(crate) const INVALID_TOKEN: RpcError = rpc_error(16, "etcdserver: invalid auth token");
pub(crate) const COMPACTED: RpcError = rpc_error(11, "etcdserver: mvcc: required revision has been compacted");
pub(crate) const FUTURE_REVISION: RpcError = rpc_error(11, "etcdserver: mvcc: required revision is a future revision");
pub(crate) const TTL_TOO_LARGE: RpcError = rpc_error(11, "etcdserver: too large lease TTL");
pub(crate) const UNKNOWN_METHOD: RpcError = rpc_error(12, "unknown method");
pub(crate) const MALFORMED: RpcError = rpc_error(13, "grpc: error unmarshalling request");
pub(crate) const NO_LEADER: RpcError = rpc_error(14, "etcdserver: no leader");
pub(crate) const LEARNER: RpcError = rpc_error(9, "etcdserver: rpc not supported for learner");
pub(crate) const LEADER_CHANGED: RpcError = rpc_error(14, "etcdserver: leader changed");
pub(crate) const TIMED_OUT: RpcError = rpc_error(14, "etcdserver: request timed out");
pub(crate) const TIMED_OUT_LEADER: RpcError =
    rpc_error(14, "etcdserver: request timed out, possibly due to previous leader failure");
