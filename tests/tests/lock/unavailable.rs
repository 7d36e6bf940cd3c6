//! While etcd is unavailable, calls end in time, and what they could not release is released when it is back.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use gocore_etcd_core::{ErrorKind, Result};
use gocore_etcd_tests::{Proxy, Server};
use tokio::time::timeout;

use crate::fixtures::{client_of, client_with_short_timeout};
use crate::lock_or_election::{KINDS, acquisition_result};

/// Much longer than every timeout here, so that nothing ends because a lease expires.
const TTL: Duration = Duration::from_secs(60);
/// The request timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// The time that a busy machine may add to a timeout.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(2);

/// Returns the result of `call`. Panics if the call takes longer than the request timeout allows.
async fn in_time<T: std::fmt::Debug>(what: &str, call: impl Future<Output = Result<T>>) -> Result<T> {
    let start_time = Instant::now();
    let ended = timeout(REQUEST_TIMEOUT + TIMEOUT_MARGIN, call).await.unwrap_or_else(|_| panic!("{what} hangs"));
    println!("{what} ended after {:?}: {ended:?}", start_time.elapsed());
    ended
}

#[tokio::test]
async fn while_etcd_is_unavailable_release_and_close_time_out_and_the_release_completes_later() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, closing) = (
        client_with_short_timeout(&proxy, REQUEST_TIMEOUT).await,
        client_with_short_timeout(&proxy, REQUEST_TIMEOUT).await,
    );
    let (other, etcd) = (client_of(&server).await, server.client().await);
    let (mut owned, mut held, mut waiting) = (Vec::new(), Vec::new(), Vec::new());
    for kind in KINDS {
        for key in ["released again", "kept", "dropped"] {
            owned.push((kind, key, kind.acquire(&ours, key, TTL).await.expect("free")));
        }
        held.push(kind.acquire(&closing, "k", TTL).await.expect("free"));
        held.push(kind.acquire(&other, "of another", TTL).await.expect("free"));
        waiting.push(kind.spawn_acquire(&closing, "of another", TTL));
        kind.until_contenders(&etcd, "of another", 2).await;
    }
    proxy.black_hole();

    let releases = owned.iter().map(|(kind, key, owned)| async move {
        let error =
            in_time(&format!("releasing {kind:?} {key}"), owned.release()).await.expect_err("etcd is unavailable");
        assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
        assert!(!owned.is_held(), "from the beginning of the call on");
    });
    let close = async {
        let closed = in_time("close", closing.close_within(REQUEST_TIMEOUT)).await;
        assert_eq!(closed.expect_err("etcd is unavailable").kind(), ErrorKind::DeadlineExceeded);
        assert!(!held[0].is_held() && !held[2].is_held());
        for call in waiting {
            let error = acquisition_result(call).await.expect_err("closed");
            assert_eq!(error.kind(), ErrorKind::Closed, "{error}");
        }
    };
    tokio::join!(join_all(releases), close);
    owned.retain(|(_, key, _)| *key != "dropped");

    proxy.end_fault();
    for (kind, _, owned) in owned.iter().filter(|(_, key, _)| *key == "released again") {
        while let Err(error) = owned.release().await {
            assert!(error.is_retryable(), "{error}");
        }
        assert_eq!(kind.contenders(&etcd, "released again").await, Vec::<String>::new(), "release returned Ok");
    }
    for kind in KINDS {
        kind.until_contenders(&etcd, "kept", 0).await;
        kind.until_contenders(&etcd, "dropped", 0).await;
    }
}

#[tokio::test]
async fn a_guarded_put_without_a_response_fails_at_the_loss_and_may_have_been_applied() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let lock = client.lock("k", Duration::from_secs(2)).await.expect("lock");
    let leadership = client.campaign("k", "me", Duration::from_secs(2)).await.expect("campaign");
    server.freeze();
    let (put, leader_put, proclaimed) =
        tokio::join!(lock.put("/data", "v"), leadership.put("/data", "v"), leadership.proclaim("again"));
    for result in [put.map(drop), leader_put.map(drop), proclaimed] {
        let error = result.expect_err("etcd does not respond");
        assert_eq!(error.kind(), ErrorKind::Lost, "{error}");
        assert!(error.maybe_applied() && !error.is_retryable(), "{error}");
    }
    server.thaw();
}

#[tokio::test]
async fn many_new_locks_fail_together_and_not_one_group_after_the_other() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let ours = client_with_short_timeout(&proxy, REQUEST_TIMEOUT).await;
    let _session = ours.lock("first", TTL).await.expect("lock");
    proxy.reset_and_refuse_connections();
    // If the calls failed in groups of 32, one group after the other, this would take twenty request timeouts.
    let keys: Vec<_> = (0..640).map(|number| format!("order/{number}")).collect();
    let locks =
        timeout(10 * REQUEST_TIMEOUT, join_all(keys.iter().map(|key| ours.lock(key, TTL)))).await.expect("in time");
    assert!(locks.iter().all(Result::is_err));
}
