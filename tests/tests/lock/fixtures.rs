//! Fixtures and helpers for these tests.

use std::time::Duration;

use etcd_client::{CompactionOptions, PutOptions};
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::lock_or_election::Ownership;

pub(crate) use gocore_etcd_tests::fixtures::{SHORT_WAIT, WAIT_TIMEOUT, client, client_of};

/// A client behind a proxy, with a short request timeout, so that a response soon counts as lost.
pub(crate) async fn client_with_short_timeout(proxy: &Proxy, request_timeout: Duration) -> Client {
    Client::connect(ClientConfig::new([proxy.endpoint()]).request_timeout(request_timeout)).await.expect("connect")
}

/// Waits until at least `watches` watches are open.
pub(crate) async fn wait_for_watch_count(server: &Server, watches: u64) {
    let watched = async || (server.metrics().await.watchers() >= watches).then_some(());
    eventually(WAIT_TIMEOUT, "the watches are open", watched).await;
}

/// Puts a key with a plain client, under a new lease unless `ttl` is 0.
pub(crate) async fn put(etcd: &etcd_client::Client, key: impl Into<Vec<u8>>, value: &str, ttl: i64) {
    let lease = match ttl {
        0 => 0,
        ttl => etcd.lease_client().grant(ttl, None).await.expect("grant").id(),
    };
    etcd.kv_client().put(key, value, Some(PutOptions::new().with_lease(lease))).await.expect("put");
}

/// The lease id at the end of the key of a contender (a holder or waiter).
pub(crate) fn lease_of(key: &str) -> i64 {
    // A number follows the lease while the session still withdraws an earlier contender.
    let lease = key.rsplit('/').next().and_then(|name| name.split('-').next()).expect("a name");
    i64::from_str_radix(lease, 16).expect("the name of a contender begins with its lease")
}

/// Compacts everything before `revision`.
pub(crate) async fn compact(etcd: &etcd_client::Client, revision: i64) {
    let physical = Some(CompactionOptions::new().with_physical());
    etcd.kv_client().compact(revision, physical).await.expect("compact");
}

/// Checks that the same owner still holds the lock or leadership, both locally and in etcd.
pub(crate) async fn assert_still_owns(owned: &Ownership, fencing_token: i64) {
    assert!(owned.is_held(), "it was lost: {:?}", owned.loss_reason());
    assert!(timeout(Duration::ZERO, owned.wait_and_check_lost()).await.is_err(), "no loss was reported");
    assert_eq!(owned.token(), fencing_token);
    loop {
        match owned.put("/data", "mine").await {
            Ok(_) => return,
            // The write was in flight on the killed member, or proposed to the former leader.
            Err(error) if error.maybe_applied() => {}
            Err(error) => panic!("etcd does not accept the guarded write: {error}"),
        }
    }
}
