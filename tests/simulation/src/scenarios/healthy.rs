//! Locks without faults of etcd or the network, with actions of users and operators.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, ErrorKind, Lock};
use tokio::time::{Instant, sleep, timeout};

use crate::checks::exclusion::Exclusion;
use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{machine, random, trace};

const TTL: Duration = Duration::from_secs(3);
/// The timeout of an operation. Without faults, each takes only a few requests.
const OP_TIMEOUT: Duration = Duration::from_millis(100);

/// Three clients, each of which also holds a lock of its own, so that its session lasts.
pub(super) async fn run(world: World) {
    let mutual_exclusion = Exclusion::new(&world);
    let mut clients = Vec::new();
    for name in ["alice", "bob", "carol"] {
        let client = world.client(name).await;
        // Like clones of a virtual machine, all clients draw the same random numbers, for example for the ids of their
        // leases.
        machine::repeat_random();
        let own = lock(&client, name).await;
        clients.push((client, own));
    }
    let [(alice, alices_own_lock), (bob, _), (carol, _)] = &clients[..] else { return };
    sleep(random::millis(1..3 * TTL.as_millis() as u64)).await;

    trace!("alice owns x, bob and carol wait, and bob gives up");
    let owned = Arc::new(lock(alice, "x").await);
    mutual_exclusion.record_owner("alice", &owned);
    let second = tokio::spawn(timeout(OP_TIMEOUT, wait_for_lock(bob, "x")));
    sleep(OP_TIMEOUT / 4).await;
    let third = tokio::spawn(wait_for_lock(carol, "x"));
    second.await.expect("no panic").expect_err("alice owns it");
    sleep(OP_TIMEOUT).await;
    if third.is_finished() {
        report_violation("carol owns x, because bob, who was before her, has given up".to_owned());
    }
    trace!("alice releases it");
    let since = Instant::now();
    if random::happens(0.5) {
        assert_returns_within(OP_TIMEOUT, "unlock", owned.unlock()).await.expect("etcd is healthy");
    }
    drop(owned);
    let owned = Arc::new(third.await.expect("no panic"));
    mutual_exclusion.record_owner("carol", &owned);
    if since.elapsed() > OP_TIMEOUT {
        report_violation(format!("carol waits for {:.1?} after the release", since.elapsed()));
    }

    trace!("bob takes over from alice while he enters the queue");
    for _ in 0..10 {
        let owned = lock(alice, "w").await;
        let next = tokio::spawn(timeout(2 * OP_TIMEOUT, wait_for_lock(bob, "w")));
        sleep(random::millis(1..8)).await;
        drop(owned);
        if next.await.expect("no panic").is_err() {
            report_violation("alice has released w, but bob does not get it".to_owned());
        }
    }

    trace!("an operator deletes the key of carol");
    sleep(OP_TIMEOUT).await;
    let since = Instant::now();
    mutual_exclusion.forget(&*owned);
    delete_as_operator(&world, &owned);
    let put = owned.put("y", "must not be written").await;
    if !put.as_ref().is_err_and(|error| error.kind() == ErrorKind::Lost) {
        report_violation(format!("carol writes as the owner, although she has lost the lock: {put:?}"));
    }
    let other = Arc::new(lock(alice, "z").await);
    sleep(OP_TIMEOUT).await;
    delete_as_operator(&world, &other);
    if timeout(2 * OP_TIMEOUT, other.lost()).await.is_err() {
        report_violation("the key of a lock was deleted by an operator, and its owner does not know".to_owned());
    }
    trace!("it took {:.1?}", since.elapsed());

    abandon_resign(&world, alice).await;
    close_during_grant(&world).await;

    sleep(4 * TTL).await;
    if !alices_own_lock.is_held() {
        report_violation(format!("a lock was lost, but nothing was wrong: {:?}", alices_own_lock.loss_reason()));
    }
    logins::assert_possible(&world, clients.iter().map(|(client, _)| client).collect::<Vec<_>>()).await;
    for (client, _) in &clients {
        assert_returns_within(OP_TIMEOUT, "close", client.close()).await.expect("etcd is healthy");
    }
    leftovers::assert_none(&world);
}

async fn abandon_resign(world: &World, client: &Client) {
    trace!("a leader gives up its resign after one poll, and keeps its candidacy");
    let candidacy = client.candidacy("chair", "me", TTL).expect("the client is open");
    sleep(OP_TIMEOUT).await;
    assert!(candidacy.is_leader());
    tokio::select! {
        biased;
        _ = candidacy.resign() => {}
        () = ready(()) => {}
    }
    sleep(OP_TIMEOUT).await;
    if world.cluster.count("/go-core/elections/") > 0 {
        report_violation("a candidacy has resigned, but keeps its key".to_owned());
    }
}

async fn close_during_grant(world: &World) {
    trace!("dave closes his client while he waits for a lease");
    let dave = world.client("dave").await;
    let leases = || world.cluster.read_store(|store| store.lease_ids().count());
    let leases_before = leases();
    let mut granting = Box::pin(dave.lease(TTL));
    if timeout(random::millis(1..4), &mut granting).await.is_ok() {
        return dave.close().await.expect("etcd is healthy");
    }
    let busy_caller = async {
        sleep(random::millis(1..50)).await;
        drop(granting.await);
    };
    let closing = async {
        dave.close().await.expect("etcd is healthy");
        if leases() > leases_before {
            report_violation("a lease has outlived the close of its client".to_owned());
        }
    };
    tokio::join!(closing, busy_caller);
}

async fn lock(client: &Client, key: &str) -> Lock {
    assert_returns_within(OP_TIMEOUT, "a free lock", client.lock(key, TTL)).await.expect("etcd is healthy")
}

fn wait_for_lock(client: &Client, key: &'static str) -> impl Future<Output = Lock> + Send + 'static {
    let client = client.clone();
    async move { client.lock(key, TTL).await.expect("etcd is healthy") }
}

/// Deletes the owner's key, as `etcdctl del` does.
fn delete_as_operator(world: &World, lock: &Lock) {
    world.cluster.delete_by_create_revision(lock.token());
}
