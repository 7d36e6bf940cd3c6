//! Authentication: auth tokens, which each member learns of independently.

use etcd_client::proto::PbAuthenticateRequest;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use super::{Cluster, Member};
use crate::network::locked;
use crate::rpc_error::RpcError;
use crate::trace;
use crate::users::{self, Caller, KeyRange};

/// How long a member needs to check a password.
const PASSWORD_CHECK_TIME: Duration = Duration::from_millis(10);

impl Cluster {
    pub(crate) fn has_users(&self) -> bool {
        self.0.settings.auth_token_ttl.is_some()
    }

    /// Checks the password and issues a token. The revision is that of the response's header.
    pub(crate) async fn authenticate(
        &self,
        member: usize,
        request: &PbAuthenticateRequest,
    ) -> Result<(i64, String), RpcError> {
        let ttl = locked(&self.0.users).ttl()?;
        sleep(PASSWORD_CHECK_TIME).await;
        locked(&self.0.users).check_password(request)?;
        let issue = |_: &mut _, _| {
            let users = &mut locked(&self.0.users);
            users.issued_token_count += 1;
            (0..self.member_count()).for_each(|member| {
                drop(tokio::spawn(self.clone().replicate_token(member, users.issued_token_count, ttl)))
            });
            users.issued_token_count
        };
        let (revision, number) = self.propose(member, issue).await?;
        // The member responds only after it has stored the new token itself.
        self.store_token(member, number, ttl);
        Ok((revision, users::token(number)))
    }

    /// Lets another member learn a token as soon as it applies what was committed.
    async fn replicate_token(self, member: usize, token: u64, ttl: Duration) {
        let lag = locked(&self.0.members[member].state).lag;
        sleep(lag).await;
        while let Some(end) = self.isolated_until(member) {
            sleep_until(end).await;
        }
        self.store_token(member, token, ttl);
    }

    fn store_token(&self, member: usize, token: u64, ttl: Duration) {
        let Member { state, newest_token_number, .. } = &self.0.members[member];
        locked(state).tokens.learn(token, Instant::now() + ttl);
        newest_token_number.send_modify(|newest| *newest = token.max(*newest));
    }

    /// Identifies the sender of a request to `member` by its auth token.
    pub(crate) fn identify(&self, member: usize, token: Option<&str>) -> Result<Caller, RpcError> {
        let tokens = &mut locked(&self.0.members[member].state).tokens;
        locked(&self.0.users).identify(token, tokens, Instant::now())
    }

    /// Refuses a request for keys for which the caller has no permission.
    pub(crate) fn check_permission(&self, caller: Caller, keys: &[KeyRange]) -> Result<(), RpcError> {
        locked(&self.0.users).check_permission(caller, keys)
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
