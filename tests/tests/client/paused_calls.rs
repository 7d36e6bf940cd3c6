//! A call that the program neither polls nor drops does not block the client's other calls.

use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use gocore_etcd_core::Range;
use gocore_etcd_tests::fixtures::{is_pending_for_a_while, without_timers};
use gocore_etcd_tests::{Auth, Proxy, Server, ServerOptions, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, as_user, client, client_of, connect_with};

const TTL: Duration = Duration::from_secs(600);

#[tokio::test]
async fn paused_calls_that_wait_for_a_login_block_no_later_login() {
    let auth = Auth::simple(TTL);
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let proxy = Proxy::start(server.address());
    proxy.hold_requests();
    let kv = connect_with(as_user([proxy.endpoint()], &auth).lazy(true)).await.kv();
    let mut paused = stream::iter(0..4).map(|_| kv.put("/go-core/paused", "")).buffered(4);
    assert!(is_pending_for_a_while(paused.next()).await);
    proxy.end_fault();

    let mut root = server.client().await;
    for _ in 0..2 {
        kv.put("/go-core/polled", "").await.expect("put");
        // This invalidates the user's tokens.
        root.user_change_password(&auth.user, &auth.password).await.expect("the same password");
    }
}

#[tokio::test]
async fn a_paused_first_lease_blocks_no_other() {
    let auth = Auth::simple(TTL);
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let client = connect_with(as_user([server.endpoint()], &auth).lazy(true)).await;
    let mut paused = Box::pin(client.lease(TTL));
    assert!(paused.as_mut().now_or_never().is_none());
    assert!(timeout(WAIT_TIMEOUT, client.lease(TTL)).await.expect("in time").expect("lease").is_alive());
}

#[tokio::test]
async fn a_burst_of_paused_locks_blocks_no_other_and_continues_afterwards() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _session = client.lock("first", TTL).await.expect("lock");
    let names: Vec<_> = (0..100).map(|number| format!("shard-{number}")).collect();
    let mut paused: Vec<_> = names.iter().map(|name| Box::pin(client.lock(name, TTL))).collect();
    without_timers(async {
        for lock in &mut paused {
            assert!(lock.now_or_never().is_none());
        }
        assert!(client.lock("index", TTL).await.expect("nobody holds it").is_held());
        for lock in paused {
            assert!(lock.await.expect("lock").is_held());
        }
    })
    .await;
}

#[tokio::test]
async fn only_the_locks_of_a_burst_get_a_task() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _session = client.lock("first", TTL).await.expect("lock");
    let names: Vec<_> = (0..100).map(|number| format!("shard-{number}")).collect();
    let mut locks: Vec<_> = names.iter().map(|name| Box::pin(client.lock(name, TTL))).collect();
    // Nothing else runs meanwhile, because this runtime has one thread.
    let runtime = tokio::runtime::Handle::current().metrics();
    let spawned = locks.iter_mut().map(|lock| {
        let before = runtime.num_alive_tasks();
        assert!(lock.now_or_never().is_none());
        runtime.num_alive_tasks() - before
    });
    let spawned: Vec<_> = spawned.collect();
    assert_eq!((spawned.first(), spawned.last()), (Some(&0), Some(&1)));
}

#[tokio::test]
async fn unread_responses_block_no_other() {
    const LISTINGS: u64 = 20;
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let kv = client([proxy.endpoint()]).await.kv();
    kv.put("/large/value", vec![0; 1 << 20]).await.expect("put");
    let mut paused: Vec<_> = (0..LISTINGS).map(|_| Box::pin(kv.list(Range::prefix("/large/")))).collect();
    for listing in &mut paused {
        assert!(listing.now_or_never().is_none());
    }
    let have_arrived = async || (proxy.traffic().response_bytes >= LISTINGS << 20).then_some(());
    eventually(WAIT_TIMEOUT, "all responses have arrived", have_arrived).await;
    kv.put("/small", "").await.expect("put");
}
