//! A cluster that is restored from a backup: what the backup does not contain is lost, and what was released after it
//! blocks no one.

use std::time::Duration;

use gocore_etcd_core::{Client, ErrorKind};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of, client_with_short_timeout, wait_for_watch_count};
use crate::lock_or_election::{KINDS, Kind, Ownership, acquisition_result};

/// Much longer than every timeout here, so that no loss is detected by an expired lease.
const TTL: Duration = Duration::from_secs(60);

/// Acquires the lock or leadership as soon as etcd is available again.
async fn acquire_when_available(kind: Kind, client: &Client, key: &str) -> Ownership {
    let acquire = async || kind.acquire(client, key, TTL).await.ok();
    eventually(WAIT_TIMEOUT, &format!("{kind:?} {key} is free"), acquire).await
}

async fn assert_lost(owned: &Ownership) {
    assert!(timeout(WAIT_TIMEOUT, owned.wait_and_check_lost()).await.expect("it is noticed"), "not released");
    assert!(!owned.is_held());
    assert_eq!(owned.put("/data", "stale").await.expect_err("lost").kind(), ErrorKind::Lost);
    assert_eq!(owned.release().await.expect_err("lost").kind(), ErrorKind::Lost);
}

#[tokio::test]
async fn after_a_restore_only_what_the_backup_has_and_was_not_released_is_held() {
    let mut server = Server::plain().await;
    let (old_client, new_client) = (client_of(&server).await, client_of(&server).await);
    let mut owned_by_kind = Vec::new();
    for kind in KINDS {
        let mut owned = Vec::new();
        for key in ["kept", "released", "acquired again"] {
            owned.push(kind.acquire(&old_client, key, TTL).await.expect("free"));
        }
        owned_by_kind.push((kind, owned));
    }
    let backup = server.back_up();
    server.restart().await;
    let mut lost = Vec::new();
    let mut waiters = Vec::new();
    for (kind, owned) in &mut owned_by_kind {
        // The backup contains the session (lease) of `old_client`, which holds "warm", but not that of `new_client`,
        // which holds "cold".
        lost.push(acquire_when_available(*kind, &old_client, "warm").await);
        lost.push(acquire_when_available(*kind, &new_client, "cold").await);
        for released in owned.drain(1..) {
            released.release().await.expect("release");
        }
        lost.push(acquire_when_available(*kind, &old_client, "acquired again").await);
        waiters.push(kind.spawn_acquire(&new_client, "kept", TTL));
    }
    // The watched keys are one key per session, four owned keys each for locks and elections, and the predecessors of
    // the waiters.
    wait_for_watch_count(&server, 2 + 2 * 4 + 2).await;

    server.restore(backup);
    server.restart().await;
    // The restored cluster contains the keys that were released, under a lease that is still renewed.
    for owned in lost.drain(..) {
        assert_lost(&owned).await;
    }
    for waiter in waiters {
        assert_eq!(acquisition_result(waiter).await.expect_err("its key in the queue is gone").kind(), ErrorKind::Lost);
    }
    for (kind, owned) in owned_by_kind {
        for key in ["released", "acquired again", "warm", "cold"] {
            for client in [&old_client, &new_client] {
                acquire_when_available(kind, client, key).await.release().await.expect("release");
            }
        }
        assert!(owned[0].is_held());
        owned[0].put("/data", "mine").await.expect("etcd knows it too");
        owned[0].release().await.expect("release");
    }
}

#[tokio::test]
async fn a_restore_is_noticed_after_the_store_has_passed_the_old_revision() {
    assert_restore_is_noticed(CutOff::WhileWatching).await;
}

#[tokio::test]
async fn a_restore_is_noticed_by_an_owner_that_was_cut_off_before_its_watch_began() {
    assert_restore_is_noticed(CutOff::RightAfterAcquiring).await;
}

#[derive(Clone, Copy, PartialEq)]
enum CutOff {
    WhileWatching,
    RightAfterAcquiring,
}

/// The client stays cut off until the restored store has passed its old revision.
async fn assert_restore_is_noticed(cut_off: CutOff) {
    for kind in KINDS {
        let mut server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let client = client_with_short_timeout(&proxy, WAIT_TIMEOUT).await;
        let kept = kind.acquire(&client, "kept", TTL).await.expect("free");
        let backup = server.back_up();
        server.restart().await;
        let lost = acquire_when_available(kind, &client, "lost").await;
        let mut waiter = None;
        if cut_off == CutOff::WhileWatching {
            waiter = Some(kind.spawn_acquire(&client, "lost", TTL));
            // The session's record, the keys of two owners, and the waiter's predecessor.
            wait_for_watch_count(&server, 4).await;
        }

        proxy.reset_and_refuse_connections();
        server.restore(backup);
        server.restart().await;
        let other = client_of(&server).await;
        for _ in 0..20 {
            other.kv().put("/other", "").await.expect("put");
        }
        proxy.end_fault();
        assert_lost(&lost).await;
        if let Some(waiter) = waiter {
            assert_eq!(acquisition_result(waiter).await.expect_err("its key is gone").kind(), ErrorKind::Lost);
        }
        kept.release().await.expect("still held");
    }
}
