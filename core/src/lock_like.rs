//! What locks, leaderships and leases have in common, for the C library and the program `gocore-etcd`. Not meant for
//! users of the Rust crate.

use std::time::Duration;

use futures_util::FutureExt;

use crate::base::error::Result;
use crate::base::loss_reason::LossReason;
use crate::election::Leadership;
use crate::lease::Lease;
use crate::lock::Lock;
use crate::protocol::kv_client::{Guard, PutOptions};

/// Something that is held until it is released or lost: a lock, a leadership or a lease.
pub trait Losable: Send + Sync + 'static {
    /// Waits until it is no longer held. See [`Lock::lost`].
    fn ended(&self) -> impl Future<Output = ()> + Send + 'static + use<Self>;
    /// Waits until it is lost (true) or released (false). See [`Lock::loss`].
    fn loss(&self) -> impl Future<Output = bool> + Send + 'static;
    /// See [`Lock::loss_reason`].
    fn loss_reason(&self) -> Option<LossReason>;
}

/// Something that contenders compete for: a lock or a leadership.
pub trait LockLike: Losable {
    /// See [`Lock::key`].
    fn key(&self) -> &str;
    /// The fencing token. See [`Lock::token`].
    fn token(&self) -> i64;
    /// See [`Lock::guard`].
    fn guard(&self) -> Guard;
    /// See [`Lock::is_held`].
    fn is_held(&self) -> bool;
    /// See [`Lock::remaining`].
    fn remaining(&self) -> Duration;
    /// See [`Lock::put_with`].
    fn put(&self, key: Vec<u8>, value: Vec<u8>, options: PutOptions) -> impl Future<Output = Result<i64>> + Send;
}

macro_rules! losable {
    ($($held:ident: $ended:ident),*) => {$(
        impl Losable for $held {
            fn ended(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
                self.$ended().map(drop)
            }
            fn loss(&self) -> impl Future<Output = bool> + Send + 'static {
                self.loss()
            }
            fn loss_reason(&self) -> Option<LossReason> {
                self.loss_reason()
            }
        }
    )*};
}

macro_rules! lock_like {
    ($($held:ident: $is_held:ident),*) => {$(
        impl LockLike for $held {
            fn key(&self) -> &str {
                self.key()
            }
            fn token(&self) -> i64 {
                self.token()
            }
            fn guard(&self) -> Guard {
                self.guard()
            }
            fn is_held(&self) -> bool {
                self.$is_held()
            }
            fn remaining(&self) -> Duration {
                self.remaining()
            }
            fn put(
                &self,
                key: Vec<u8>,
                value: Vec<u8>,
                options: PutOptions,
            ) -> impl Future<Output = Result<i64>> + Send {
                self.put_with(key, value, options)
            }
        }
    )*};
}

losable!(Lock: lost, Leadership: lost, Lease: loss);
lock_like!(Lock: is_held, Leadership: is_leader);
