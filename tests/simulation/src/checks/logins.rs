//! Whatever has happened to a client, it can still log in.

use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::time::{Instant, sleep};

use crate::world::{World, report_violation};

/// Longer than the last faults of a scenario last.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Makes etcd refuse all tokens, and checks that each client reads a key. Does nothing if etcd has no users.
pub async fn assert_possible(world: &World, clients: impl IntoIterator<Item = &Client>) {
    if !world.cluster.has_users() {
        return;
    }
    let readers: Vec<_> = clients.into_iter().map(Client::kv).collect();
    // A forgotten future that queues behind a running login blocks only the next one.
    for _ in 0..2 {
        world.cluster.revoke_tokens();
        for reader in &readers {
            let end = Instant::now() + TIMEOUT;
            // A read gives up if several tokens in a row are refused, as when this runs for many clients at once.
            while let Err(error) = reader.get("after-a-login").await {
                if Instant::now() > end {
                    return report_violation(format!("a client cannot log in any more: {error}"));
                }
                sleep(Duration::from_secs(1)).await;
            }
        }
    }
}
