//! Locks and elections with the same calls, so that one test shows a guarantee of both.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use futures_util::FutureExt;
use gocore_etcd_core::{Client, Guard, Leadership, Lock, LossReason, PutOptions, Result};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, keys};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// What programs contend for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Lock,
    Election,
}

/// Both kinds, for tests in which a fault must happen to both at the same time.
pub(crate) const KINDS: [Kind; 2] = [Kind::Lock, Kind::Election];

/// Runs a test for a lock and for an election at the same time.
pub(crate) async fn for_lock_and_election(test: impl AsyncFn(Kind)) {
    let run_reporting_kind = async |kind| {
        // Boxed because the futures of tests are large.
        if let Err(panic) = Box::pin(AssertUnwindSafe(test(kind)).catch_unwind()).await {
            println!("this failed with kind {kind:?}");
            resume_unwind(panic);
        }
    };
    tokio::join!(run_reporting_kind(Kind::Lock), run_reporting_kind(Kind::Election));
}

impl Kind {
    /// `Client::lock` or `Client::campaign`.
    pub(crate) async fn acquire(self, client: &Client, key: &str, ttl: Duration) -> Result<Ownership> {
        match self {
            Kind::Lock => client.lock(key, ttl).await.map(Ownership::Lock),
            Kind::Election => client.campaign(key, "me", ttl).await.map(Ownership::Leadership),
        }
    }

    /// `Client::try_lock` or `Client::try_campaign`.
    pub(crate) async fn try_acquire(self, client: &Client, key: &str, ttl: Duration) -> Result<Option<Ownership>> {
        match self {
            Kind::Lock => Ok(client.try_lock(key, ttl).await?.map(Ownership::Lock)),
            Kind::Election => Ok(client.try_campaign(key, "me", ttl).await?.map(Ownership::Leadership)),
        }
    }

    /// A task that calls [`Kind::acquire`].
    pub(crate) fn spawn_acquire(self, client: &Client, key: &str, ttl: Duration) -> JoinHandle<Result<Ownership>> {
        let (client, key) = (client.clone(), key.to_owned());
        tokio::spawn(async move { self.acquire(&client, &key, ttl).await })
    }

    /// The prefix of the contenders' keys, below the default prefix.
    pub(crate) fn queue_prefix(self, key: &str) -> String {
        let kind = if self == Kind::Lock { "locks" } else { "elections" };
        format!("/go-core/{kind}/{key}/")
    }

    /// The keys of the contenders in order of arrival.
    pub(crate) async fn contenders(self, etcd: &etcd_client::Client, key: &str) -> Vec<String> {
        keys(etcd, &self.queue_prefix(key)).await
    }

    /// Waits until there are `count` contenders.
    pub(crate) async fn until_contenders(self, etcd: &etcd_client::Client, key: &str, count: usize) {
        let what = format!("{count} contenders below {}", self.queue_prefix(key));
        eventually(WAIT_TIMEOUT, &what, async || (self.contenders(etcd, key).await.len() == count).then_some(())).await;
    }

    /// Waits until another client can acquire the lock or leadership, and releases it.
    pub(crate) async fn until_free(self, other: &Client, key: &str, ttl: Duration) {
        let free = async || self.try_acquire(other, key, ttl).await.expect("the other client reaches etcd");
        let owned = eventually(WAIT_TIMEOUT, "another client can acquire it", free).await;
        owned.release().await.expect("release");
    }
}

/// The result of a task that waits for its turn.
pub(crate) async fn acquisition_result(waiting: JoinHandle<Result<Ownership>>) -> Result<Ownership> {
    timeout(WAIT_TIMEOUT, waiting).await.expect("the waiting ends").expect("no panic")
}

/// What a contender has acquired.
#[derive(Debug)]
pub(crate) enum Ownership {
    Lock(Lock),
    Leadership(Leadership),
}

/// Evaluates an expression for the lock or leadership.
macro_rules! either {
    ($owned:expr, $it:ident => $result:expr) => {
        match $owned {
            Ownership::Lock($it) => $result,
            Ownership::Leadership($it) => $result,
        }
    };
}

impl Ownership {
    pub(crate) fn key(&self) -> &str {
        either!(self, it => it.key())
    }

    /// The fencing token.
    pub(crate) fn token(&self) -> i64 {
        either!(self, it => it.token())
    }

    pub(crate) fn is_held(&self) -> bool {
        match self {
            Ownership::Lock(lock) => lock.is_held(),
            Ownership::Leadership(leadership) => leadership.is_leader(),
        }
    }

    /// Waits until the lock or leadership is no longer held. Returns whether it was lost.
    pub(crate) async fn wait_and_check_lost(&self) -> bool {
        either!(self, it => {
            it.lost().await;
            it.loss().await
        })
    }

    pub(crate) fn loss_reason(&self) -> Option<LossReason> {
        either!(self, it => it.loss_reason())
    }

    /// The condition that makes a write depend on this ownership.
    pub(crate) fn guard(&self) -> Guard {
        either!(self, it => it.guard())
    }

    pub(crate) async fn put(&self, key: &str, value: &str) -> Result<i64> {
        either!(self, it => it.put(key, value).await)
    }

    pub(crate) async fn put_with(&self, key: &str, value: &str, options: PutOptions) -> Result<i64> {
        either!(self, it => it.put_with(key, value, options).await)
    }

    /// `Lock::unlock` or `Leadership::resign`.
    pub(crate) async fn release(&self) -> Result<()> {
        match self {
            Ownership::Lock(lock) => lock.unlock().await,
            Ownership::Leadership(leadership) => leadership.resign().await,
        }
    }
}
