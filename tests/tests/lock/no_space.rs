//! An etcd whose store is full (NOSPACE).

use std::time::Duration;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, DeleteOptions};
use gocore_etcd_core::{Client, ErrorKind};
use gocore_etcd_tests::{Server, ServerOptions, skip_or_fail_in_ci};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of, compact};
use crate::lock_or_election::{KINDS, acquisition_result};

const TTL: Duration = Duration::from_secs(20);

/// Writes until etcd is full. It may refuse a write for lack of space although it has applied it.
async fn fill(client: &Client) {
    // The values that are in flight at the same time exceed the quota together, so that etcd may apply some.
    let mut writers = JoinSet::new();
    for task in 0..64 {
        let kv = client.kv();
        writers.spawn(async move {
            for n in 0.. {
                let key = format!("/block/{task}/{n}");
                if let Err(error) = kv.put(key.as_str(), vec![b'x'; 32 << 10]).await {
                    return (key, error);
                }
            }
            unreachable!("never full")
        });
    }
    for (key, error) in timeout(WAIT_TIMEOUT * 2, writers.join_all()).await.expect("it is full") {
        assert_eq!(error.kind(), ErrorKind::ResourceExhausted, "{error}");
        let found = client.kv().get(key.as_str()).await.expect("get");
        assert!(found.is_none() || error.maybe_applied(), "{error}");
    }
}

/// Frees the space and disarms the alarm.
async fn free_space(etcd: &etcd_client::Client) {
    let blocks = Some(DeleteOptions::new().with_prefix());
    etcd.kv_client().delete("/block/", blocks).await.expect("a delete is allowed");
    let revision = etcd.kv_client().get("/", None).await.expect("get").header().expect("a header").revision();
    compact(etcd, revision).await;
    let mut maintenance = etcd.maintenance_client();
    maintenance.defragment().await.expect("defragment");
    let alarms = maintenance.alarm(AlarmAction::Get, AlarmType::None, None).await.expect("alarms");
    let mut member = AlarmOptions::new();
    member.with_member(alarms.alarms().first().expect("the alarm was raised").member_id());
    maintenance.alarm(AlarmAction::Deactivate, AlarmType::Nospace, Some(member)).await.expect("disarm");
}

#[tokio::test]
async fn a_full_etcd_keeps_owners_refuses_new_ones_and_works_again_when_it_has_space() {
    let server = Server::start(ServerOptions::new().quota_backend_bytes(2 << 20)).await;
    if !server.etcd().has_lease_fixes() {
        return skip_or_fail_in_ci("a full etcd", "this old version then refuses even a delete in a transaction");
    }
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let mut contending = Vec::new();
    // KINDS: a lock and an election.
    for kind in KINDS {
        let owned = kind.acquire(&ours, "k", TTL).await.expect("free");
        contending.push((kind, owned, kind.spawn_acquire(&other, "k", TTL)));
        kind.until_contenders(&etcd, "k", 2).await;
    }
    // A client of its own, so that so much data does not delay the lease renewals of the other clients.
    fill(&client_of(&server).await).await;

    // Locks with the same TTL share a lease (a session). In an existing session, the server refuses the key; in a new
    // session, the lease.
    for (session, ttl) in [("existing session", TTL), ("new session", 2 * TTL)] {
        for kind in KINDS {
            let refused =
                timeout(WAIT_TIMEOUT, kind.acquire(&ours, "new", ttl)).await.expect("ends").expect_err(session);
            assert_eq!(refused.kind(), ErrorKind::ResourceExhausted, "{session}: {refused}");
            kind.until_contenders(&etcd, "new", 0).await;
        }
    }
    let mut next_owners = Vec::new();
    for (kind, owned, waiter) in contending {
        assert!(owned.is_held() && !waiter.is_finished());
        owned.release().await.expect("a delete is allowed");
        next_owners.push((kind, acquisition_result(waiter).await.expect("its turn")));
    }
    free_space(&etcd).await;
    for (kind, owned) in next_owners {
        assert!(owned.is_held());
        owned.release().await.expect("release");
        let again =
            timeout(WAIT_TIMEOUT, kind.acquire(&ours, "k", TTL)).await.expect("ends").expect("it is used again");
        assert!(again.is_held());
    }
}
