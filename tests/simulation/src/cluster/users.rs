//! Authentication: auth tokens, which each member learns of independently.

use etcd_client::proto::PbAuthenticateRequest;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use super::{Cluster, Member};
use crate::network::locked;
use crate::rpc_error::{self, RpcError};
use crate::trace;
use crate::users::{self, Caller, Denial, KeyRange};

impl Cluster {
    pub(crate) fn has_users(&self) -> bool {
        self.0.settings.auth_token_ttl.is_some()
    }

    pub(crate) fn set_password_check_time(&self, time: Duration) {
        locked(&self.0.users).password_check_time = time;
    }

    /// From now on, tokens are JWTs with this lifetime.
    pub(crate) fn issue_jwts(&self, lifetime: Duration) {
        locked(&self.0.users).jwt_lifetime = Some(lifetime);
    }

    /// How many logins have arrived.
    pub(crate) fn logins(&self) -> u32 {
        locked(&self.0.users).logins
    }

    /// Checks the password and issues a token. The revision is that of the response's header.
    pub(crate) async fn authenticate(
        &self,
        member: usize,
        request: &PbAuthenticateRequest,
    ) -> Result<(i64, String), RpcError> {
        let ttl = locked(&self.0.users).ttl()?;
        locked(&self.0.users).logins += 1;
        let work = locked(&self.0.users).password_check_time;
        if !self.0.members[member].paths.processor().work(work).await {
            return Err(rpc_error::TIMED_OUT);
        }
        locked(&self.0.users).check_password(request)?;
        let issue = |_: &mut _, _| {
            let token = locked(&self.0.users).issue_token(Instant::now());
            for member in 0..self.member_count() {
                tokio::spawn(self.clone().replicate_token(member, token.clone(), ttl));
            }
            token
        };
        let (revision, token) = self.propose(member, issue).await?;
        // The member responds only after it has stored the new token itself.
        self.store_token(member, &token, ttl);
        Ok((revision, token))
    }

    /// Lets another member learn a token as soon as it applies what was committed.
    async fn replicate_token(self, member: usize, token: String, ttl: Duration) {
        let lag = locked(&self.0.members[member].state).lag;
        sleep(lag).await;
        while let Some(end) = self.isolated_until(member) {
            sleep_until(end).await;
        }
        self.store_token(member, &token, ttl);
    }

    fn store_token(&self, member: usize, token: &str, ttl: Duration) {
        let Some(index) = users::index_of(token).filter(|_| locked(&self.0.users).is_current(token)) else { return };
        let Member { state, token_index, .. } = &self.0.members[member];
        locked(state).tokens.learn(token.to_owned(), Instant::now() + ttl);
        token_index.send_modify(|newest| *newest = index.max(*newest));
    }

    /// Identifies the sender of a request to `member` by its auth token. Waits until the member has reached its index.
    pub(crate) async fn identify(&self, member: usize, token: Option<&str>) -> Result<Caller, RpcError> {
        if let Some(index) = token.and_then(users::index_of).filter(|_| self.has_users()) {
            let mut reached = self.0.members[member].token_index.subscribe();
            reached.wait_for(|reached| *reached >= index).await.expect("the member exists");
        }
        let tokens = &mut locked(&self.0.members[member].state).tokens;
        locked(&self.0.users).identify(token, tokens, Instant::now())
    }

    /// Restores all members from a backup that was just taken. Keys and leases stay, but the raft index starts again.
    pub(crate) fn restore(&self, duration: Duration) {
        trace!("etcd is restored from a backup");
        locked(&self.0.users).record_restore();
        for member in 0..self.member_count() {
            self.kill(member, duration);
            self.0.members[member].token_index.send_replace(0);
        }
    }

    /// Refuses a request for keys for which the caller has no permission.
    pub(crate) fn check_permission(&self, caller: Caller, keys: &[KeyRange]) -> Result<(), RpcError> {
        locked(&self.0.users).check_permission(caller, keys)
    }

    /// An operator removes the user's permissions or changes its password, or with None undoes that.
    pub(crate) fn set_denial(&self, denial: Option<Denial>) {
        trace!("the user lacks: {denial:?}");
        locked(&self.0.users).denial = denial;
        self.change_users();
    }

    /// As [`change_users`](Self::change_users), but JWTs become invalid too.
    pub(crate) fn revoke_tokens(&self) {
        locked(&self.0.users).expire_jwts(Instant::now());
        self.change_users();
    }

    /// An operator changes the permissions of users. This invalidates their tokens, and requests in flight are refused.
    pub(crate) fn change_users(&self) {
        trace!("an operator changes the permissions of the users, which invalidates their tokens");
        locked(&self.0.users).record_permission_change();
        for member in &self.0.members {
            locked(&member.state).tokens.forget();
        }
    }
}
