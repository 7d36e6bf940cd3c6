//! The requests and watches of a quiet client share one connection, and renewals have another. The return to that
//! after a failure or a burst takes minutes, and is checked in simulated time (`tests/simulation/src/scenarios/ordinary.rs`).

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, KvView, Range, Registration};
use gocore_etcd_tests::balancer::balance;
use gocore_etcd_tests::{Proxy, Server, eventually, repeat_if_stalled};
use tokio::time::timeout;

use crate::fixtures::client;

/// Many times as long as the pause between two renewals.
const LONG_TIMEOUT: Duration = Duration::from_secs(60);

/// An instance with the default TTL, and a view of `/flags/` whose watch has delivered a change.
async fn instance_and_view(client: &Client) -> (Registration, KvView) {
    let instance = client.register(Descriptor::new("api", "1", "10.0.0.5:80"), Duration::ZERO).await.expect("register");
    let view = client.kv().view(Range::prefix("/flags/")).expect("view");
    timeout(LONG_TIMEOUT, view.wait_synced(0)).await.expect("in time").expect("open");
    client.kv().put("/flags/first", "").await.expect("put");
    timeout(LONG_TIMEOUT, view.wait_synced(1)).await.expect("in time").expect("open");
    (instance, view)
}

async fn renewals(server: &Server) -> u64 {
    server.metrics().await.messages_received_on("LeaseKeepAlive")
}

async fn until_renewed(server: &Server, times: u64) {
    let expected = renewals(server).await + times;
    eventually(LONG_TIMEOUT, "it is renewed", async || (renewals(server).await >= expected).then_some(())).await;
}

#[tokio::test]
async fn a_quiet_client_has_two_connections_and_a_busy_one_three() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        let link = Proxy::start(server.address());
        let client = client([link.endpoint()]).await;
        let _held = (instance_and_view(&client).await, client.lock("job", Duration::ZERO).await.expect("lock"));
        until_renewed(&server, 1).await;
        assert_eq!(link.traffic().accepted, 2);
        client.kv().put("/flags/large", vec![0; 40_000]).await.expect("put");
        until_renewed(&server, 2).await;
        assert_eq!(link.traffic().accepted, 3);
    })
    .await;
}

/// A proxy for HTTP/2 ends a stream that carries nothing.
#[tokio::test]
async fn an_idle_watch_stream_has_heartbeats_beside_renewals() {
    let server = Server::plain().await;
    let client = client([server.endpoint()]).await;
    let _held = instance_and_view(&client).await;
    let heartbeats = async || server.metrics().await.messages_received_on("Watch");
    let expected = heartbeats().await + 5;
    eventually(LONG_TIMEOUT, "heartbeats continue", async || (heartbeats().await >= expected).then_some(())).await;
}

/// The simulation's scenario `backlog` has more of this.
#[tokio::test]
async fn a_lock_survives_while_only_the_first_connection_works() {
    for breaks_later_ones in [Proxy::black_hole, Proxy::reset_and_refuse_connections] {
        repeat_if_stalled(async |stalls| {
            let server = Server::plain().await;
            stalls.watch(&server);
            let later = Proxy::start(server.address());
            let (mut first, others) = (Some(server.address()), later.address());
            let (address, _balancer) =
                balance(([127, 0, 0, 1], 0).into(), move || first.take().unwrap_or(others)).await;
            let client = client([address.to_string()]).await;
            let lock = client.lock("job", Duration::from_secs(10)).await.expect("lock");
            until_renewed(&server, 1).await;
            breaks_later_ones(&later);
            lock.put("/large", vec![0; 40_000]).await.expect("put");
            // That many outlast the TTL of the last renewal before the fault.
            until_renewed(&server, 3).await;
            assert!(lock.is_held());
        })
        .await;
    }
}
