//! The etcd user of the simulated cluster: permissions and auth tokens. No I/O; the time is a parameter.
//!
//! Each member has its own tokens. It forgets one that was not used there for a while, and all when it restarts. As in
//! etcd, a token ends in a raft index, and a member does not answer before it has reached that index. Here only logins
//! advance the index.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use etcd_client::proto::{
    PbAuthenticateRequest, PbDeleteRequest, PbPutRequest, PbRangeRequest, PbTxnOpRequest, PbTxnRequest,
};
use tokio::time::Instant;

use crate::rpc_error::{self, RpcError};

pub(crate) const NAME: &str = "worker";
pub(crate) const PASSWORD: &str = "worker's secret";

/// The index of a cluster that has been running for a while. A restore sets it back to 0.
pub(crate) const FIRST_INDEX: u64 = 1000;

/// The auth tokens that one member knows, each with the time at which it expires unless it is used.
#[derive(Debug, Default)]
pub(crate) struct Tokens(BTreeMap<String, Instant>);

impl Tokens {
    pub(crate) fn learn(&mut self, token: String, until: Instant) {
        self.0.insert(token, until);
    }

    pub(crate) fn forget(&mut self) {
        self.0.clear();
    }

    /// Checks a token, and extends its lifetime to `ttl` from now.
    fn renew(&mut self, token: &str, now: Instant, ttl: Duration) -> Result<(), RpcError> {
        let until = self.0.get_mut(token).filter(|until| **until > now);
        *until.ok_or(rpc_error::INVALID_TOKEN)? = now + ttl;
        Ok(())
    }
}

/// The raft index at the end of a token.
pub(crate) fn index_of(token: &str) -> Option<u64> {
    token.split_once('.')?.1.parse().ok()
}

/// Whether a request has an auth token, and which version of the permissions the member knew when it arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Caller {
    has_token: bool,
    version: u64,
}

/// What an operator has taken from the user for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Denial {
    Permissions,
    Password,
}

/// What the user may do.
#[derive(Debug)]
pub(crate) struct Users {
    /// The TTL of an unused token. None: etcd has no users, and allows everything.
    ttl: Option<Duration>,
    /// The user has all permissions below this prefix.
    prefix: &'static str,
    pub(crate) denial: Option<Denial>,
    /// Incremented whenever the permissions change.
    version: u64,
    /// The index of the newest token.
    pub(crate) index: u64,
    /// How often the cluster was restored.
    restores: u64,
    /// How long a member needs to check a password, if it has nothing else to do.
    pub(crate) password_check_time: Duration,
    pub(crate) logins: u32,
    /// The lifetime of new tokens, if they are JWTs.
    pub(crate) jwt_lifetime: Option<Duration>,
    /// Every member accepts these until their end, however often they are used.
    jwts: BTreeMap<String, Instant>,
}

impl Users {
    pub(crate) fn new(ttl: Option<Duration>, prefix: &'static str) -> Self {
        Self {
            ttl,
            prefix,
            denial: None,
            version: 1,
            index: FIRST_INDEX,
            restores: 0,
            password_check_time: Duration::from_millis(7),
            logins: 0,
            jwt_lifetime: None,
            jwts: BTreeMap::new(),
        }
    }

    pub(crate) fn issue_token(&mut self, now: Instant) -> String {
        if let Some(lifetime) = self.jwt_lifetime {
            let end = SystemTime::UNIX_EPOCH.elapsed().expect("after 1970") + lifetime;
            let claims = URL_SAFE_NO_PAD.encode(serde_json::json!({ "exp": end.as_secs() }).to_string());
            let token = format!("header.{claims}.{}", self.jwts.len());
            self.jwts.insert(token.clone(), now + lifetime);
            return token;
        }
        self.index += 1;
        format!("{NAME}{}.{}", self.restores, self.index)
    }

    pub(crate) fn expire_jwts(&mut self, now: Instant) {
        self.jwts.values_mut().for_each(|end| *end = now);
    }

    /// Whether the token was issued since the last restore.
    pub(crate) fn is_current(&self, token: &str) -> bool {
        token.starts_with(&format!("{NAME}{}.", self.restores))
    }

    pub(crate) fn record_restore(&mut self) {
        (self.index, self.restores) = (0, self.restores + 1);
    }

    pub(crate) fn ttl(&self) -> Result<Duration, RpcError> {
        self.ttl.ok_or(rpc_error::AUTH_NOT_ENABLED)
    }

    pub(crate) fn check_password(&self, request: &PbAuthenticateRequest) -> Result<(), RpcError> {
        self.ttl()?;
        let is_right = request.name == NAME && request.password == PASSWORD && self.denial != Some(Denial::Password);
        if is_right { Ok(()) } else { Err(rpc_error::WRONG_PASSWORD) }
    }

    /// Records that an operator has changed the permissions. Requests in flight are then refused.
    pub(crate) fn record_permission_change(&mut self) {
        self.version += 1;
    }

    /// Identifies the sender of a request by its auth token. `tokens` are those of the member that received it.
    pub(crate) fn identify(&self, token: Option<&str>, tokens: &mut Tokens, now: Instant) -> Result<Caller, RpcError> {
        if let (Some(ttl), Some(token)) = (self.ttl, token)
            && self.jwts.get(token).is_none_or(|end| *end <= now)
        {
            tokens.renew(token, now, ttl)?;
        }
        Ok(Caller { has_token: token.is_some(), version: self.version })
    }

    /// Refuses a request if the user lacks the permission for any of its keys.
    pub(crate) fn check_permission(&self, caller: Caller, ranges: &[KeyRange]) -> Result<(), RpcError> {
        let is_allowed = |range: &KeyRange| {
            let (KeyRange(key, end), prefix) = (range, self.prefix.as_bytes());
            key.starts_with(prefix)
                && (end.is_empty() || prefix.is_empty() || *end <= prefix_end(prefix) && *end != [0])
        };
        match () {
            () if self.ttl.is_none() || ranges.is_empty() => Ok(()),
            () if !caller.has_token => Err(rpc_error::NO_USER),
            () if caller.version != self.version => Err(rpc_error::OLD_AUTH_REVISION),
            () if ranges.iter().all(is_allowed) && self.denial != Some(Denial::Permissions) => Ok(()),
            () => Err(rpc_error::PERMISSION_DENIED),
        }
    }
}

/// The end of the range of all keys below a prefix.
fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    end.last_mut().into_iter().for_each(|last| *last += 1);
    end
}

/// A key and a range end. The range end is empty for a single key.
#[derive(Clone, Debug)]
pub(crate) struct KeyRange(pub(crate) Vec<u8>, pub(crate) Vec<u8>);

/// A request for keys.
pub(crate) trait HasKeyRanges {
    /// The keys that it reads or writes.
    fn ranges(&self) -> Vec<KeyRange>;
}

impl HasKeyRanges for PbRangeRequest {
    fn ranges(&self) -> Vec<KeyRange> {
        vec![KeyRange(self.key.clone(), self.range_end.clone())]
    }
}

impl HasKeyRanges for PbPutRequest {
    fn ranges(&self) -> Vec<KeyRange> {
        vec![KeyRange(self.key.clone(), Vec::new())]
    }
}

impl HasKeyRanges for PbDeleteRequest {
    fn ranges(&self) -> Vec<KeyRange> {
        vec![KeyRange(self.key.clone(), self.range_end.clone())]
    }
}

impl HasKeyRanges for PbTxnRequest {
    fn ranges(&self) -> Vec<KeyRange> {
        let compared = self.compare.iter().map(|compare| KeyRange(compare.key.clone(), compare.range_end.clone()));
        let operations = self.success.iter().chain(&self.failure).filter_map(|operation| operation.request.as_ref());
        let used = operations.flat_map(|operation| match operation {
            PbTxnOpRequest::RequestRange(range) => range.ranges(),
            PbTxnOpRequest::RequestPut(put) => put.ranges(),
            PbTxnOpRequest::RequestDeleteRange(delete) => delete.ranges(),
            PbTxnOpRequest::RequestTxn(inner) => inner.ranges(),
        });
        compared.chain(used).collect()
    }
}
