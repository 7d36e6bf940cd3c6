//! Other keys in the queue (the key prefix) of a lock or an election: contenders (owners and waiters) of other programs
//! count, and all other keys are ignored. `tests/interop` has the programs of the Go package go-core/etcd.

use std::time::Duration;

use etcd_client::{Txn, TxnOp};
use gocore_etcd_tests::Server;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of, lease_of, put};
use crate::lock_or_election::{acquisition_result, for_lock_and_election};

const TTL: Duration = Duration::from_secs(30);

#[tokio::test]
async fn keys_of_nested_names_and_other_keys_with_a_further_slash_are_not_waited_for() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let suffixes: [&[u8]; 8] = [b"1/x", b"1/2/3", b"/", b"//", b"x/", b"\0/\0", b"\xff\xfe/\x80", b"/67"];
    for_lock_and_election(async |kind| {
        let queue = kind.queue_prefix("jobs");
        let nested_owner = kind.acquire(&ours, "jobs/1", TTL).await.expect("free");
        for suffix in suffixes {
            put(&etcd, [queue.as_bytes(), suffix].concat(), "no contender", 0).await;
        }
        // Too many keys for one page of a listing.
        for page in 0..11 {
            let puts = (0..100).map(|n| TxnOp::put(format!("{queue}1/{page}-{n}"), "", None));
            etcd.kv_client().txn(Txn::new().and_then(puts.collect::<Vec<_>>())).await.expect("txn");
        }
        let owned =
            timeout(WAIT_TIMEOUT, kind.acquire(&ours, "jobs", TTL)).await.expect("waits for none").expect("free");
        assert!(kind.try_acquire(&ours, "jobs", TTL).await.expect("try").is_none());
        assert!(nested_owner.is_held());
        let waiter = kind.spawn_acquire(&ours, "jobs", TTL);
        // A newer key of a nested name (`jobs/1` below `jobs`) may come between the waiter and its predecessor.
        put(&etcd, format!("{queue}1/newer"), "", 0).await;
        owned.release().await.expect("release");
        acquisition_result(waiter).await.expect("its turn").release().await.expect("release");
        assert!(kind.try_acquire(&ours, "jobs", TTL).await.expect("try").is_some(), "free");
    })
    .await;
}

#[tokio::test]
async fn a_contender_of_any_name_and_value_is_waited_for_no_longer_than_its_own_lease() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let suffixes: [&[u8]; 6] = [b"x", b"\xff\xfe\x80", b"\0", b"-1", b"deadbeef-zz", "ä".as_bytes()];
    for_lock_and_election(async |kind| {
        let ttl_secs = 2;
        for suffix in suffixes {
            put(&etcd, [kind.queue_prefix("jobs").as_bytes(), suffix].concat(), "{\"any\": [value", ttl_secs).await;
        }
        assert!(kind.try_acquire(&ours, "jobs", TTL).await.expect("try").is_none(), "they hold it");
        let acquired =
            timeout(WAIT_TIMEOUT, kind.acquire(&ours, "jobs", TTL)).await.expect("no longer than 2 s and a bit");
        let _owned = acquired.expect("free");
        assert_eq!(kind.contenders(&etcd, "jobs").await.len(), 1, "all of them are gone, not only overtaken");
    })
    .await;
}

#[tokio::test]
async fn a_foreign_key_with_the_name_that_ours_would_get_is_an_ordinary_contender() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        // Acquiring another name starts the session, whose lease id is the last part of our keys.
        let lease_holder = kind.acquire(&ours, "warm", TTL).await.expect("free");
        let lease = lease_of(&kind.contenders(&etcd, "warm").await[0]);
        let name = format!("{}{lease:x}", kind.queue_prefix("jobs"));
        put(&etcd, name.as_str(), "squatter", 0).await;
        assert!(kind.try_acquire(&ours, "jobs", TTL).await.expect("try").is_none());
        let waiter = kind.spawn_acquire(&ours, "jobs", TTL);
        kind.until_contenders(&etcd, "jobs", 2).await;
        assert!(!waiter.is_finished());
        etcd.kv_client().delete(name.as_str(), None).await.expect("delete");
        let owned = acquisition_result(waiter).await.expect("its turn");
        owned.put("/data", "guarded by the name it got instead").await.expect("held");
        owned.release().await.expect("release");
        assert_eq!(kind.contenders(&etcd, "jobs").await, Vec::<String>::new());
        assert!(lease_holder.is_held(), "the session is unharmed");
    })
    .await;
}

#[tokio::test]
async fn a_value_put_over_our_key_changes_nothing() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        let owned = kind.acquire(&ours, "k", TTL).await.expect("free");
        let waiter = kind.spawn_acquire(&ours, "k", TTL);
        kind.until_contenders(&etcd, "k", 2).await;
        // Without a lease, the key would outlive the session, but the release deletes it by its create revision.
        put(&etcd, kind.contenders(&etcd, "k").await[0].as_str(), "overwritten", 0).await;
        owned.put("/data", "mine").await.expect("still the owner");
        assert!(owned.is_held() && !waiter.is_finished());
        owned.release().await.expect("release");
        assert!(acquisition_result(waiter).await.expect("its turn").is_held());
    })
    .await;
}
