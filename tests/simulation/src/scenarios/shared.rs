//! Readers, writers and the holders of a semaphore.

use std::sync::Arc;

use gocore_etcd_core::LockOptions;

use super::lock::{Worker, acquire, contend, hold};
use crate::checks::exclusion::Sharing;
use crate::random;
use crate::world::World;

/// The lock `a` has readers, and `b` is a semaphore with `limit` holders. Both also have writers.
pub(super) async fn run(world: World) {
    let limit = random::number(2..4);
    contend(&world, move |worker| work(worker, limit)).await;
}

async fn work(worker: Worker, limit: usize) {
    while worker.is_running() {
        let key = if random::happens(0.5) { "a" } else { "b" };
        let (options, sharing) = match key {
            _ if random::happens(0.2) => (LockOptions::new(), Sharing::Exclusive),
            "a" => (LockOptions::new().shared(true), Sharing::Reader),
            _ => (LockOptions::new().limit(limit as u32), Sharing::AtMost(limit)),
        };
        if let Some(lock) = acquire(&worker, key, options).await {
            hold(Arc::new(lock), sharing, &worker).await;
        }
    }
}
