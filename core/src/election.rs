//! Leader election: one leader at a time among the candidates for a key, in order of arrival.
//!
//! A candidate campaigns with an identity, which is any string by which other clients find it:
//!
//! - [`Client::campaign`] waits until it leads; [`Client::try_campaign`] does not wait.
//! - [`Client::candidacy`] campaigns in the background.
//! - [`Client::run_as_leader`] campaigns and runs work whenever it leads.
//!
//! Any client can read the leader ([`Client::leader`]) or observe it ([`Client::observe`]).
//!
//! # Guarantees
//! A leadership has the guarantees of a [lock](mod@crate::lock), with the same exceptions, and the same risk of a
//! deadlock with nested names. Programs that use the Go package `go-core/etcd` take part in the same elections.

use std::time::Duration;

use crate::base::error::{Error, ErrorExt, Result};
use crate::base::keyspace;
use crate::base::monitoring::StatusEntryKind;
use crate::base::time::Deadline;
use crate::client::Client;
use crate::coordination::lock_queue::{AcquireRequest, LockMode};
use crate::protocol::lease_client::Ttl;

mod candidacy;
mod leader;
mod leadership;
mod observation;
mod run;

pub use self::candidacy::{Candidacy, CandidacyState};
pub use self::leader::Leader;
pub use self::leadership::Leadership;
pub use self::observation::Observation;

/// The TTL of a candidate if the caller gives none. If a leader dies, the next one leads after about this time.
pub const DEFAULT_ELECTION_TTL: Duration = Duration::from_secs(15);

/// The pause after a campaign that failed, before the next one.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// The maximum length of an identity in bytes. etcd refuses requests above 1.5 MiB.
const MAX_IDENTITY: usize = 1 << 20;

impl Client {
    /// Campaigns for the leadership of `key` and waits until it leads. Candidates lead in order of arrival; each
    /// watches one predecessor.
    ///
    /// - `key`: the name of the election, with the rules of [`Client::lock`].
    /// - `identity`: what observers see of this candidate once it leads. Any string that is not blank, contains no NUL
    ///   and is at most 1 MiB long; it is not trimmed.
    /// - `ttl`: how long after this process dies or loses its network the next candidate can lead. 0 is the default of
    ///   15 s; anything else is rounded up to whole seconds, and the TTL that the server grants applies.
    ///
    /// The call waits indefinitely for other leaders; each single request has the client's request timeout. Candidates
    /// of one client compete like candidates on different machines. It sends as many requests as [`Client::lock`].
    ///
    /// # Errors
    /// Same as for [`Client::lock`].
    ///
    /// # Cancel safety
    /// Safe at every await: when the future is dropped (`tokio::time::timeout`, `select!`), it leaves the queue in the
    /// background. No candidate outlives its lease.
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// use std::time::Duration;
    ///
    /// let leadership = client.campaign("scheduler", "10.0.0.7:8080", Duration::from_secs(10)).await?;
    /// tokio::select! {
    ///     () = leadership.lost() => {}            // stop: the next leader may begin any moment now
    ///     () = async { /* the work */ } => {}
    /// }
    /// leadership.resign().await
    /// # }
    /// ```
    pub async fn campaign(&self, key: &str, identity: &str, ttl: Duration) -> Result<Leadership> {
        self.prepare_campaign(key, identity, ttl)?.await
    }

    /// [`Client::campaign`] in two steps: the arguments are checked before it returns, and the future sends the
    /// requests.
    #[doc(hidden)]
    pub fn prepare_campaign(
        &self,
        key: &str,
        identity: &str,
        ttl: Duration,
    ) -> Result<impl Future<Output = Result<Leadership>> + Send + 'static + use<>> {
        let candidate = self.candidate("election.campaign", key, identity, ttl)?;
        let client = self.clone();
        // Boxed because the future is large, and callers move it.
        Ok(Box::pin(async move { candidate.campaign(&client, None).await }))
    }

    /// Acquires the leadership of `key` if it has no leader and no candidate, else returns None. Never delays a
    /// candidate.
    ///
    /// The arguments are those of [`Client::campaign`]. It waits for no other leader; the whole call has the client's
    /// request timeout. It costs as much as [`Client::try_lock`].
    ///
    /// # Errors
    /// Same as for [`Client::try_lock`].
    ///
    /// # Cancel safety
    /// As for [`Client::campaign`].
    pub async fn try_campaign(&self, key: &str, identity: &str, ttl: Duration) -> Result<Option<Leadership>> {
        let candidate = self.candidate("election.try_campaign", key, identity, ttl)?;
        let request = candidate.request(Deadline::after(self.kv_client().request_timeout()), None);
        let owner = self.contender_queue().try_acquire(request).await?;
        Ok(owner.map(|owner| Leadership::new(self.clone(), owner, identity)))
    }

    fn candidate(&self, op: &'static str, key: &str, identity: &str, ttl: Duration) -> Result<Candidate> {
        let key = keyspace::check_name(op, "key", key)?;
        check_identity(op, identity)?;
        let ttl = Ttl::new(op, ttl, DEFAULT_ELECTION_TTL)?;
        self.check_open(op)?;
        Ok(Candidate { op, key: self.keyspace().election_key(key), identity: identity.to_owned(), ttl })
    }

    /// Checks the name of an election and returns its full key, for calls that only read.
    pub(crate) fn checked_election_key(&self, op: &'static str, key: &str) -> Result<String> {
        let key = keyspace::check_name(op, "key", key)?;
        self.check_open(op)?;
        Ok(self.keyspace().election_key(key))
    }
}

/// The checked arguments of a campaign.
struct Candidate {
    op: &'static str,
    /// The election's full key, without a trailing slash.
    key: String,
    identity: String,
    ttl: Ttl,
}

impl Candidate {
    /// Performs [`Client::campaign`]. Calls `on_position` with the number of candidates ahead in the queue.
    async fn campaign(&self, client: &Client, on_position: Option<&(dyn Fn(u64) + Sync)>) -> Result<Leadership> {
        let owner = client.contender_queue().acquire(self.request(Deadline::from_task_scope(), on_position)).await?;
        Ok(Leadership::new(client.clone(), owner, &self.identity))
    }

    fn request<'a>(&'a self, deadline: Deadline, on_position: Option<&'a (dyn Fn(u64) + Sync)>) -> AcquireRequest<'a> {
        let Self { op, key, identity, ttl } = self;
        AcquireRequest {
            op,
            kind: StatusEntryKind::Leadership,
            mode: LockMode::Exclusive,
            key,
            value: identity.as_bytes(),
            ttl: *ttl,
            deadline,
            on_position,
            has_queued: None,
        }
    }
}

/// Checks an identity. NUL is refused because C reads identities as NUL-terminated strings.
pub(crate) fn check_identity(op: &'static str, identity: &str) -> Result<()> {
    let wrong = |why: String| Err(Error::invalid(op, "identity", why));
    if identity.chars().all(char::is_whitespace) {
        return wrong("must not be empty or blank".to_owned());
    }
    if identity.contains('\0') {
        return wrong("must not contain NUL".to_owned());
    }
    if identity.len() > MAX_IDENTITY {
        return wrong(format!("is {} bytes long, at most {MAX_IDENTITY} are allowed", identity.len()));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
