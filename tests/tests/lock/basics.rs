//! Locks and elections while nothing fails. `for_lock_and_election` runs a test for each `Kind`: a lock and an
//! election.

use std::time::{Duration, Instant};

use gocore_etcd_core::election::DEFAULT_ELECTION_TTL;
use gocore_etcd_core::lock::DEFAULT_LOCK_TTL;
use gocore_etcd_core::{Error, ErrorKind, Op, PutOptions, Range, Txn};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::granted_ttl;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of};
use crate::lock_or_election::{KINDS, Kind, for_lock_and_election};

const TTL: Duration = Duration::from_secs(10);

#[tokio::test]
async fn what_was_acquired_is_held_until_it_is_released_or_dropped() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        let owned = kind.acquire(&client, "/jobs/cleanup/", TTL).await.expect("free");
        assert_eq!(format!("{}/", owned.key()), kind.queue_prefix("jobs/cleanup"));
        assert!(owned.is_held() && owned.token() > 0);
        assert_eq!(kind.contenders(&etcd, "jobs/cleanup").await.len(), 1);
        owned.release().await.expect("release");
        assert!(!owned.is_held());
        assert_eq!(kind.contenders(&etcd, "jobs/cleanup").await, Vec::<String>::new());
        owned.release().await.expect("a second call gives the result of the first");
        assert!(
            !timeout(WAIT_TIMEOUT, owned.wait_and_check_lost()).await.expect("held no longer"),
            "released, not lost"
        );
        assert_eq!(owned.loss_reason(), None);

        drop(kind.acquire(&client, "k", TTL).await.expect("free"));
        let again = timeout(WAIT_TIMEOUT, kind.acquire(&client, "k", TTL)).await.expect("released in the background");
        assert!(again.expect("free").is_held());
    })
    .await;
    client.close().await.expect("close");
}

#[tokio::test]
async fn the_default_ttl_is_30_s_for_a_lock_and_15_s_for_a_candidate() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let _candidacy = client.candidacy("background", "me", Duration::ZERO).expect("candidacy");
    Kind::Election.until_contenders(&etcd, "background", 1).await;
    assert_eq!(granted_ttl(&etcd, &Kind::Election.queue_prefix("background")).await, Duration::from_secs(15));
    for (kind, default) in [(Kind::Lock, 30), (Kind::Election, 15)] {
        let _owned = kind.acquire(&client, "k", Duration::ZERO).await.expect("free");
        let _tried = kind.try_acquire(&client, "tried", Duration::ZERO).await.expect("try").expect("free");
        for key in ["k", "tried"] {
            assert_eq!(granted_ttl(&etcd, &kind.queue_prefix(key)).await, Duration::from_secs(default));
        }
    }
    assert_eq!((DEFAULT_LOCK_TTL.as_secs(), DEFAULT_ELECTION_TTL.as_secs()), (30, 15));
}

#[tokio::test]
async fn try_acquire_fails_without_a_write_while_there_is_an_owner() {
    let server = Server::plain().await;
    let (a, b, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    for kind in KINDS {
        let held = kind.try_acquire(&a, "k", TTL).await.expect("try").expect("free");
        let before = server.metrics().await.proposals();
        assert!(kind.try_acquire(&b, "k", TTL).await.expect("try").is_none());
        assert!(kind.try_acquire(&a, "k", TTL).await.expect("of the same client").is_none());
        assert_eq!(server.metrics().await.proposals(), before);
        assert_eq!(kind.contenders(&etcd, "k").await.len(), 1);
        held.release().await.expect("release");
        let next = kind.try_acquire(&b, "k", TTL).await.expect("try").expect("free");
        assert!(next.is_held() && next.token() > held.token());
    }
}

#[tokio::test]
async fn try_acquire_succeeds_right_after_the_same_client_has_dropped_its_lock_or_leadership() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for_lock_and_election(async |kind| {
        for round in 0..30 {
            assert!(kind.try_acquire(&client, "k", TTL).await.expect("try").is_some(), "refused in round {round}");
        }
    })
    .await;
}

#[tokio::test]
async fn try_acquire_waits_for_a_release_of_the_same_client_that_is_in_flight() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for_lock_and_election(async |kind| {
        let mut owner = kind.acquire(&client, "k", TTL).await.expect("free");
        for round in 0..30 {
            let (released, next) = tokio::join!(biased; owner.release(), kind.try_acquire(&client, "k", TTL));
            released.expect("release");
            owner = next.expect("try").unwrap_or_else(|| panic!("refused in round {round}"));
        }
    })
    .await;
}

#[tokio::test]
async fn a_guarded_write_of_an_earlier_owner_is_refused() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for_lock_and_election(async |kind| {
        let data = format!("/data/{kind:?}");
        let first = kind.acquire(&client, "k", TTL).await.expect("free");
        first.put(&data, "first").await.expect("held");
        first.release().await.expect("release");
        let second = kind.acquire(&client, "k", TTL).await.expect("free");
        second.put(&data, "second").await.expect("held");
        let stale = Txn::new().guarded_by(first.guard()).then(Op::put(data.as_str(), "stale"));
        assert_eq!(client.kv().commit(stale).await.expect_err("refused by etcd").kind(), ErrorKind::Lost);
        assert_eq!(first.put(&data, "stale").await.expect_err("refused here").kind(), ErrorKind::Lost);
        assert_eq!(client.kv().get(data).await.expect("get").expect("there").value, b"second");
        // The key is deleted before its owner watches it, so that only etcd can refuse the write.
        let deleted = kind.acquire(&client, "deleted", TTL).await.expect("free");
        client.kv().delete(Range::prefix(kind.queue_prefix("deleted"))).await.expect("delete");
        assert_eq!(deleted.put("/data", "stale").await.expect_err("refused by etcd").kind(), ErrorKind::Lost);
    })
    .await;
}

#[tokio::test]
async fn a_guarded_write_uses_the_given_lease_and_timeout() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let lease = etcd.lease_client().grant(60, None).await.expect("grant").id();
    let with_lease = |lease| PutOptions { lease, timeout: None };
    let mut owners = Vec::new();
    for kind in KINDS {
        let owned = kind.acquire(&client, "k", TTL).await.expect("free");
        owned.put_with("/data", "leased", with_lease(lease)).await.expect("held");
        assert_eq!(client.kv().get("/data").await.expect("get").expect("there").lease, lease);
        let unknown = owned.put_with("/data", "v", with_lease(lease + 1)).await.expect_err("no such lease");
        assert_eq!(unknown.kind(), ErrorKind::NotFound);
        assert!(owned.is_held(), "a lease that somebody else named is not the owner's");
        owners.push(owned);
    }
    server.freeze();
    for owned in owners {
        let start_time = Instant::now();
        let short = PutOptions { timeout: Some(Duration::from_millis(300)), ..PutOptions::default() };
        let late = owned.put_with("/data", "late", short).await.expect_err("etcd does not respond");
        assert!(
            start_time.elapsed() < Duration::from_secs(3),
            "the client's own timeout is 8 s: {:?}",
            start_time.elapsed()
        );
        assert_eq!((late.kind(), late.maybe_applied()), (ErrorKind::DeadlineExceeded, true), "{late}");
    }
    server.thaw();
}

#[tokio::test]
async fn bad_arguments_are_refused_before_anything_is_sent() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    // After connecting, the client reads the server's version in the background with a Status request.
    let sent =
        async || server.metrics().await.requests().into_iter().filter(|(method, _)| method != "Status").collect();
    let before: Vec<(String, u64)> = sent().await;
    let refused = |error: Error, argument: &str| {
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().contains(&format!("{argument}: ")), "{error}");
    };
    for key in ["", "/", " ", "a\0b", &"x".repeat(1025)] {
        for kind in KINDS {
            refused(kind.acquire(&client, key, TTL).await.expect_err("key"), "key");
            refused(kind.try_acquire(&client, key, TTL).await.expect_err("key"), "key");
        }
        refused(client.candidacy(key, "me", TTL).expect_err("key"), "key");
        refused(client.leader(key).await.expect_err("key"), "key");
        refused(client.observe(key).expect_err("key"), "key");
    }
    for kind in KINDS {
        refused(kind.acquire(&client, "k", Duration::MAX).await.expect_err("ttl"), "ttl");
    }
    for identity in ["", " \n", "a\0b", &"x".repeat((1 << 20) + 1)] {
        refused(client.campaign("k", identity, TTL).await.expect_err("identity"), "identity");
        refused(client.try_campaign("k", identity, TTL).await.expect_err("identity"), "identity");
        refused(client.candidacy("k", identity, TTL).expect_err("identity"), "identity");
        let run = client.run_as_leader("k", identity, TTL, async |_| std::ops::ControlFlow::Break(()));
        refused(run.await.expect_err("identity"), "identity");
    }
    assert_eq!(sent().await, before, "nothing was sent");
    let leadership = client.campaign("k", "me", TTL).await.expect("campaign");
    refused(leadership.proclaim(" ").await.expect_err("identity"), "identity");
}

/// A session is the lease that a client's locks and leaderships with the same TTL share.
#[tokio::test]
async fn an_idle_session_is_kept_for_one_ttl_and_then_revoked() {
    let server = Server::plain().await;
    let (client, other) = (client_of(&server).await, client_of(&server).await);
    // Long enough that no renewal is overdue on a busy machine, which would start a second session.
    let ttl = Duration::from_secs(6);
    for kind in KINDS {
        kind.acquire(&client, "k", ttl).await.expect("free").release().await.expect("release");
    }
    let sessions = async || other.kv().list(Range::prefix("/go-core/.gocore/sessions/")).await.expect("list").count;
    assert_eq!(sessions().await, 1, "one for both, which is kept");
    eventually(WAIT_TIMEOUT, "revoked", async || (sessions().await == 0).then_some(())).await;
    assert!(client.lock("k", ttl).await.expect("a new session begins").is_held());
}
