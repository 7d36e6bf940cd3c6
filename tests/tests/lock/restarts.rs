//! Owners and waiters survive restarts of the only server, and compactions. `cluster.rs` has failures of members.

use std::time::Duration;

use gocore_etcd_tests::{Proxy, Server};
use tokio::time::{sleep, timeout};

use crate::fixtures::{SHORT_WAIT, WAIT_TIMEOUT, assert_still_owns, client, client_of, compact, wait_for_watch_count};
use crate::lock_or_election::{KINDS, acquisition_result};

const TTL: Duration = Duration::from_secs(10);

#[tokio::test]
async fn owners_waiters_and_a_concurrent_release_survive_a_restart_of_the_only_server() {
    let mut server = Server::plain().await;
    let (holder, queued, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let mut before = Vec::new();
    for kind in KINDS {
        let kept = kind.acquire(&holder, "kept", TTL).await.expect("free");
        let released = kind.acquire(&holder, "released", TTL).await.expect("free");
        let waiters = ["kept", "released"].map(|key| kind.spawn_acquire(&queued, key, TTL));
        kind.until_contenders(&etcd, "kept", 2).await;
        kind.until_contenders(&etcd, "released", 2).await;
        before.push((kind, kept, released, waiters));
    }
    server.kill();
    timeout(SHORT_WAIT, holder.kv().get("/k")).await.expect_err("the client has noticed it");
    let mut during = Vec::new();
    for (kind, kept, released, waiters) in before {
        let releasing = tokio::spawn(async move { released.release().await });
        during.push((kept, waiters, releasing, kind.spawn_acquire(&holder, "late", TTL)));
    }
    // A fixed sleep, longer than an attempt waits for its first response, and shorter than the request timeout.
    sleep(Duration::from_secs(2)).await;
    server.restart().await;
    for (kept, [kept_waiter, released_waiter], releasing, late) in during {
        assert!(acquisition_result(late).await.expect("etcd was back in time").is_held());
        timeout(WAIT_TIMEOUT, releasing).await.expect("ended").expect("no panic").expect("release");
        assert!(acquisition_result(released_waiter).await.expect("its turn").is_held());
        assert_still_owns(&kept, kept.token()).await;
        assert!(!kept_waiter.is_finished(), "the waiter still waits");
        kept.release().await.expect("release");
        assert!(acquisition_result(kept_waiter).await.expect("the waiter has kept its place").is_held());
    }
}

#[tokio::test]
async fn a_waiter_learns_of_a_release_that_was_compacted_away_although_the_same_key_is_there_again() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (holder, queued, etcd) = (client_of(&server).await, client([proxy.endpoint()]).await, server.client().await);
    let mut contending = Vec::new();
    for kind in KINDS {
        let held = kind.acquire(&holder, "k", TTL).await.expect("free");
        contending.push((kind, held, kind.spawn_acquire(&queued, "k", TTL)));
    }
    // Six keys are watched: two session records (keys that describe the process behind a lease), the two owners' keys,
    // and the predecessors of the two waiters.
    wait_for_watch_count(&server, 6).await;
    proxy.reset_and_refuse_connections();
    let mut waiting = Vec::new();
    for (kind, held, waiter) in contending {
        let name = kind.contenders(&etcd, "k").await.remove(0);
        held.release().await.expect("release");
        // From here on, the next contender of the same session can reuse the name of this key.
        drop(held);
        waiting.push((waiter, kind.spawn_acquire(&holder, "k", TTL)));
        kind.until_contenders(&etcd, "k", 2).await;
        assert_eq!(kind.contenders(&etcd, "k").await[1], name, "the same name, now behind the waiter");
    }
    let newest = holder.kv().put("/noise", "").await.expect("put");
    compact(&etcd, newest).await;
    proxy.end_fault();
    for (waiter, requeued_holder) in waiting {
        let owned = acquisition_result(waiter).await.expect("its turn: the other came back behind it");
        assert!(!requeued_holder.is_finished());
        owned.release().await.expect("release");
        assert!(acquisition_result(requeued_holder).await.expect("its turn").is_held());
    }
}
