//! A client acts on what it knew before a change in etcd, of which no watch has told it yet. The timers stand still, so
//! an owner never begins to watch its key.

use std::pin::pin;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::FutureExt;
use gocore_etcd_core::{Client, ErrorKind, JobState, OnceOptions, Range};
use gocore_etcd_tests::fixtures::{is_pending_for_a_while, without_timers};
use gocore_etcd_tests::{Proxy, Server};

use crate::fixtures::{client, client_of, lease_of};
use crate::lock_or_election::{KINDS, Kind, Ownership, acquisition_result};

const TTL: Duration = Duration::from_secs(60);

async fn delete_queue(operator: &Client, kind: Kind, name: &str) {
    operator.kv().delete(Range::prefix(kind.queue_prefix(name))).await.expect("delete");
}

/// Deletes the key of the last contender, and puts it again under the same lease.
async fn recreate_last_key(operator: &Client, server: &Server, kind: Kind) -> String {
    let key = kind.contenders(&server.client().await, "k").await.pop().expect("a contender");
    operator.kv().delete(key.as_str()).await.expect("delete");
    operator.kv().put_under(key.as_str(), "another", lease_of(&key)).await.expect("put");
    key
}

/// Polls `call` until etcd has answered one more request of this method.
async fn until_answered(server: &Server, method: &str, mut call: impl Future + Unpin) {
    let answers = async || server.metrics().await.messages_sent_on(method);
    let before = answers().await;
    while answers().await == before {
        assert!(is_pending_for_a_while(&mut call).await);
    }
}

#[tokio::test]
async fn a_refused_write_ends_the_ownership_and_later_ones_are_not_sent() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    without_timers(async {
        let lock = client.lock("k", TTL).await.expect("lock");
        delete_queue(&client, Kind::Lock, "k").await;
        assert!(lock.is_held());
        assert_eq!(lock.put("/data", "stale").await.expect_err("refused by etcd").kind(), ErrorKind::Lost);
        assert_eq!((lock.is_held(), lock.remaining()), (false, Duration::ZERO));
        let error = lock.put("/data", "stale").now_or_never().expect("at once").expect_err("refused here");
        assert_eq!((error.kind(), error.maybe_applied()), (ErrorKind::Lost, false));
    })
    .await;
}

#[tokio::test]
async fn a_release_ends_the_ownership_as_it_begins_and_reports_a_deleted_key() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    without_timers(async {
        for kind in KINDS {
            let owned = kind.acquire(&client, "k", TTL).await.expect("free");
            delete_queue(&client, kind, "k").await;
            let mut releasing = pin!(owned.release());
            assert!(releasing.as_mut().now_or_never().is_none() && !owned.is_held());
            assert_eq!(releasing.await.expect_err("it was not ours").kind(), ErrorKind::Lost);
        }
    })
    .await;
}

#[tokio::test]
async fn an_owner_writes_nothing_if_its_key_was_created_again() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    without_timers(Box::pin(async {
        for kind in KINDS {
            let owned = kind.acquire(&client, "k", TTL).await.expect("free");
            let key = recreate_last_key(&client, &server, kind).await;
            let written = match &owned {
                Ownership::Lock(lock) => lock.put(key.as_str(), "stale").await.map(drop),
                Ownership::Leadership(leadership) => leadership.proclaim("another").await,
            };
            assert_eq!(written.expect_err("it is not ours").kind(), ErrorKind::Lost);
            assert_eq!(client.kv().get(key).await.expect("get").expect("there").value, b"another");
        }
    }))
    .await;
}

#[tokio::test]
async fn a_waiter_does_not_acquire_if_its_key_was_created_again() {
    let server = Server::plain().await;
    let (holder, queued, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    for kind in KINDS {
        let held = kind.acquire(&holder, "k", TTL).await.expect("free");
        let waiter = kind.spawn_acquire(&queued, "k", TTL);
        kind.until_contenders(&etcd, "k", 2).await;
        recreate_last_key(&holder, &server, kind).await;
        held.release().await.expect("release");
        assert_eq!(acquisition_result(waiter).await.expect_err("it is not ours").kind(), ErrorKind::Lost);
    }
}

#[tokio::test]
async fn a_job_whose_lock_was_deleted_records_no_result() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    without_timers(async {
        let period = OnceOptions::due(UNIX_EPOCH + Duration::from_secs(1)).ttl(TTL);
        let run = client.once_with("job", period).await.expect("once").expect("the first");
        delete_queue(&client, Kind::Lock, "job").await;
        assert_eq!(run.finish().await.expect_err("its lock is gone").kind(), ErrorKind::Lost);
        assert_eq!(client.jobs().await.expect("jobs")[0].state, JobState::Interrupted);
    })
    .await;
}

#[tokio::test]
async fn try_acquire_gives_way_to_a_contender_that_came_after_its_read() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other, etcd) = (client([proxy.endpoint()]).await, client_of(&server).await, server.client().await);
    without_timers(async {
        for kind in KINDS {
            let mut trying = Box::pin(kind.try_acquire(&ours, "k", TTL));
            proxy.hold_responses();
            until_answered(&server, "Range", &mut trying).await;
            let _faster = kind.acquire(&other, "k", TTL).await.expect("free");
            proxy.end_fault();
            assert!(trying.await.expect("try").is_none());
            assert_eq!(kind.contenders(&etcd, "k").await.len(), 1);
        }
    })
    .await;
}

/// Its fences were deleted too, so only the record keeps late requests out.
#[tokio::test]
async fn a_session_whose_record_was_deleted_enters_no_queue() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other, etcd) = (client([proxy.endpoint()]).await, client_of(&server).await, server.client().await);
    without_timers(async {
        let _warm = ours.lock("warm", TTL).await.expect("lock");
        proxy.hold_responses();
        other.kv().delete(Range::prefix("/go-core/.gocore/sessions/")).await.expect("delete");
        let mut locking = Box::pin(ours.lock("k", TTL));
        until_answered(&server, "Txn", &mut locking).await;
        assert_eq!(Kind::Lock.contenders(&etcd, "k").await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_new_lock_does_not_join_a_session_whose_renewal_is_overdue() {
    const TTL: Duration = Duration::from_secs(8);
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    without_timers(async {
        let _old = client.lock("old", TTL).await.expect("lock");
        let lease = async |name| lease_of(&Kind::Lock.contenders(&etcd, name).await[0]);
        let old_lease = lease("old").await;
        while client.status().locks[0].state == "held" {
            is_pending_for_a_while(std::future::pending::<()>()).await;
        }
        let _new = client.lock("new", TTL).await.expect("lock");
        assert_ne!(lease("new").await, old_lease);
    })
    .await;
}
