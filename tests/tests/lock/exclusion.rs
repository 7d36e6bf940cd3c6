//! One owner at a time, in order of arrival. `tests/languages/exclusion.rs` tests this across processes and languages.

use std::time::Duration;

use gocore_etcd_core::{Range, SortBy};
use gocore_etcd_tests::Server;
use tokio::time::timeout;

use crate::fixtures::{SHORT_WAIT, client_of};
use crate::lock_or_election::{acquisition_result, for_lock_and_election};

const TTL: Duration = Duration::from_secs(20);

#[tokio::test]
async fn contenders_acquire_in_order_of_arrival_with_increasing_fencing_tokens_and_skip_cancelled_ones() {
    const CLIENTS: usize = 4;
    let server = Server::plain().await;
    let etcd = server.client().await;
    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        clients.push(client_of(&server).await);
    }
    for_lock_and_election(async |kind| {
        let mut owned = kind.acquire(&clients[0], "k", TTL).await.expect("free");
        let mut queue = Vec::new();
        // Each client queues twice, interleaved. Its second contender has another key with the same lease.
        for n in 0..2 * CLIENTS {
            queue.push(kind.spawn_acquire(&clients[n % CLIENTS], "k", TTL));
            kind.until_contenders(&etcd, "k", n + 2).await;
        }
        for gives_up in [4, 3, 0] {
            queue.remove(gives_up).abort();
        }
        kind.until_contenders(&etcd, "k", queue.len() + 1).await;
        // Give the waiters time to acquire it by mistake.
        assert!(timeout(SHORT_WAIT, owned.wait_and_check_lost()).await.is_err());
        assert!(queue.iter().all(|waiter| !waiter.is_finished()), "the owner still holds it");
        for (turn, waiter) in queue.into_iter().enumerate() {
            let before = owned.token();
            owned.release().await.expect("release");
            owned = acquisition_result(waiter).await.unwrap_or_else(|error| panic!("turn {turn}: {error}"));
            assert!(owned.is_held() && owned.token() > before, "turn {turn}");
            let oldest = Range::prefix(kind.queue_prefix("k")).sort_by(SortBy::CreateRevision).limit(1);
            let oldest = clients[0].kv().list(oldest).await.expect("list").kvs;
            assert_eq!(
                oldest[0].create_revision,
                owned.token(),
                "turn {turn}: the owner is the contender that arrived first"
            );
        }
    })
    .await;
}
