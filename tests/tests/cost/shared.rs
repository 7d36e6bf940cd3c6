//! The costs of shared locks and jobs, as (requests, Raft proposals). A permit is a lock that is held with a limit.
//! A job runs once per period among all clients (`Client::once`).

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{LockOptions, OnceOptions};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, without_timers};
use gocore_etcd_tests::{eventually, repeat_if_stalled};

use crate::{MeteredServer, TTL, cost_of, cost_with_timers, warm_client};

#[tokio::test]
async fn a_reader_and_a_permit_cost_as_much_as_a_lock() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    for options in [LockOptions::new().shared(true), LockOptions::new().limit(3)] {
        let other = client.lock_with("k", TTL, options).await.expect("lock");
        let cost = cost_of(&server, async || {
            client.lock_with("k", TTL, options).await.expect("lock").unlock().await.expect("unlock");
        });
        assert_eq!(cost.await, (2, 2), "{options:?}");
        other.unlock().await.expect("unlock");
    }
    assert_eq!(cost_of(&server, async || drop(client.contenders("nobody").await.expect("list"))).await, (2, 0));
}

#[tokio::test]
async fn passing_on_a_permit_wakes_at_most_the_limit_however_many_wait() {
    const LIMIT: u32 = 3;
    const WAITERS: u64 = 40;
    repeat_if_stalled(async |stalls| {
        let server = MeteredServer::watched_by(stalls).await;
        let client = warm_client(&server).await;
        let (sender, mut acquired) = tokio::sync::mpsc::channel(64);
        for _ in 0..u64::from(LIMIT) + WAITERS {
            let (client, sender) = (client.clone(), sender.clone());
            let options = LockOptions::new().limit(LIMIT);
            tokio::spawn(async move { sender.send(client.lock_with("k", TTL, options).await).await });
        }
        let mut holders = Vec::new();
        for _ in 0..LIMIT {
            holders.push(acquired.recv().await.expect("a holder").expect("lock"));
        }
        holders.sort_by_key(|holder| holder.token());
        // Each holder's key and the session record (the key under the client's lease) are watched too.
        let watched = async || (server.metrics().await.watchers() > (WAITERS + 1) * u64::from(LIMIT)).then_some(());
        eventually(WAIT_TIMEOUT, "all waiters watch", watched).await;
        // The oldest holder is watched by one waiter, and the newest by LIMIT waiters. A waiter that wakes up but must keep
        // waiting reads twice.
        for (index, requests) in [(0, 2), (LIMIT as usize - 1, 2 + 2 * (u64::from(LIMIT) - 1))] {
            let watchers = server.metrics().await.watchers();
            let cost = cost_with_timers(&server, async || {
                without_timers(Box::pin(async {
                    holders.remove(index).unlock().await.expect("unlock");
                    holders.push(acquired.recv().await.expect("the next").expect("lock"));
                }))
                .await;
                server.until_requests(requests).await;
                server.until_watchers(watchers - u64::from(LIMIT)).await;
                // A fixed sleep, because nothing more may happen.
                tokio::time::sleep(Duration::from_millis(300)).await;
            });
            assert_eq!(cost.await, (requests, 1), "holder {index}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_job_run_costs_six_requests_and_four_proposals_and_a_started_period_one_read() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let period = OnceOptions::due(UNIX_EPOCH + Duration::from_secs(1)).ttl(TTL);
    let cost = cost_of(&server, async || {
        let run = client.once_with("job", period).await.expect("once");
        run.expect("a new period").finish().await.expect("finish");
    });
    assert_eq!(cost.await, (6, 4));
    let cost = cost_of(&server, async || {
        assert!(client.once_with("job", OnceOptions::due(UNIX_EPOCH)).await.expect("once").is_none());
    });
    assert_eq!(cost.await, (1, 0));
    assert_eq!(cost_of(&server, async || drop(client.jobs().await.expect("jobs"))).await, (1, 0));
}
