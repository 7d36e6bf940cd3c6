//! A leadership: whether it is still held, proclaiming, guarded writes and resigning.

#![expect(clippy::disallowed_types, reason = "only the proclamations of one leader wait for each other")]

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::{Leader, Observation, check_identity};
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::loss_reason::LossReason;
use crate::base::sync::locked;
use crate::base::time::Deadline;
use crate::client::Client;
use crate::coordination::lock_queue::Owner;
use crate::protocol::kv_client::{Guard, PutOptions};

/// A leadership. It lives until it is resigned, dropped or lost; a timeout of the call that won it does not matter.
///
/// Dropping it resigns in the background. It keeps its client alive; closing the client resigns.
#[must_use = "the leadership is resigned when this is dropped"]
pub struct Leadership {
    owner: Owner,
    identity: Mutex<Arc<str>>,
    /// The last known mod revision of our key. Locked during a proclamation, so that there is one at a time.
    mod_revision: tokio::sync::Mutex<i64>,
    client: Client,
}

impl Leadership {
    pub(super) fn new(client: Client, owner: Owner, identity: &str) -> Self {
        // If the key was written again after its creation, the first proclamation finds its current revision.
        let mod_revision = tokio::sync::Mutex::new(owner.token());
        Self { owner, identity: Mutex::new(identity.into()), mod_revision, client }
    }

    pub(crate) fn owner(&self) -> &Owner {
        &self.owner
    }

    /// The full key of the election, `{prefix}/elections/{key}`. It is not stored itself: the keys of the candidates
    /// are below it.
    pub fn key(&self) -> &str {
        self.owner.key()
    }

    /// The identity of this leader: what it proclaimed last; before that, the identity it campaigned with.
    pub fn identity(&self) -> Arc<str> {
        locked(&self.identity).clone()
    }

    /// The fencing token, which grows from leader to leader as [`Lock::token`](crate::Lock::token) does.
    pub fn token(&self) -> i64 {
        self.owner.token()
    }

    /// Whether this leadership is held, as [`Lock::is_held`](crate::Lock::is_held). Once false, it stays false.
    pub fn is_leader(&self) -> bool {
        self.owner.is_held()
    }

    /// How long it stays held if etcd confirms no further renewal, as [`Lock::remaining`](crate::Lock::remaining).
    pub fn remaining(&self) -> Duration {
        self.owner.remaining()
    }

    /// A future that completes when this leadership is lost or resigned, as [`Lock::lost`](crate::Lock::lost).
    ///
    /// # Cancel safety
    /// Safe.
    pub fn lost(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
        self.owner.ended()
    }

    /// A future that completes with true if this leadership is lost, and with false if it is released, as
    /// [`Lock::loss`](crate::Lock::loss).
    ///
    /// # Cancel safety
    /// Safe.
    pub fn loss(&self) -> impl Future<Output = bool> + Send + 'static + use<> {
        self.owner.loss()
    }

    /// Why the leadership was lost. None while it is held, and after [`Leadership::resign`] has released it.
    pub fn loss_reason(&self) -> Option<LossReason> {
        self.owner.loss_reason()
    }

    /// A condition that etcd checks in a transaction: true while this leadership is held. For
    /// [`Txn::guarded_by`](crate::Txn::guarded_by).
    pub fn guard(&self) -> Guard {
        self.owner.guard()
    }

    /// Writes `value` to `key` if this leadership is still held when etcd applies the write, and returns the revision.
    /// `key` is a full key, as in [`crate::kv`].
    ///
    /// 1 request, 1 proposal.
    ///
    /// # Errors
    /// Same as for [`Lock::put`](crate::Lock::put): Lost if the leadership is not held.
    ///
    /// # Cancel safety
    /// When the future is dropped, the write may or may not be applied.
    pub async fn put(&self, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> Result<i64> {
        self.put_with(key, value, PutOptions::default()).await
    }

    /// As [`Leadership::put`], with a lease or a timeout of its own.
    ///
    /// # Errors
    /// Same as for [`Leadership::put`]; NotFound when the lease does not exist.
    ///
    /// # Cancel safety
    /// Same as for [`Leadership::put`].
    pub async fn put_with(
        &self,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        options: PutOptions,
    ) -> Result<i64> {
        self.owner.put("election.put", key.into(), value.into(), options).await
    }

    /// Changes the identity that other clients see. The leadership and its token stay the same. Concurrent calls are
    /// applied one at a time, in the order of the calls.
    ///
    /// 1 request, 1 proposal; one more after a proclamation that failed, or when another client has written the key.
    ///
    /// # Errors
    /// [Those of any request](crate#errors), within the client's request timeout, and Lost if this leadership is no
    /// longer held. If [`maybe_applied`](crate::Error::maybe_applied) is set, other clients may see the new identity
    /// now or later, until the next proclamation replaces it. An older identity never overwrites a newer one.
    ///
    /// # Cancel safety
    /// When the future is dropped, the new identity may or may not be applied, until the next proclamation.
    pub async fn proclaim(&self, identity: &str) -> Result<()> {
        let op = "election.proclaim";
        check_identity(op, identity)?;
        self.client.check_open(op)?;
        let deadline = Deadline::after(self.client.kv_client().request_timeout());
        let timed_out = |_| {
            let error = Error::new(ErrorKind::DeadlineExceeded, op).with_key(self.key());
            self.client.kv_client().transport().with_known_cause(error.with_detail("an earlier one"))
        };
        let mut known_revision = deadline.run_within(self.mod_revision.lock()).await.map_err(timed_out)?;
        self.owner.update_contender_value(op, identity.as_bytes(), &mut known_revision, deadline).await?;
        *locked(&self.identity) = identity.into();
        Ok(())
    }

    /// Releases the leadership, and the next candidate leads at once. The leadership counts as not held as soon as the
    /// call begins. A second call waits for the same release, and returns its result.
    ///
    /// 1 request, 1 proposal.
    ///
    /// # Errors
    /// [Those of any request](crate#errors), and Lost if the leadership had been lost before. In an outage, the call
    /// fails within the client's request timeout, and the leadership is released in the background.
    ///
    /// # Cancel safety
    /// Safe: when the future is dropped, the leadership is released in the background.
    pub async fn resign(&self) -> Result<()> {
        self.owner.release("election.resign").await
    }

    /// Returns the current leader of this key, which may be this or another candidate: see [`Client::leader`].
    ///
    /// # Errors
    /// Same as for [`Client::leader`].
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn leader(&self) -> Result<Option<Leader>> {
        let op = "election.leader";
        self.client.check_open(op)?;
        self.client.leader_of(op, self.key()).await
    }

    /// Observes the leader of this key, also after this leadership has ended: see [`Client::observe`].
    ///
    /// # Errors
    /// Closed.
    pub fn observe(&self) -> Result<Observation> {
        self.client.check_open("election.observe")?;
        Ok(Observation::begin(&self.client, self.key()))
    }

    /// Ends the leadership locally. Its key is deleted later, by resigning or dropping.
    pub(super) fn mark_released(&self) {
        self.owner.mark_released();
    }

    /// Whether the leadership was released by its holder or by closing the client.
    pub(crate) fn was_released(&self) -> bool {
        self.owner.was_released()
    }
}

impl From<&Leadership> for Guard {
    fn from(leadership: &Leadership) -> Self {
        leadership.guard()
    }
}

impl fmt::Debug for Leadership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leadership")
            .field("key", &self.key())
            .field("identity", &self.identity())
            .field("token", &self.token())
            .field("leads", &self.is_leader())
            .finish()
    }
}
