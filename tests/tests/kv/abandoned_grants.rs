//! A lease that the caller never gets is revoked.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, is_pending_for_a_while, without_timers};
use gocore_etcd_tests::relay::{self, Action, Interceptor, Status};
use gocore_etcd_tests::{Proxy, Server, eventually};

const TTL: Duration = Duration::from_secs(600);

async fn until_leases(server: &Server, count: usize) {
    let mut etcd = server.client().await;
    let has_count = async || (etcd.leases().await.expect("leases").leases().len() == count).then_some(());
    eventually(WAIT_TIMEOUT, &format!("{count} leases"), has_count).await;
}

/// Polls a grant until etcd has applied it. The proxy holds the response back.
async fn until_applied(server: &Server, proxy: &Proxy, granting: impl Future) {
    proxy.hold_responses();
    tokio::select! {
        _ = granting => panic!("the grant has no response"),
        () = until_leases(server, 1) => {}
    }
}

#[tokio::test]
async fn closing_waits_for_the_revoke_of_a_grant_that_is_under_way() {
    for is_kept_alive in [true, false] {
        let server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let client = client([proxy.endpoint()]).await;
        let mut granting = Box::pin(async {
            if is_kept_alive { client.lease(TTL).await.map(drop) } else { client.leases().grant(TTL).await.map(drop) }
        });
        until_applied(&server, &proxy, &mut granting).await;
        without_timers(async {
            let mut closing = Box::pin(client.close());
            assert!(is_pending_for_a_while(&mut closing).await, "the caller has not noticed it yet");
            assert_eq!(granting.await.expect_err("the client closes").kind(), ErrorKind::Closed);
            proxy.end_fault();
            closing.await.expect("close");
        })
        .await;
        until_leases(&server, 0).await;
    }
}

#[tokio::test]
async fn a_grant_that_etcd_does_not_answer_does_not_make_closing_fail() {
    for is_polled in [true, false] {
        let server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let client = client([proxy.endpoint()]).await;
        let mut granting = Box::pin(client.lease(TTL));
        until_applied(&server, &proxy, &mut granting).await;
        let mut closing = Box::pin(client.close());
        assert!((&mut closing).now_or_never().is_none());
        if is_polled {
            granting.await.expect_err("the client closes");
        }
        closing.await.expect("close");
    }
}

/// Answers the first revoke as etcd does if it comes before the grant.
#[derive(Clone, Default)]
struct EarlyRevoke(Arc<AtomicBool>);

impl Interceptor for EarlyRevoke {
    fn on_request(&self, method: &str, _message: &Bytes) -> Action {
        match method == "LeaseRevoke" && !self.0.swap(true, Ordering::Relaxed) {
            true => Action::Refuse(Status(5, "etcdserver: requested lease not found")),
            false => Action::Forward,
        }
    }
}

#[tokio::test]
async fn a_revoke_that_has_overtaken_its_grant_is_repeated() {
    let server = Server::plain().await;
    let proxy = Proxy::start(relay::start(server.address(), EarlyRevoke::default()).await);
    let client = client([proxy.endpoint()]).await;
    until_applied(&server, &proxy, client.leases().grant(TTL)).await;
    proxy.end_fault();
    until_leases(&server, 0).await;
}
