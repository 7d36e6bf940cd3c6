//! Readers, writers and semaphores: who holds together, and who waits for whom.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;

use gocore_etcd_core::{Client, ContenderKind, ErrorKind, Lock, LockOptions, LossReason, Range, Result};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Proxy, Server};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use crate::fixtures::{SHORT_WAIT, WAIT_TIMEOUT, client, client_of, put};
use crate::lock_or_election::Kind;

const TTL: Duration = Duration::from_secs(30);

fn reader() -> LockOptions {
    LockOptions::new().shared(true)
}

/// The options for one permit of a semaphore that has `limit` permits.
fn permit(limit: u32) -> LockOptions {
    LockOptions::new().limit(limit)
}

type Waiter = JoinHandle<Result<Lock>>;

fn spawn_lock(client: &Client, options: LockOptions) -> Waiter {
    let client = client.clone();
    tokio::spawn(async move { client.lock_with("k", TTL, options).await })
}

/// Starts a waiter for the lock `k`, and returns when it is in the queue.
async fn enqueue(client: &Client, etcd: &etcd_client::Client, options: LockOptions) -> Waiter {
    let before = Kind::Lock.contenders(etcd, "k").await.len();
    let waiter = spawn_lock(client, options);
    Kind::Lock.until_contenders(etcd, "k", before + 1).await;
    waiter
}

async fn until_acquired(waiter: Waiter) -> Lock {
    timeout(WAIT_TIMEOUT, waiter).await.expect("its turn comes").expect("no panic").expect("lock")
}

async fn assert_still_waits(waiter: &Waiter) {
    sleep(SHORT_WAIT).await;
    assert!(!waiter.is_finished());
}

async fn try_lock(client: &Client, options: LockOptions) -> Option<Lock> {
    client.try_lock_with("k", TTL, options).await.expect("try")
}

#[tokio::test]
async fn readers_hold_together_and_do_not_overtake_a_waiting_writer() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    for first_to_leave in 0..2 {
        let mut readers = vec![
            until_acquired(spawn_lock(&client, reader())).await,
            try_lock(&client, reader()).await.expect("shared"),
        ];
        assert!(try_lock(&client, LockOptions::new()).await.is_none());
        let writer = enqueue(&client, &etcd, LockOptions::new()).await;
        assert!(try_lock(&client, reader()).await.is_none());
        let late = [enqueue(&client, &etcd, reader()).await, enqueue(&client, &etcd, permit(3)).await];
        readers.remove(first_to_leave).unlock().await.expect("unlock");
        assert_still_waits(&writer).await;
        readers[0].put("/data", "read").await.expect("the other reader still holds the lock");
        readers[0].unlock().await.expect("unlock");
        let writer = until_acquired(writer).await;
        assert_still_waits(&late[0]).await;
        assert!(!late[1].is_finished() && writer.token() > readers[0].token());
        writer.unlock().await.expect("unlock");
        let [a, b] = late;
        for late in [until_acquired(a).await, until_acquired(b).await] {
            late.unlock().await.expect("unlock");
        }
    }
}

/// If the limit is above 32, a waiter watches the whole queue instead of single keys.
#[tokio::test]
async fn the_next_waiter_gets_whichever_permit_is_released() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    for limit in [3, 35] {
        let mut holders = Vec::new();
        while let Some(holder) = try_lock(&client, permit(limit)).await {
            holders.push(holder);
            assert!(holders.len() <= limit as usize);
        }
        assert_eq!(holders.len(), limit as usize);
        let mut waiters = Vec::new();
        for _ in 0..5 {
            waiters.push(enqueue(&client, &etcd, permit(limit)).await);
        }
        waiters.remove(1).abort();
        for (index_to_release, waiter) in [2, 0, 1, limit as usize - 1].into_iter().zip(waiters) {
            assert_still_waits(&waiter).await;
            holders.remove(index_to_release).unlock().await.expect("unlock");
            holders.push(until_acquired(waiter).await);
        }
        drop(holders);
        Kind::Lock.until_contenders(&etcd, "k", 0).await;
    }
}

#[tokio::test]
async fn under_contention_there_are_never_more_holders_than_the_limit_and_none_beside_a_writer() {
    const WRITER_WEIGHT: u32 = 1000;
    let server = Server::plain().await;
    let (holders, max_holders) = (Arc::new(AtomicU32::new(0)), Arc::new(AtomicU32::new(0)));
    let mut workers = JoinSet::new();
    for worker in 0..8 {
        let (client, holders, max_holders) = (client_of(&server).await, holders.clone(), max_holders.clone());
        workers.spawn(async move {
            for turn in 0..10 {
                let (options, weight) = if worker == 0 { (permit(1), WRITER_WEIGHT) } else { (permit(3), 1) };
                let lock = client.lock_with("k", TTL, options).await.expect("lock");
                let others = holders.fetch_add(weight, SeqCst);
                assert!(others < if weight == WRITER_WEIGHT { 1 } else { 3 }, "{others} others hold it");
                max_holders.fetch_max(others + 1, SeqCst);
                sleep(Duration::from_millis(10 + (worker + turn) % 4 * 15)).await;
                holders.fetch_sub(weight, SeqCst);
                lock.unlock().await.expect("unlock");
            }
        });
    }
    workers.join_all().await;
    assert!(max_holders.load(SeqCst) > 1, "the lock was never shared");
}

#[tokio::test]
async fn each_contender_obeys_its_own_limit_and_a_limit_of_0_is_refused() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _two = [try_lock(&client, permit(2)).await.expect("free"), try_lock(&client, permit(5)).await.expect("second")];
    assert!(try_lock(&client, permit(2)).await.is_none() && try_lock(&client, permit(1).shared(true)).await.is_none());
    assert!(try_lock(&client, permit(3)).await.is_some() && try_lock(&client, permit(u32::MAX)).await.is_some());
    let error = client.lock_with("k", TTL, permit(0)).await.expect_err("no permits");
    assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("limit: "), "{error}");
}

/// A foreign contender is a key in the lock's queue that another library wrote. A longer name is a lock such as `k/1`.
#[tokio::test]
async fn every_foreign_contender_is_a_writer_and_keys_of_longer_names_are_ignored() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    for name in ["0", "}", "\u{7f}", "é"] {
        let writer = format!("/go-core/locks/k/{name}");
        put(&etcd, writer.as_str(), "", 0).await;
        assert!(try_lock(&client, reader()).await.is_none(), "{name}");
        // These keys are newer than the writer's, and sort before, among and after those of the shared contenders.
        for longer in ["1/a", "~/a", "~/~b", "ü/a"] {
            put(&etcd, format!("/go-core/locks/k/{longer}"), "", 0).await;
        }
        assert!(try_lock(&client, reader()).await.is_none() && try_lock(&client, permit(2)).await.is_none(), "{name}");
        let waiters = [enqueue(&client, &etcd, permit(2)).await, enqueue(&client, &etcd, reader()).await];
        assert_still_waits(&waiters[0]).await;
        assert!(!waiters[1].is_finished());
        client.kv().delete(writer).await.expect("delete");
        for waiter in waiters {
            until_acquired(waiter).await.unlock().await.expect("unlock");
        }
        client.kv().delete(Range::prefix("/go-core/locks/")).await.expect("delete");
    }
}

#[tokio::test]
async fn a_holder_that_is_cut_off_has_lost_its_permit_before_the_next_gets_it() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (cut_off, other, etcd) = (client([proxy.endpoint()]).await, client_of(&server).await, server.client().await);
    let lost = cut_off.lock_with("k", Duration::from_secs(3), permit(2)).await.expect("free");
    let kept = try_lock(&other, permit(2)).await.expect("the second");
    let next = enqueue(&other, &etcd, permit(2)).await;
    proxy.black_hole();
    let _next = until_acquired(next).await;
    assert_eq!((lost.loss_reason(), kept.is_held()), (Some(LossReason::Expired), true));
}

#[tokio::test]
async fn a_lost_response_takes_one_permit_and_a_cancelled_call_none() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, etcd) = (client([proxy.endpoint()]).await, server.client().await);
    let _first = try_lock(&ours, permit(2)).await.expect("free");
    proxy.hold_responses();
    let second = enqueue(&ours, &etcd, permit(2)).await;
    let third = enqueue(&ours, &etcd, permit(2)).await;
    enqueue(&ours, &etcd, reader()).await.abort();
    proxy.drop_connections();
    proxy.end_fault();
    let second = until_acquired(second).await;
    Kind::Lock.until_contenders(&etcd, "k", 3).await;
    assert_still_waits(&third).await;
    second.unlock().await.expect("unlock");
    drop(until_acquired(third).await);
}

#[tokio::test]
async fn contenders_are_listed_in_order_with_their_processes() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    assert_eq!(client.contenders("k").await.expect("list"), []);
    let holders =
        [try_lock(&client, permit(2)).await.expect("free"), try_lock(&client, reader()).await.expect("shared")];
    let _waiters = [enqueue(&client, &etcd, permit(2)).await, enqueue(&client, &etcd, permit(1)).await];
    put(&etcd, "/go-core/locks/k/~foreign", "no JSON", 0).await;
    let _longer = client.lock("k/longer", TTL).await.expect("lock");
    let _leadership = client.campaign("k", "me", TTL).await.expect("campaign");

    let listed = client.contenders("/k/").await.expect("list");
    let shown: Vec<_> = listed.iter().map(|one| (one.holds, one.shared, one.limit, one.identity.as_str())).collect();
    let waiting = [(false, true, Some(2), ""), (false, false, None, ""), (false, true, None, "")];
    assert_eq!(shown[..2], [(true, true, Some(2), ""), (true, true, None, "")]);
    assert_eq!(shown[2..5], waiting);
    assert_eq!((&shown[5..], listed[5].kind), (&[(true, false, None, "me")][..], ContenderKind::Election));
    assert_eq!((listed[1].token, listed[1].pid, listed[4].pid), (holders[1].token(), std::process::id(), 0));
    let all = client.contenders_of(ContenderKind::Lock, None).await.expect("list");
    assert_eq!((all.len(), all[5].name.as_str(), all[5].holds), (6, "k/longer", true));
}

#[tokio::test]
async fn the_permissions_for_locks_are_enough_for_readers_jobs_and_their_listings() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(etcd_client::Permission::read_write("/go-core/locks/").with_prefix()).await;
    let client = client_of_user(&server).await;
    let _reader = try_lock(&client, reader()).await.expect("free");
    assert_eq!(client.contenders("k").await.expect("list").len(), 1);
    let _run = client.once("job", TTL).await.expect("once").expect("the first");
    assert_eq!(client.jobs().await.expect("jobs").len(), 1);
}
