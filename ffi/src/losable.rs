//! What the handles of locks, leaderships and leases have in common: they can be lost. Locks and leaderships also have
//! one owner at a time.

use std::ffi::{CString, c_void};
use std::sync::Arc;

use gocore_etcd_core::bridge::{ForkGuarded, Limit, failed};
use gocore_etcd_core::{ErrorKind, Leadership, Lease, Lock, LossReason, PutOptions, Result};

use crate::args::{cancel_token, limit};
use crate::callback::loss;
use crate::callback::user_data::UserData;
use crate::cancel::gocore_etcd_cancel_token;
use crate::client::ClientShared;
use crate::entry_point::{OK, wait};
use crate::error::gocore_etcd_status;
use crate::kv::{Put, Request};
use crate::loss as losses;
use crate::out::{Out, Plain};
use crate::releasable::ReleasableShared;
use crate::subscription::gocore_etcd_subscription;

/// Something that can be lost: a lock, a leadership or a lease.
pub(crate) trait Losable: Send + Sync + 'static {
    /// Completes when it is no longer held: with true if it was lost, with false if it was released.
    fn loss(&self) -> impl Future<Output = bool> + Send + 'static;
    fn loss_reason(&self) -> Option<LossReason>;
}

/// What has one owner at a time: a lock or a leadership.
pub(crate) trait Owned: Losable {
    fn key(&self) -> &str;
    fn token(&self) -> i64;
    fn is_held(&self) -> bool;
    fn remaining(&self) -> std::time::Duration;
    fn put(&self, key: Vec<u8>, value: Vec<u8>, options: PutOptions) -> impl Future<Output = Result<i64>> + Send;
}

macro_rules! losable {
    ($($held:ident),*) => {$(
        impl Losable for $held {
            fn loss(&self) -> impl Future<Output = bool> + Send + 'static {
                self.loss()
            }
            fn loss_reason(&self) -> Option<LossReason> {
                self.loss_reason()
            }
        }
    )*};
}

macro_rules! owned {
    ($($held:ident: $is_held:ident),*) => {$(
        impl Owned for $held {
            fn key(&self) -> &str {
                self.key()
            }
            fn token(&self) -> i64 {
                self.token()
            }
            fn is_held(&self) -> bool {
                self.$is_held()
            }
            fn remaining(&self) -> std::time::Duration {
                self.remaining()
            }
            fn put(&self, key: Vec<u8>, value: Vec<u8>, options: PutOptions) -> impl Future<Output = Result<i64>> + Send {
                self.put_with(key, value, options)
            }
        }
    )*};
}

losable!(Lock, Leadership, Lease);
owned!(Lock: is_held, Leadership: is_leader);

/// The content of the handle of a lock or a leadership. The key and the token are copies, so that they can be read in a
/// forked child too.
pub(crate) struct OwnedHandle<T> {
    pub(crate) shared: ForkGuarded<Arc<ReleasableShared<T>>>,
    pub(crate) key: CString,
    pub(crate) token: i64,
}

impl<T: Owned> OwnedHandle<T> {
    pub(crate) fn new(held: Arc<T>, client: Arc<ClientShared>) -> Self {
        // Cannot fail: the core refuses names with NUL.
        let key = CString::new(held.key()).unwrap_or_default();
        let token = held.token();
        Self { shared: ForkGuarded::new(Arc::new(ReleasableShared { held, client })), key, token }
    }

    /// False in a forked child.
    pub(crate) fn is_held(&self, op: &'static str) -> bool {
        self.shared.get(op).is_ok_and(|shared| shared.held.is_held())
    }

    /// In milliseconds, rounded down. 0 in a forked child.
    pub(crate) fn remaining(&self, op: &'static str) -> i64 {
        self.shared.get(op).map_or(0, |shared| i64::try_from(shared.held.remaining().as_millis()).unwrap_or(i64::MAX))
    }
}

/// The future that acquires a lock or a leadership: it waits for other owners, or with `once` tries only once.
pub(crate) fn acquisition<T: 'static>(
    op: &'static str,
    once: bool,
    waiting: impl Future<Output = Result<T>> + Send + 'static,
    trying: impl Future<Output = Result<Option<T>>> + Send + 'static,
) -> Request<T> {
    if !once {
        return Box::pin(waiting);
    }
    let taken = move || failed(ErrorKind::DeadlineExceeded, op, "somebody else has it");
    Box::pin(async move { trying.await?.ok_or_else(taken) })
}

/// Waits until it is no longer held. If it is still held at the time limit, that is a status, not an error.
pub(crate) fn wait_lost<T: Losable>(
    op: &'static str,
    shared: Arc<ReleasableShared<T>>,
    timeout_ms: i64,
    cancel: *const gocore_etcd_cancel_token,
) -> Result<gocore_etcd_status> {
    let limit = limit(op, timeout_ms)?;
    let cancel = cancel_token(op, cancel)?;
    let (loss, client) = (shared.held.loss(), shared.client.clone());
    // Released first, so that waiting does not keep it held.
    drop(shared);
    let waited = wait(&client.runtime(op)?, op, limit, cancel, async move {
        loss.await;
        Ok(OK)
    });
    match waited {
        Err(error) if error.kind() == ErrorKind::DeadlineExceeded => Ok(error.kind().into()),
        other => other,
    }
}

/// The number of the reason for the loss. 0 if there is none, and in a forked child.
pub(crate) fn loss_reason<T: Losable>(op: &'static str, shared: &ForkGuarded<Arc<ReleasableShared<T>>>) -> i32 {
    shared.get(op).map_or(0, |shared| losses::number(shared.held.loss_reason()))
}

/// Subscribes `callback` to the loss.
pub(crate) fn on_lost<T: Losable>(
    op: &'static str,
    shared: &ReleasableShared<T>,
    callback: extern "C" fn(*mut c_void),
    user: UserData,
    out: Out<gocore_etcd_subscription>,
) -> Result<()> {
    loss::subscribe(op, &shared.client, out, shared.held.loss(), callback, user)
}

/// Writes a key if the lock or leadership is still held when etcd applies the write.
pub(crate) fn put<T: Owned>(
    op: &'static str,
    shared: &Arc<ReleasableShared<T>>,
    put: Put,
    revision: &Plain<i64>,
) -> Result<gocore_etcd_status> {
    let (writer, options) = (shared.clone(), put.options());
    let write = async move { writer.held.put(put.key, put.value, options).await };
    // No limit here: the core ends the request itself and then knows whether it may have been applied.
    revision.put(shared.client.wait(op, Limit::Never, write)?);
    Ok(OK)
}
