//! Keys that live as long as their program, in a layout of the user's own. They are kept in etcd by the same code as
//! registered instances.

use std::fmt;
use std::time::Duration;

use super::Kv;
use crate::client::Client;
use crate::error::{Error, Result, printable};
use crate::lease::Ttl;
use crate::publisher::{Plan, Publisher, RegistrationChanges, RegistrationState, Stored, Subject};
use crate::range::check_key;

const OP: &str = "kv.publish";

const DEFAULT_TTL: Duration = Duration::from_secs(15);

/// A value that etcd refuses would keep the key from coming back after an outage. etcd's default limit is 1.5 MiB.
const MAX_VALUE: usize = 1 << 20;

/// Options for [`Kv::publish_with`]. The default is what [`Kv::publish`] does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PublishOptions {
    exclusive: bool,
    background: bool,
}

impl PublishOptions {
    /// The default options.
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether to refuse a key that exists already, with AlreadyExists, instead of replacing it.
    pub fn exclusive(mut self, exclusive: bool) -> Self {
        self.exclusive = exclusive;
        self
    }

    /// Whether to return at once. The key is then written as soon as etcd answers, and the state is `Recovering` until
    /// then. If it is exclusive and the key exists, the state becomes `Conflict`.
    pub fn background(mut self, background: bool) -> Self {
        self.background = background;
        self
    }
}

impl Kv {
    /// Writes a key that stays in etcd as long as this program lives, or until [`Publication::unpublish`].
    ///
    /// - `key`: the full key. If it exists, it is replaced.
    /// - `value`: at most 1 MiB.
    /// - `ttl`: how long after this process dies or loses its network others still see the key. 0 is the default of 15 s;
    ///   anything else is rounded up to whole seconds, and what the server grants counts.
    ///
    /// If the key disappears (an outage longer than the TTL, a revoked lease, a delete), or is overwritten without a lease,
    /// it is written again with the newest value as soon as etcd answers. If another process writes it under a lease, that
    /// process keeps it, and the state becomes `Conflict`.
    ///
    /// 2 requests, 2 proposals. [`Kv::with_timeout`] limits the whole call.
    ///
    /// # Errors
    /// InvalidArgument for `key`, `value` or `ttl`; nothing was sent. DeadlineExceeded when etcd is unavailable.
    /// PermissionDenied unless the user may read and write the key. Closed. After an error, whatever was written is removed
    /// in the background, at the latest when its lease ends.
    ///
    /// # Cancel safety
    /// Safe: when the future is dropped, the key is removed in the background.
    pub async fn publish(
        &self,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
    ) -> Result<Publication> {
        self.publish_with(key, value, ttl, PublishOptions::new()).await
    }

    /// [`Kv::publish`] with options.
    ///
    /// # Errors
    /// Those of [`Kv::publish`]; AlreadyExists if it is exclusive and the key exists.
    ///
    /// # Cancel safety
    /// That of [`Kv::publish`].
    pub async fn publish_with(
        &self,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        options: PublishOptions,
    ) -> Result<Publication> {
        self.publishing(key.into(), value.into(), ttl, options)?.await
    }

    /// [`Kv::publish_with`] in two steps: the arguments are checked before it returns, and the future sends the requests.
    pub(crate) fn publishing(
        &self,
        key: Vec<u8>,
        value: Vec<u8>,
        ttl: Duration,
        PublishOptions { exclusive, background }: PublishOptions,
    ) -> Result<impl Future<Output = Result<Publication>> + Send + 'static + use<>> {
        check_key(OP, &key)?;
        let (value, ttl) = (checked_value(OP, value)?, Ttl::new(OP, ttl, DEFAULT_TTL)?);
        self.client.check_open(OP)?;
        let plan = Plan { subject: Subject::Key, key, value, ttl, exclusive, background, is_checked: false };
        let (client, timeout) = (self.client.clone(), self.kv_client.request_timeout());
        Ok(Box::pin(async move {
            let publication = Publication { publisher: client.publishers().start(plan), _client: client };
            if !background {
                publication.publisher.established(Some(timeout)).await?;
            }
            Ok(publication)
        }))
    }
}

fn checked_value(op: &'static str, value: Vec<u8>) -> Result<Vec<u8>> {
    match value.len() {
        0..=MAX_VALUE => Ok(value),
        len => Err(Error::invalid(op, "value", format!("has {len} bytes, more than 1 MiB"))),
    }
}

/// A published key. It stays in etcd until it is unpublished or dropped, or its client is closed.
///
/// Dropping it removes the key in the background. A program that exits right afterwards must close its client first.
pub struct Publication {
    publisher: Publisher,
    /// Keeps the client alive.
    _client: Client,
}

impl Publication {
    /// The key.
    pub fn key(&self) -> &[u8] {
        self.publisher.key()
    }

    /// The id of the key's current lease. It changes with each restoration, and is 0 before the first write.
    pub fn lease_id(&self) -> i64 {
        self.publisher.lease_id()
    }

    /// The current state, as that of a registration. It is `Registered` while the key is in etcd.
    pub fn state(&self) -> RegistrationState {
        self.publisher.state()
    }

    /// The changes of the state. Any number of listeners may have their own.
    pub fn changes(&self) -> RegistrationChanges {
        self.publisher.changes()
    }

    /// Changes the value. The lease stays the same. 1 request, 1 proposal; none if the value is the same.
    ///
    /// # Errors
    /// InvalidArgument for `value`; nothing changes. DeadlineExceeded when etcd is unavailable: the value is kept and
    /// written as soon as etcd answers. Conflict when another process has taken over the key. Closed after
    /// [`unpublish`](Publication::unpublish).
    ///
    /// # Cancel safety
    /// Once the future was polled, the value is kept and written in the background.
    pub async fn update(&self, value: impl Into<Vec<u8>>) -> Result<()> {
        self.updating(value.into())?.await
    }

    /// [`Publication::update`] in two steps: the change counts when it returns; the future waits until etcd has it.
    pub(crate) fn updating(&self, value: Vec<u8>) -> Result<Stored> {
        const OP: &str = "publication.update";
        self.publisher.update(OP, |_| checked_value(OP, value))
    }

    /// Deletes the key until [`Publication::resume`], and keeps its lease. The state becomes `Paused`. 1 request, 1
    /// proposal.
    ///
    /// # Errors
    /// Those of [`Publication::update`].
    ///
    /// # Cancel safety
    /// Once the future was polled, the key is deleted in the background.
    pub async fn pause(&self) -> Result<()> {
        self.pausing(true).await
    }

    /// Ends the effect of [`Publication::pause`]. 1 request, 1 proposal.
    ///
    /// # Errors
    /// Those of [`Publication::update`]. If another process has written the key meanwhile, it keeps it.
    ///
    /// # Cancel safety
    /// Once the future was polled, the key is written in the background.
    pub async fn resume(&self) -> Result<()> {
        self.pausing(false).await
    }

    /// [`Publication::pause`] or [`Publication::resume`] in two steps, as [`Publication::updating`].
    pub(crate) fn pausing(&self, is_paused: bool) -> Stored {
        self.publisher.pause(if is_paused { "publication.pause" } else { "publication.resume" }, is_paused)
    }

    /// Removes the key by revoking its lease. The state becomes `Deregistered`. A later call returns the result of the
    /// first. 1 request, 1 proposal.
    ///
    /// # Errors
    /// DeadlineExceeded, within the client's request timeout, when etcd is unavailable: the removal continues in the
    /// background, and the lease ends by itself after its TTL.
    ///
    /// # Cancel safety
    /// Once the future was polled, the removal continues in the background, and another call waits for it.
    pub async fn unpublish(&self) -> Result<()> {
        self.publisher.remove("publication.unpublish").await
    }
}

impl fmt::Debug for Publication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut publication = f.debug_struct("Publication");
        publication.field("key", &printable(self.key())).field("state", &self.state()).finish_non_exhaustive()
    }
}
