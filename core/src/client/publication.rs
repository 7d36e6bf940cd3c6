//! The handle of a key that a [`Publisher`] keeps in etcd. `kv.publish` returns it, and a service registration has one.

use std::fmt;
use std::time::Duration;

use crate::base::error::{Error, ErrorExt, Result, printable};
use crate::client::Client;
use crate::coordination::publisher::{PublishSpec, Publisher, RegistrationChanges, RegistrationState, WriteFuture};

/// A value that etcd refuses would prevent restoring the key after an outage. etcd's default limit is 1.5 MiB.
const MAX_VALUE: usize = 1 << 20;

pub(crate) fn checked_value(op: &'static str, value: Vec<u8>) -> Result<Vec<u8>> {
    match value.len() {
        0..=MAX_VALUE => Ok(value),
        len => Err(Error::invalid(op, "value", format!("has {len} bytes, more than 1 MiB"))),
    }
}

/// A published key. It stays in etcd until it is unpublished or dropped, or its client is closed.
///
/// Dropping it removes the key in the background. A program that exits right afterwards must close its client first.
#[must_use = "the key is deleted when this is dropped"]
pub struct Publication {
    publisher: Publisher,
    /// Keeps the client alive.
    _client: Client,
}

impl Publication {
    /// Starts to publish in the background.
    pub(crate) fn start(client: Client, spec: PublishSpec) -> Self {
        Self { publisher: client.publishers().start(spec), _client: client }
    }

    /// See [`Publisher::wait_until_published`]. If the future is dropped, so is the publication, which removes what was
    /// written.
    pub(crate) async fn wait_until_published(self, timeout: Option<Duration>) -> Result<Self> {
        self.publisher.wait_until_published(timeout).await?;
        Ok(self)
    }

    pub(crate) fn publisher(&self) -> &Publisher {
        &self.publisher
    }

    /// The key.
    pub fn key(&self) -> &[u8] {
        self.publisher.key()
    }

    /// The id of the key's current lease. It can change when the key is written again, and is 0 before the first write.
    pub fn lease_id(&self) -> i64 {
        self.publisher.lease_id()
    }

    /// The current state, as that of a service registration. It is `Registered` while the key is in etcd.
    pub fn state(&self) -> RegistrationState {
        self.publisher.state()
    }

    /// The changes of the state. Each call returns an independent subscription.
    pub fn changes(&self) -> RegistrationChanges {
        self.publisher.changes()
    }

    /// Changes the value. The lease stays the same. 1 request, 1 Raft proposal; none if the value is the same.
    ///
    /// # Errors
    /// [Those of any request](crate#errors). After DeadlineExceeded, the change is kept and written as soon as etcd
    /// answers. Conflict when another process has the key: the change applies once the key is free. Closed after
    /// [`unpublish`](Publication::unpublish).
    ///
    /// # Cancel safety
    /// Once the future was polled, the value is kept and written in the background.
    pub async fn update(&self, value: impl Into<Vec<u8>>) -> Result<()> {
        self.start_update(value.into())?.await
    }

    /// [`Publication::update`] in two steps: the desired state changes before it returns; the future waits until etcd
    /// has it.
    #[doc(hidden)]
    pub fn start_update(&self, value: Vec<u8>) -> Result<WriteFuture> {
        const OP: &str = "publication.update";
        self.publisher.update(OP, |_| checked_value(OP, value))
    }

    /// Deletes the key until [`Publication::resume`], and keeps its lease. The state becomes `Paused`. 1 request, 1
    /// proposal.
    ///
    /// # Errors
    /// Same as for [`Publication::update`].
    ///
    /// # Cancel safety
    /// Once the future was polled, the key is deleted in the background.
    pub async fn pause(&self) -> Result<()> {
        self.set_paused(true).await
    }

    /// Ends the effect of [`Publication::pause`]. 1 request, 1 proposal.
    ///
    /// # Errors
    /// Same as for [`Publication::update`]. Conflict if the key exists by then.
    ///
    /// # Cancel safety
    /// Once the future was polled, the key is written in the background.
    pub async fn resume(&self) -> Result<()> {
        self.set_paused(false).await
    }

    /// [`Publication::pause`] or [`Publication::resume`] in two steps, as [`Publication::start_update`].
    #[doc(hidden)]
    pub fn set_paused(&self, is_paused: bool) -> WriteFuture {
        self.publisher.pause(is_paused)
    }

    /// Removes the key by revoking its lease. The state becomes `Deregistered`. A later call returns the result of the
    /// first. 1 request, 1 proposal.
    ///
    /// # Errors
    /// DeadlineExceeded, within the client's request timeout, when etcd is unavailable: the removal continues in the
    /// background, and the lease expires after its TTL.
    ///
    /// # Cancel safety
    /// Once the future was polled, the removal continues in the background, and another call waits for it.
    pub async fn unpublish(&self) -> Result<()> {
        self.publisher.remove().await
    }
}

impl fmt::Debug for Publication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut publication = f.debug_struct("Publication");
        publication.field("key", &printable(self.key())).field("state", &self.state()).finish_non_exhaustive()
    }
}
