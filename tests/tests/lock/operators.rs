//! Locks and leaderships that are lost because a human operator deletes keys or revokes leases. Owners and waiters
//! notice it at once. A session is a lease that several locks of a client share, with a key of its own: its record.

use std::io;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use etcd_client::DeleteOptions;
use futures_util::FutureExt;
use gocore_etcd_core::{Client, ErrorKind, LossReason, Range, Result};
use gocore_etcd_tests::fixtures::without_timers;
use gocore_etcd_tests::{Log, Proxy, Server, eventually, repeat_if_stalled};
use tokio::time::timeout;
use tracing::subscriber::set_default;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of, lease_of, wait_for_watch_count};
use crate::lock_or_election::{KINDS, Kind, Ownership, acquisition_result, for_lock_and_election};

/// Much longer than every timeout here, so that no loss is detected by a failed renewal.
const TTL: Duration = Duration::from_secs(60);
/// The guaranteed time to notice a loss.
const MAX_DETECTION_TIME: Duration = Duration::from_millis(100);
/// The timeout for each round, for busy machines.
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits until the lock or leadership is lost, and checks that every call reports the loss. Returns how long it
/// has waited.
async fn expect_loss_at_once(what: &str, owned: &Ownership) -> Duration {
    let since = Instant::now();
    let lost = timeout(SHORT_TIMEOUT, owned.wait_and_check_lost()).await;
    let took = since.elapsed();
    println!("{what}: lost after {took:?}");
    assert!(lost.unwrap_or_else(|_| panic!("{what}: not noticed within {SHORT_TIMEOUT:?}")), "not released");
    assert!(!owned.is_held());
    let lost = |result: Result<()>| assert_eq!(result.expect_err(what).kind(), ErrorKind::Lost);
    lost(owned.put("/data", "stale").await.map(drop));
    lost(owned.release().await);
    lost(owned.release().await);
    assert_eq!(owned.loss_reason(), Some(LossReason::Deleted));
    took
}

/// Acquires the lock or leadership. Tries again if the attempt used the session whose lease an operator has just
/// revoked.
async fn acquire_again(kind: Kind, client: &Client) -> Ownership {
    let acquire = async || match kind.acquire(client, "k", TTL).await {
        Err(error) if error.kind() == ErrorKind::Lost => None,
        other => Some(other.expect("free")),
    };
    eventually(WAIT_TIMEOUT, "it is acquired in a new session", acquire).await
}

#[tokio::test]
async fn a_deleted_key_ends_one_ownership_and_a_revoked_lease_all_in_its_session_within_100_ms() {
    for kind in KINDS {
        repeat_if_stalled(async |stalls| {
            let server = Server::plain().await;
            stalls.watch_with_limit(&server, MAX_DETECTION_TIME);
            assert_losses_are_noticed_in_time(kind, &server).await;
        })
        .await;
    }
}

async fn assert_losses_are_noticed_in_time(kind: Kind, server: &Server) {
    let (etcd, ours) = (server.client().await, client_of(server).await);
    let neighbour = kind.acquire(&ours, "neighbour", TTL).await.expect("free");
    for (what, watches) in [("key deleted", 3), ("lease revoked", 2)] {
        // In the first round, the key is gone before it is watched.
        for is_watched in [false, true, true] {
            let owned = acquire_again(kind, &ours).await;
            if is_watched {
                wait_for_watch_count(server, watches).await;
            }
            let key = kind.contenders(&etcd, "k").await.remove(0);
            if what == "key deleted" {
                etcd.kv_client().delete(key, None).await.expect("delete");
            } else {
                etcd.lease_client().revoke(lease_of(&key)).await.expect("revoke");
            }
            let took = expect_loss_at_once(what, &owned).await;
            assert!(!is_watched || took < MAX_DETECTION_TIME, "{kind:?}, {what}: {took:?}");
        }
        assert_eq!(neighbour.is_held(), what == "key deleted");
    }
    ours.close().await.expect("close");
}

#[tokio::test]
async fn a_waiter_whose_lease_is_revoked_fails_at_once() {
    let server = Server::plain().await;
    let (holder, etcd) = (client_of(&server).await, server.client().await);
    for_lock_and_election(async |kind| {
        let queued = client_of(&server).await;
        let held = kind.acquire(&holder, "k", TTL).await.expect("free");
        let waiter = kind.spawn_acquire(&queued, "k", TTL);
        kind.until_contenders(&etcd, "k", 2).await;
        let lease = lease_of(&kind.contenders(&etcd, "k").await[1]);
        etcd.lease_client().revoke(lease).await.expect("revoke");
        let waited = timeout(SHORT_TIMEOUT, waiter).await.expect("reported at once").expect("no panic");
        assert_eq!(waited.expect_err("its key in the queue is gone").kind(), ErrorKind::Lost);
        assert!(held.is_held());
    })
    .await;
}

#[tokio::test]
async fn a_waiter_whose_key_is_deleted_right_after_its_predecessor_does_not_acquire() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (holder, queued, etcd) = (client_of(&server).await, client([proxy.endpoint()]).await, server.client().await);
    let mut contending = Vec::new();
    for kind in KINDS {
        let held = kind.acquire(&holder, "k", TTL).await.expect("free");
        contending.push((kind, held, kind.spawn_acquire(&queued, "k", TTL)));
    }
    // Six keys are watched: two session records, the two owners' keys, and the predecessors of the two waiters.
    wait_for_watch_count(&server, 6).await;
    proxy.hold_responses();
    for (kind, held, _) in &contending {
        // The waiter first gets the delete event of its predecessor, but its own key is deleted before it can check the
        // queue.
        held.release().await.expect("release");
        etcd.kv_client().delete(kind.contenders(&etcd, "k").await.remove(0), None).await.expect("delete");
    }
    proxy.end_fault();
    for (kind, _, waiter) in contending {
        let error = acquisition_result(waiter).await.expect_err("its key in the queue is gone");
        assert_eq!(error.kind(), ErrorKind::Lost, "{kind:?}: {error}");
    }
}

/// Logging may be slow, and must not delay telling the owner of the loss.
#[tokio::test]
async fn a_loss_is_signalled_before_it_is_logged() {
    let server = Server::plain().await;
    let etcd = server.client().await;
    for kind in KINDS {
        for prefix in [kind.queue_prefix("k"), "/go-core/.gocore/sessions/".to_owned()] {
            let owned = Arc::new(kind.acquire(&client_of(&server).await, "k", TTL).await.expect("free"));
            let (lines, too_early) = (Arc::new(AtomicU32::new(0)), Arc::new(Mutex::new(Vec::new())));
            let writer = {
                let (owned, lines, too_early) = (owned.clone(), lines.clone(), too_early.clone());
                move || {
                    lines.fetch_add(1, Ordering::Relaxed);
                    if owned.is_held() || owned.wait_and_check_lost().now_or_never().is_none() {
                        too_early.lock().expect("not poisoned").push(lines.load(Ordering::Relaxed));
                    }
                    io::sink()
                }
            };
            let log = tracing_subscriber::fmt().with_env_filter("gocore_etcd_core=info").with_writer(writer).finish();
            let _log = set_default(log);
            let everything = Some(DeleteOptions::new().with_prefix());
            etcd.kv_client().delete(prefix.as_str(), everything).await.expect("delete");
            timeout(WAIT_TIMEOUT, owned.wait_and_check_lost()).await.expect("lost");
            let logged = async || (lines.load(Ordering::Relaxed) > 0).then_some(());
            eventually(WAIT_TIMEOUT, "the loss is logged", logged).await;
            assert_eq!(*too_early.lock().expect("not poisoned"), Vec::<u32>::new(), "{prefix}: logged first");
        }
    }
}

#[tokio::test]
async fn a_loss_that_the_release_finds_is_reported_logged_and_counted_once() {
    let server = Server::plain().await;
    for kind in KINDS {
        let (ours, log) = (client_of(&server).await, Log::capture("warn"));
        // The key is not watched while the timers stand still.
        without_timers(async {
            let owned = kind.acquire(&ours, "k", TTL).await.expect("free");
            ours.kv().delete(Range::prefix(format!("{}/", owned.key()))).await.expect("delete");
            let (is_lost, released) = tokio::join!(owned.wait_and_check_lost(), owned.release());
            assert!(is_lost && released.is_err_and(|error| error.kind() == ErrorKind::Lost));
        })
        .await;
        ours.close().await.expect("close");
        let metrics = ours.metrics();
        let losses: Vec<_> =
            metrics.lines().filter(|it| it.starts_with("gocore_etcd_losses_total") && !it.ends_with(" 0")).collect();
        assert!(matches!(losses[..], [line] if line.ends_with(r#"reason="deleted"} 1"#)), "{losses:?}");
        assert_eq!(log.lines(&["deleted by another client"]).len(), 1);
    }
}
