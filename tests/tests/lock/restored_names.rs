//! A session uses the names of its keys again, so a restore can bring back a key whose name a newer contender has.
//!
//! Locks and elections are tested in turn. Copying a backup blocks the thread, so the other's requests could time out.

use std::time::Duration;

use futures_util::FutureExt;
use gocore_etcd_core::{Client, ErrorKind};
use gocore_etcd_tests::server::Backup;
use gocore_etcd_tests::{Proxy, Server};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of, client_with_short_timeout};
use crate::lock_or_election::{KINDS, Kind, acquisition_result};

/// No lease expires during a test.
const TTL: Duration = Duration::from_secs(600);

/// A server, and a client that a restore cuts off until the test lets it reconnect.
struct Setup {
    server: Server,
    proxy: Proxy,
    client: Client,
}

impl Setup {
    async fn new() -> Self {
        let server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let client = client_with_short_timeout(&proxy, TTL).await;
        Self { server, proxy, client }
    }

    /// The backup also has a released lock, whose deletion shows that the client has looked for restored keys.
    async fn back_up(&mut self) -> Backup {
        let witness = self.client.lock("witness", TTL).await.expect("free");
        let backup = self.server.back_up();
        self.server.restart().await;
        witness.unlock().await.expect("unlock");
        backup
    }

    async fn restore(&mut self, backup: Backup) {
        self.proxy.reset_and_refuse_connections();
        self.server.restore(backup);
        self.server.restart().await;
    }

    async fn reconnect(&self) {
        self.proxy.end_fault();
        self.until_contenders(Kind::Lock, "witness", 0).await;
    }

    async fn until_contenders(&self, kind: Kind, key: &str, count: usize) {
        kind.until_contenders(&self.server.client().await, key, count).await;
    }
}

#[tokio::test]
async fn a_call_during_a_restore_does_not_take_its_restored_key_for_a_new_one() {
    for kind in KINDS {
        let mut setup = Setup::new().await;
        let first = kind.acquire(&setup.client, "k", TTL).await.expect("free");
        let waiter = kind.spawn_acquire(&client_of(&setup.server).await, "k", TTL);
        setup.until_contenders(kind, "k", 2).await;
        let backup = setup.back_up().await;
        first.release().await.expect("release");
        let owner = acquisition_result(waiter).await.expect("its turn");

        setup.restore(backup).await;
        let mut again = Box::pin(kind.acquire(&setup.client, "k", TTL));
        assert!((&mut again).now_or_never().is_none());
        setup.reconnect().await;
        let (again, released) = tokio::join!(timeout(WAIT_TIMEOUT, again), owner.release());
        released.expect("the backup has its key");
        assert!(again.expect("its turn").expect("acquire").token() > owner.token(), "it has queued behind the owner");
    }
}

#[tokio::test]
async fn two_waiters_do_not_wait_for_each_other_after_a_restore() {
    for kind in KINDS {
        let mut setup = Setup::new().await;
        let other = client_of(&setup.server).await;
        let owner = kind.acquire(&other, "k", TTL).await.expect("free");
        let ours = kind.spawn_acquire(&setup.client, "k", TTL);
        setup.until_contenders(kind, "k", 2).await;
        let theirs = kind.spawn_acquire(&other, "k", TTL);
        setup.until_contenders(kind, "k", 3).await;
        let backup = setup.back_up().await;
        ours.abort();
        setup.until_contenders(kind, "k", 2).await;
        // This waits until the name is free again.
        assert!(kind.try_acquire(&setup.client, "k", TTL).await.expect("try").is_none());
        let _ours = kind.spawn_acquire(&setup.client, "k", TTL);
        setup.until_contenders(kind, "k", 3).await;

        setup.restore(backup).await;
        setup.reconnect().await;
        owner.release().await.expect("release");
        assert!(acquisition_result(theirs).await.expect("its turn").is_held());
    }
}

#[tokio::test]
async fn a_lost_owner_that_the_program_keeps_blocks_nobody() {
    for kind in KINDS {
        let mut setup = Setup::new().await;
        let first = kind.acquire(&setup.client, "k", TTL).await.expect("free");
        let backup = setup.back_up().await;
        first.release().await.expect("release");
        let kept = kind.acquire(&setup.client, "k", TTL).await.expect("free");

        setup.restore(backup).await;
        setup.reconnect().await;
        kind.until_free(&client_of(&setup.server).await, "k", TTL).await;
        assert_eq!(kept.release().await.expect_err("the backup lacks it").kind(), ErrorKind::Lost);
    }
}

#[tokio::test]
async fn a_restored_key_is_deleted_although_a_call_with_its_name_gives_up_before_it_has_sent_anything() {
    let mut setup = Setup::new().await;
    // More than a client requests at once. The other calls wait for their turn to send.
    let names: Vec<_> = (0..60).map(|number| format!("many/{number}")).collect();
    let mut locks = Vec::new();
    for name in &names {
        locks.push(setup.client.lock(name, TTL).await.expect("free"));
    }
    let backup = setup.back_up().await;
    for lock in locks {
        lock.unlock().await.expect("unlock");
    }

    setup.restore(backup).await;
    let mut calls: Vec<_> = names.iter().map(|name| Box::pin(setup.client.lock(name, TTL))).collect();
    assert!(calls.iter_mut().all(|call| call.now_or_never().is_none()));
    setup.reconnect().await;
    drop(calls);
    setup.until_contenders(Kind::Lock, "many", 0).await;
}
