//! The costs of the calls of `Kv`, as the documentation states them.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use gocore_etcd_core::{Cmp, Compare, Op, Range, Result, Txn, WatchOptions};
use tokio::task::JoinSet;

use crate::{MeteredServer, cost_of};

const CALLS_PER_MEASUREMENT: u64 = 10;

/// Checks that each call costs one request of `method`, no other requests, and `proposals` Raft proposals.
async fn costs<T>(server: &MeteredServer, what: &str, method: &str, proposals: u64, call: impl AsyncFn() -> Result<T>) {
    let calls = async || {
        for _ in 0..CALLS_PER_MEASUREMENT {
            call().await.unwrap_or_else(|error| panic!("{what}: {error}"));
        }
    };
    let (mut requests, proposed) = server.measure(calls).await;
    requests.remove("Status");
    assert_eq!(requests, BTreeMap::from([(method.to_owned(), CALLS_PER_MEASUREMENT)]), "{what}: requests");
    assert_eq!(proposed, proposals * CALLS_PER_MEASUREMENT, "{what}: proposals");
}

#[tokio::test]
async fn each_call_is_one_request_and_only_what_writes_is_a_proposal() {
    let server = MeteredServer::start().await;
    let client = server.client().await;
    let kv = client.kv();
    kv.put("/k", "v").await.expect("put");

    let exists = || Compare::version("/k", Cmp::Greater, 0);
    let read = || Op::get("/k");
    let nested_txn = |op: Op| Op::Txn(Txn::new().when(exists()).then(op));
    costs(&server, "get", "Range", 0, async || kv.get("/k").await).await;
    costs(&server, "get of nothing", "Range", 0, async || kv.get("/nothing").await).await;
    costs(&server, "list", "Range", 0, async || kv.list(Range::prefix("/")).await).await;
    let method = if server.etcd.etcd().version.panics_at_cancelled_read_txn() { "Range" } else { "Txn" };
    costs(&server, "serializable list", method, 0, async || kv.list(Range::prefix("/").serializable()).await).await;
    costs(&server, "put", "Put", 1, async || kv.put("/k", "v").await).await;
    costs(&server, "put with the previous value", "Put", 1, async || kv.put_with_prev("/k", "v", 0).await).await;
    let delete = async || kv.delete_with_prev("/nothing").await;
    costs(&server, "delete with the previous values", "DeleteRange", 1, delete).await;
    costs(&server, "delete with its revision", "DeleteRange", 1, async || kv.delete_with_revision("/no").await).await;
    costs(&server, "delete", "DeleteRange", 1, async || kv.delete("/nothing").await).await;
    let (cluster, leases) = (client.cluster(), client.leases());
    costs(&server, "members", "MemberList", 0, async || cluster.members().await).await;
    costs(&server, "revision", "Range", 0, async || cluster.revision().await).await;
    costs(&server, "compact", "Compact", 1, async || cluster.compact(1).await).await;
    costs(&server, "list of leases", "LeaseLeases", 0, async || leases.list().await).await;
    costs(&server, "raw call", "Put", 1, async || client.raw_call("/etcdserverpb.KV/Put", b"\x0a\x01k").await).await;
    let cost = server.measure(async || drop(cluster.status().await.expect("status"))).await;
    assert_eq!(cost, (BTreeMap::from([("MemberList".to_owned(), 1), ("Status".to_owned(), 1)]), 0));
    let txn = |txn: Txn| {
        let kv = kv.clone();
        async move || kv.commit(txn.clone()).await
    };
    costs(&server, "txn that reads", "Txn", 0, txn(Txn::new().when(exists()).then(read()).otherwise(read()))).await;
    costs(&server, "txn that compares", "Txn", 0, txn(Txn::new().when(exists()))).await;
    costs(&server, "txn that writes", "Txn", 1, txn(Txn::new().when(exists()).then(Op::put("/k", "v")))).await;
    let refused = Txn::new().when(Compare::absent("/k")).then(Op::put("/k", "v")).otherwise(read());
    costs(&server, "refused txn with a put", "Txn", 1, txn(refused)).await;
    let lock = client.lock("guard", Duration::from_secs(60)).await.expect("lock");
    // An older etcd can need a request that checks the permissions first.
    let version = server.etcd.etcd().version;
    if (version.major, version.minor) >= (3, 7) {
        costs(&server, "nested txn that writes", "Txn", 1, txn(Txn::new().then(nested_txn(Op::put("/k", "v"))))).await;
        let guarded = Txn::new().guarded_by(&lock).when(Compare::absent("/k")).otherwise(Op::put("/k", "v"));
        costs(&server, "txn whose guard protects both branches", "Txn", 1, txn(guarded)).await;
    }
    let guarded = Txn::new().guarded_by(&lock).when(Compare::absent("/k")).otherwise(read());
    costs(&server, "guarded txn that reads", "Txn", 0, txn(guarded.clone())).await;
    costs(&server, "guarded compare-and-swap", "Txn", 1, txn(guarded.then(Op::put("/k", "v")))).await;
    costs(&server, "put of a lock", "Txn", 1, async || lock.put("/k", "v").await).await;
}

#[tokio::test]
async fn each_page_is_one_request_and_no_proposal() {
    let server = MeteredServer::start().await;
    let kv = server.client().await.kv();
    for n in 0..7 {
        kv.put(format!("/p/{n}"), "v").await.expect("put");
    }
    let requests_and_proposals = cost_of(&server, async || {
        let mut next = Some(Range::prefix("/p/").limit(3));
        while let Some(range) = next {
            next = range.next_page(&kv.list(range.clone()).await.expect("list")).expect("a page");
        }
    });
    assert_eq!(requests_and_proposals.await, (3, 0));
}

#[tokio::test]
async fn each_call_for_a_lease_is_one_request_and_only_granting_and_revoking_are_proposals() {
    const TTL: Duration = Duration::from_secs(600);
    let server = MeteredServer::start().await;
    let leases = server.client().await.leases();
    let id = leases.grant(TTL).await.expect("grant");
    let granted = Mutex::new(Vec::new());
    let grant = async || {
        let id = leases.grant(TTL).await?;
        granted.lock().expect("no panic").push(id);
        Ok(())
    };
    costs(&server, "grant", "LeaseGrant", 1, grant).await;
    let ids = AtomicI64::new(1);
    let grant_with_id = async || leases.grant_with_id(ids.fetch_add(1, Ordering::Relaxed), TTL).await;
    costs(&server, "grant with an id", "LeaseGrant", 1, grant_with_id).await;
    costs(&server, "renew", "LeaseKeepAlive", 0, async || leases.renew(id).await).await;
    costs(&server, "time to live", "LeaseTimeToLive", 0, async || leases.time_to_live(id, true).await).await;
    let revoke = async || {
        let id = granted.lock().expect("no panic").pop().expect("as many as were granted");
        leases.revoke(id).await
    };
    costs(&server, "revoke", "LeaseRevoke", 1, revoke).await;
}

#[tokio::test]
async fn concurrent_gets_are_batched_32_per_request_with_no_proposal() {
    let server = MeteredServer::start().await;
    if server.etcd.etcd().version.panics_at_cancelled_read_txn() {
        return gocore_etcd_tests::skip::skip_or_fail_in_ci("combined gets", "this etcd can panic at them");
    }
    let client = server.client().await;
    let requests_and_proposals = cost_of(&server, async || {
        let gets: JoinSet<_> = (0..1 + 2 * 32)
            .map(|number| {
                let kv = client.kv();
                async move { kv.get(format!("/k{number}")).await }
            })
            .collect();
        for got in gets.join_all().await {
            assert_eq!(got.expect("get"), None);
        }
    });
    assert_eq!(requests_and_proposals.await, (3, 0), "the first get is sent at once, not in a batch");
}

#[tokio::test]
async fn a_watch_from_now_costs_one_read() {
    let server = MeteredServer::start().await;
    let client = crate::warm_client(&server).await;
    let options = WatchOptions::new();
    let cost = cost_of(&server, async || drop(client.kv().watch_from_now("k", options).await.expect("watch")));
    assert_eq!(cost.await, (1, 0));
}
