//! Closing a client releases its locks and leaderships and ends its calls. tests/simulation tests closing at any
//! moment.

use std::time::Duration;

use gocore_etcd_core::{Error, ErrorKind, LossReason};
use gocore_etcd_tests::Server;

use crate::fixtures::client_of;
use crate::lock_or_election::{Ownership, acquisition_result, for_lock_and_election};

const TTL: Duration = Duration::from_secs(20);

#[tokio::test]
async fn closing_a_client_releases_everything_at_once_and_later_calls_fail_with_closed() {
    let server = Server::plain().await;
    let (other, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        let ours = client_of(&server).await;
        let held = kind.acquire(&ours, "k", TTL).await.expect("free");
        let waiter = kind.spawn_acquire(&ours, "k", TTL);
        kind.until_contenders(&etcd, "k", 2).await;
        let next = kind.spawn_acquire(&other, "k", TTL);
        kind.until_contenders(&etcd, "k", 3).await;
        ours.close().await.expect("close");
        assert!(!held.is_held());
        assert_eq!(held.loss_reason(), Some(LossReason::Closed));
        let closed = |error: Error| assert_eq!(error.kind(), ErrorKind::Closed, "{error}");
        closed(acquisition_result(waiter).await.expect_err("the waiter"));
        assert!(acquisition_result(next).await.expect("its turn, long before a TTL").is_held());
        closed(held.release().await.expect_err("release"));
        closed(held.put("k", "v").await.expect_err("put"));
        if let Ownership::Leadership(leadership) = held {
            closed(leadership.proclaim("x").await.expect_err("proclaim"));
            closed(leadership.leader().await.expect_err("leader"));
            closed(leadership.observe().expect_err("observe"));
        }
    })
    .await;
}
