//! A lease that has expired by the client's clock may be alive in etcd. Its owner gets the margin to stop.

use std::time::{Duration, Instant};

use bytes::Bytes;
use gocore_etcd_core::{Client, ErrorKind};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{client, without_timers};
use gocore_etcd_tests::relay::{self, Action, Interceptor};
use tokio::sync::watch;

/// Its margin is 100 ms.
const TTL: Duration = Duration::from_secs(5);

/// etcd gets the renewals, but their answers are lost. Records when the first revoke arrives.
#[derive(Clone, Default)]
struct LoseAnswers(watch::Sender<Option<Instant>>);

impl Interceptor for LoseAnswers {
    fn on_request(&self, method: &str, _message: &Bytes) -> Action {
        if method == "LeaseRevoke" {
            self.0.send_modify(|at| *at = at.or(Some(Instant::now())));
        }
        Action::Forward
    }

    fn loses_response(&self, method: &str) -> bool {
        method == "LeaseKeepAlive"
    }
}

impl LoseAnswers {
    async fn client(&self, server: &Server) -> Client {
        client([relay::start(server.address(), self.clone()).await.to_string()]).await
    }

    async fn revoked_at(&self) -> Instant {
        self.0.subscribe().wait_for(Option::is_some).await.expect("we have the sender").expect("a time")
    }
}

#[tokio::test]
async fn the_lease_of_a_lost_lock_is_not_revoked_before_its_whole_ttl_has_passed() {
    let (server, relay) = (Server::plain().await, LoseAnswers::default());
    let client = relay.client(&server).await;
    let before_grant = Instant::now();
    let _lock = client.lock("job", TTL).await.expect("lock");
    let age = relay.revoked_at().await - before_grant;
    assert!(age >= TTL, "{age:?}");
}

#[tokio::test]
async fn a_lost_lease_of_the_program_is_not_revoked_before_its_whole_ttl_has_passed() {
    let (server, relay) = (Server::plain().await, LoseAnswers::default());
    let client = relay.client(&server).await;
    let before_grant = Instant::now();
    let _lease = client.lease(TTL).await.expect("lease");
    let age = relay.revoked_at().await - before_grant;
    assert!(age >= TTL, "{age:?}");
}

#[tokio::test]
async fn an_owner_that_unlocks_after_the_loss_does_not_wait_for_the_margin() {
    let (server, relay) = (Server::plain().await, LoseAnswers::default());
    let lock = relay.client(&server).await.lock("job", TTL).await.expect("lock");
    lock.lost().await;
    without_timers(async {
        assert_eq!(lock.unlock().await.expect_err("it is lost").kind(), ErrorKind::Lost);
        relay.revoked_at().await;
    })
    .await;
}
