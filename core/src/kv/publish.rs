//! Keys that live as long as their program, in a user-defined layout. They are kept in etcd by the same code as
//! registered service instances.

use std::time::Duration;

use super::Kv;
use crate::base::error::Result;
use crate::client::publication::{Publication, checked_value};
use crate::coordination::publisher::{KeyKind, PublishSpec};
use crate::protocol::kv_client::check_key;
use crate::protocol::lease_client::Ttl;

const OP: &str = "kv.publish";

const DEFAULT_TTL: Duration = Duration::from_secs(15);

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

    /// Whether to return at once. The key is then written as soon as etcd answers, even if a newer process has it by
    /// then. Until then, the state is `Recovering`. If it is exclusive and the key exists, the state becomes
    /// `Conflict`.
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
    /// - `ttl`: how long after this process dies or loses its network other clients see the key. 0 is the default of
    ///   15 s; anything else is rounded up to whole seconds, and the TTL that the server grants applies.
    ///
    /// If the key disappears, or is overwritten without a lease, it is written again with the newest value as soon as
    /// etcd answers. If another process overwrites it under a lease, the state is `Conflict` until that process has
    /// left the key. Then it is written again too. See "Leases, published keys and views" in `docs/keys.md`.
    ///
    /// 2 requests, 2 Raft proposals; one more of each to replace a key that has a lease. [`Kv::with_timeout`] limits
    /// the whole call.
    ///
    /// Of two publications of the same key by one client, the later keeps it, whichever write reaches etcd first, and
    /// the earlier stays in the state `Conflict`. The client's status lists publications among its instances.
    ///
    /// # Errors
    /// [Those of any request](crate#errors). The user must be allowed to read and write the key. After an error,
    /// whatever was written is removed in the background, at the latest when its lease expires.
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
    /// Same as for [`Kv::publish`]; AlreadyExists if it is exclusive and the key exists.
    ///
    /// # Cancel safety
    /// Same as for [`Kv::publish`].
    pub async fn publish_with(
        &self,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        options: PublishOptions,
    ) -> Result<Publication> {
        self.prepare_publish(key.into(), value.into(), ttl, options)?.await
    }

    /// [`Kv::publish_with`] in two steps: the arguments are checked before it returns, and the future sends the
    /// requests.
    #[doc(hidden)]
    pub fn prepare_publish(
        &self,
        key: Vec<u8>,
        value: Vec<u8>,
        ttl: Duration,
        PublishOptions { exclusive, background }: PublishOptions,
    ) -> Result<impl Future<Output = Result<Publication>> + Send + 'static + use<>> {
        check_key(OP, &key)?;
        let (value, ttl) = (checked_value(OP, value)?, Ttl::new(OP, ttl, DEFAULT_TTL)?);
        self.client.check_open(OP)?;
        let spec =
            PublishSpec { key_kind: KeyKind::Key, key, value, ttl, exclusive, background, has_health_check: false };
        let (client, timeout) = (self.client.clone(), self.kv_client.request_timeout());
        Ok(Box::pin(async move { Publication::start(client, spec).wait_until_published(Some(timeout)).await }))
    }
}
