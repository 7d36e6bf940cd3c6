//! No key stays in the queue of a lock or election without an owner or a waiter.
//!
//! Closing a client, dropping a handle and the end of an idle session all remove such a key. So this check comes before
//! `close`, while the handles and sessions are kept.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use gocore_etcd_core::{Client, LockOptions};

use crate::network::locked;
use crate::world::{World, report_violation};

/// The shared lock that keeps sessions alive.
const KEEPER: &str = "keeper";

/// After so long, the random faults are over, and leases of up to 10 s that nobody renews have expired.
pub const SETTLING_TIME: Duration = Duration::from_secs(30);

/// The handles that programs keep. Clones share them.
#[derive(Clone, Default)]
pub struct Stranded(Arc<Mutex<Vec<Box<dyn Send>>>>);

impl Stranded {
    /// Keeps the handle of something that was lost or given up.
    pub fn keep(&self, handle: impl Send + 'static) {
        locked(&self.0).push(Box::new(handle));
    }

    /// Keeps the client's session with this TTL from becoming idle, unless a fault prevents that.
    pub async fn keep_session(&self, client: &Client, ttl: Duration) {
        self.keep(client.lock_with(KEEPER, ttl, LockOptions::new().shared(true)).await);
    }

    /// Call this when nobody owns or waits for anything else.
    pub fn assert_none(&self, world: &World) {
        let count = |folder: &str| world.cluster.count(&format!("/go-core/{folder}/"));
        let (locks, elections) = (count("locks") - count(&format!("locks/{KEEPER}")), count("elections"));
        if locks + elections > 0 {
            report_violation(format!("{locks} keys of locks and {elections} of elections are stranded"));
        }
    }
}
