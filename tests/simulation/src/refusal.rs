//! The errors of etcd: their gRPC codes and texts.

/// An error in the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) code: u8,
    pub(crate) text: &'static str,
}

impl Refusal {
    /// As watches say it.
    pub(crate) fn in_words(self) -> String {
        let code = match self.code {
            7 => "PermissionDenied",
            16 => "Unauthenticated",
            _ => "InvalidArgument",
        };
        format!("rpc error: code = {code} desc = {}", self.text)
    }
}

const fn refusal(code: u8, text: &'static str) -> Refusal {
    Refusal { code, text }
}

pub(crate) const EMPTY_KEY: Refusal = refusal(3, "etcdserver: key is not provided");
pub(crate) const TOO_MANY_OPERATIONS: Refusal = refusal(3, "etcdserver: too many operations in txn request");
pub(crate) const DUPLICATE_KEY: Refusal = refusal(3, "etcdserver: duplicate key given in txn request");
pub(crate) const LEASE_NOT_FOUND: Refusal = refusal(5, "etcdserver: requested lease not found");
pub(crate) const NO_SPACE: Refusal = refusal(8, "etcdserver: mvcc: database space exceeded");
pub(crate) const LEASE_EXISTS: Refusal = refusal(9, "etcdserver: lease already exists");
pub(crate) const AUTH_NOT_ENABLED: Refusal = refusal(9, "etcdserver: authentication is not enabled");
pub(crate) const NO_USER: Refusal = refusal(3, "etcdserver: user name is empty");
pub(crate) const WRONG_PASSWORD: Refusal = refusal(3, "etcdserver: authentication failed, invalid user ID or password");
pub(crate) const OLD_RIGHTS: Refusal = refusal(3, "etcdserver: revision of auth store is old");
pub(crate) const PERMISSION_DENIED: Refusal = refusal(7, "etcdserver: permission denied");
pub(crate) const INVALID_TOKEN: Refusal = refusal(16, "etcdserver: invalid auth token");
pub(crate) const COMPACTED: Refusal = refusal(11, "etcdserver: mvcc: required revision has been compacted");
pub(crate) const FUTURE_REVISION: Refusal = refusal(11, "etcdserver: mvcc: required revision is a future revision");
pub(crate) const TTL_TOO_LARGE: Refusal = refusal(11, "etcdserver: too large lease TTL");
pub(crate) const UNKNOWN_METHOD: Refusal = refusal(12, "unknown method");
pub(crate) const MALFORMED: Refusal = refusal(13, "grpc: error unmarshalling request");
pub(crate) const NO_LEADER: Refusal = refusal(14, "etcdserver: no leader");
pub(crate) const LEARNER: Refusal = refusal(9, "etcdserver: rpc not supported for learner");
pub(crate) const LEADER_CHANGED: Refusal = refusal(14, "etcdserver: leader changed");
pub(crate) const TIMED_OUT: Refusal = refusal(14, "etcdserver: request timed out");
pub(crate) const TIMED_OUT_LEADER: Refusal =
    refusal(14, "etcdserver: request timed out, possibly due to previous leader failure");
