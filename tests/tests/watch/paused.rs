//! A program that does not run for a while cannot know what its watches have missed.

use std::thread;
use std::time::Duration;

use gocore_etcd_core::Range;
use gocore_etcd_tests::fixtures::{client, client_of};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::runtime::Builder;

use crate::WAIT_TIMEOUT;

/// Longer than the 6 s after which watches are `behind`.
const PAUSE: Duration = Duration::from_secs(7);

#[tokio::test]
async fn a_message_from_during_a_pause_does_not_make_a_view_current() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let paused = client([proxy.endpoint()]).await;
    let view = paused.kv().view(Range::prefix("/w/")).expect("view");
    view.wait_synced(0).await.expect("synced");
    eventually(WAIT_TIMEOUT, "it watches", async || (server.metrics().await.watchers() == 1).then_some(())).await;

    // This blocks the runtime of the client, as a stopped process would.
    thread::scope(|scope| {
        scope.spawn(|| {
            let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(async { client_of(&server).await.kv().put("/w/k", "").await.expect("put") });
            thread::sleep(PAUSE);
            proxy.black_hole();
        });
    });
    view.wait_synced(1).await.expect("the change has waited in the socket");
    assert!(view.age() >= PAUSE, "{:?}", view.age());
    assert_eq!(paused.status().watches[0].state, "behind");
    proxy.end_fault();
    eventually(WAIT_TIMEOUT, "etcd has answered", async || view.age().is_zero().then_some(())).await;
}
