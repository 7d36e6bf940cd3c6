//! Requests that reach a member without a leader. The times are checked in simulated time
//! (`tests/simulation/src/scenarios/failover.rs`).

use futures_util::future::join_all;
use gocore_etcd_core::Range;
use gocore_etcd_tests::{Cluster, ClusterOptions, ServerOptions, eventually};

use crate::fixtures::{WAIT_TIMEOUT, client};

#[tokio::test]
async fn a_member_without_a_leader_refuses_a_write_which_waits_for_the_election() {
    let mut cluster = Cluster::start_with(ClusterOptions::new(2).without_peer_proxies()).await;
    let client = client([cluster.server(0).endpoint()]).await;
    let kv = client.kv().with_timeout(6 * WAIT_TIMEOUT);
    kv.put("/k", "old").await.expect("put");
    cluster.kill(1);
    let metrics = async || cluster.server(0).metrics().await;
    eventually(3 * WAIT_TIMEOUT, "it has no leader", async || (!metrics().await.has_leader()).then_some(())).await;

    let put = tokio::spawn(async move { kv.put("/k", "new").await });
    let is_sent_again = async || client.metrics().contains("request_retries_total{operation=\"kv.put\"}").then_some(());
    eventually(WAIT_TIMEOUT, "the put is refused, and sent again", is_sent_again).await;
    assert_eq!(client.kv().list(Range::key("/k").serializable()).await.expect("a read").kvs[0].value, b"old");
    client.raw_call("/etcdserverpb.Maintenance/Status", []).await.expect("it needs no leader");
    cluster.restart(1).await;
    put.await.expect("no panic").expect("put");
}

/// Followers pass writes to the dead leader until their election timeout.
#[tokio::test]
async fn no_write_is_lost_once_the_client_has_seen_the_leader_go() {
    let options = ClusterOptions::new(3).server(ServerOptions::new().default_etcd_timing());
    let mut cluster = Cluster::start_with(options.without_peer_proxies()).await;
    let client = client(cluster.direct_endpoints()).await;
    let kv = client.kv().with_timeout(6 * WAIT_TIMEOUT);
    let leader = cluster.leader().await;
    eventually(WAIT_TIMEOUT, "a busy client uses the leader", async || {
        join_all((0..40).map(|_| kv.put("/warm", ""))).await;
        (cluster.server(leader).metrics().await.requests_of("Put") > 0).then_some(())
    })
    .await;
    cluster.kill(leader);
    eventually(WAIT_TIMEOUT, "the client has noticed", async || {
        kv.list(Range::key("/warm").serializable()).await.expect("it needs no leader");
        (client.status().endpoints[leader].state != "healthy").then_some(())
    })
    .await;

    let keys = ["/a", "/b", "/c"];
    for (key, put) in keys.iter().zip(join_all(keys.map(|key| kv.put(key, ""))).await) {
        put.expect("it waits for the election");
        assert_eq!(kv.get(*key).await.expect("get").map(|kv| kv.version), Some(1));
    }
}
