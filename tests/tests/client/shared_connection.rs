//! The requests, watches and renewals of a quiet client share one connection. The return to it after a failure or a
//! burst takes minutes, and is checked in simulated time (`tests/simulation/src/scenarios/ordinary.rs`).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::{Client, Descriptor, KvView, Range, Registration};
use gocore_etcd_tests::relay::{self, Action, Interceptor};
use gocore_etcd_tests::{Proxy, Server, eventually, repeat_if_stalled};
use tokio::time::timeout;

use crate::fixtures::{client, client_of};

/// Many times as long as the pause between two renewals.
const LONG_TIMEOUT: Duration = Duration::from_secs(60);
/// After a longer stall, the client may try a second connection.
const MAX_STALL: Duration = Duration::from_millis(400);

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

/// Returns after a renewal, when the watch stream has sent nothing since the renewal before it.
async fn until_renewals_replace_heartbeats(server: &Server) {
    let heartbeats = async || server.metrics().await.messages_received_on("Watch");
    until_renewed(server, 1).await;
    eventually(LONG_TIMEOUT, "the heartbeats end", async || {
        let before = heartbeats().await;
        until_renewed(server, 1).await;
        (heartbeats().await == before).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_quiet_client_has_one_connection_and_a_busy_one_three() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch_with_limit(&server, MAX_STALL);
        let link = Proxy::start(server.address());
        let client = client([link.endpoint()]).await;
        let _held = (instance_and_view(&client).await, client.lock("job", Duration::ZERO).await.expect("lock"));
        until_renewed(&server, 1).await;
        assert_eq!(link.traffic().accepted, 1);
        client.kv().put("/flags/large", vec![0; 40_000]).await.expect("put");
        until_renewed(&server, 2).await;
        assert_eq!(link.traffic().accepted, 3);
    })
    .await;
}

#[tokio::test]
async fn events_queue_only_little_before_renewals_until_these_get_a_connection_of_their_own() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        assert_window_grows_after_renewals_have_left(&server).await;
    })
    .await;
}

async fn assert_window_grows_after_renewals_have_left(server: &Server) {
    const MAX_QUEUED: u64 = 100_000;
    let sent = Proxy::start(server.address());
    let slow = Proxy::start(sent.address());
    let received = Proxy::start(slow.address());
    let client = client([received.endpoint()]).await;
    let _held = instance_and_view(&client).await;
    until_renewed(server, 1).await;
    received.refuse();
    slow.throttle(100_000);
    let writer = client_of(server).await;
    for _ in 0..5 {
        writer.kv().put("/flags/large", vec![0; 1_000_000]).await.expect("put");
    }
    let queued = || sent.traffic().response_bytes.saturating_sub(received.traffic().response_bytes);
    let is_flowing = async || (received.traffic().response_bytes > 3 * MAX_QUEUED).then_some(());
    eventually(LONG_TIMEOUT, "the socket has been busy for a while", is_flowing).await;
    assert!(queued() < MAX_QUEUED, "{} bytes", queued());
    received.end_fault();
    eventually(LONG_TIMEOUT, "the window grows", async || (queued() > MAX_QUEUED).then_some(())).await;
}

/// Stalls watch streams and nothing else, as a proxy for HTTP/2 may.
#[derive(Clone, Default)]
struct StallWatches(Arc<AtomicBool>);

impl Interceptor for StallWatches {
    fn on_request(&self, _method: &str, _message: &Bytes) -> Action {
        Action::Forward
    }

    fn loses_response(&self, method: &str) -> bool {
        method == "Watch" && self.0.load(Ordering::Relaxed)
    }
}

#[tokio::test]
async fn renewals_replace_heartbeats_but_do_not_hide_a_stalled_watch_stream() {
    repeat_if_stalled(async |stalls| {
        let (server, stall) = (Server::plain().await, StallWatches::default());
        stalls.watch(&server);
        let client = client([relay::start(server.address(), stall.clone()).await.to_string()]).await;
        let (_instance, view) = instance_and_view(&client).await;
        until_renewals_replace_heartbeats(&server).await;
        stall.0.store(true, Ordering::Relaxed);
        client.kv().put("/flags/second", "").await.expect("put");
        let before = renewals(&server).await;
        eventually(LONG_TIMEOUT, "the view is behind", async || (!view.age().is_zero()).then_some(())).await;
        assert!(renewals(&server).await - before <= 1, "the first renewal with a later revision causes a check");
    })
    .await;
}
