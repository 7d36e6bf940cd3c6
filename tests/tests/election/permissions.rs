//! A client without permission gets one error, and continues once an operator grants the permission.

use std::time::Duration;

use etcd_client::Permission;
use gocore_etcd_core::{CandidacyState, ErrorKind};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Log, Server};
use tokio::time::timeout;

use crate::fixtures::{TTL, WAIT_TIMEOUT, next_leader, until_candidates, until_leading};

#[tokio::test]
async fn a_missing_permission_is_reported_once_and_the_client_continues_when_it_is_granted() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let mut observation = client.observe("k").expect("observe");
    // A candidacy campaigns in the background until it resigns.
    let mut candidacy = client.candidacy("k", "me", TTL).expect("candidacy");
    let denied = |error: gocore_etcd_core::Error| assert_eq!(error.kind(), ErrorKind::PermissionDenied, "{error}");

    denied(client.campaign("k", "me", TTL).await.expect_err("campaign"));
    let run = client.run_as_leader("k", "me", TTL, async |_| std::ops::ControlFlow::Break(()));
    denied(timeout(WAIT_TIMEOUT, run).await.expect("it does not try again").expect_err("run_as_leader"));
    denied(client.leader("k").await.expect_err("leader"));
    denied(timeout(WAIT_TIMEOUT, observation.next()).await.expect("in time").expect_err("observe"));
    assert!(timeout(Duration::from_millis(300), observation.next()).await.is_err(), "reported once");
    let mut reported = Vec::new();
    let wait = |count| if count < 2 { WAIT_TIMEOUT } else { Duration::from_millis(500) };
    while let Ok(change) = timeout(wait(reported.len()), candidacy.changed()).await {
        reported.push(change.map_err(|error| error.kind()));
    }
    reported.sort_by_key(Result::is_ok);
    assert_eq!(reported, [Err(ErrorKind::PermissionDenied), Ok(CandidacyState::Waiting { place: None })], "once each");

    server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    let token = until_leading(&mut candidacy).await;
    let mut leader = next_leader(&mut observation).await;
    if leader.is_none() {
        leader = next_leader(&mut observation).await;
    }
    assert_eq!(leader.expect("a leader").token, token);
}

#[tokio::test]
async fn a_run_that_has_only_waited_in_the_queue_outlasts_a_refusal() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    let (client, etcd, log) = (client_of_user(&server).await, server.client().await, Log::capture("warn"));
    let _leader = client.campaign("k", "other", TTL).await.expect("free");
    let run = client.run_as_leader("k", "me", TTL, async |_| std::ops::ControlFlow::Break(()));
    let operator = async {
        until_candidates(&etcd, "k", 2).await;
        server.grant_permission(Permission::read("/go-core/").with_prefix()).await;
        let all = etcd_client::DeleteOptions::new().with_prefix();
        etcd.kv_client().delete("/go-core/elections/", Some(all)).await.expect("delete");
        log.until(WAIT_TIMEOUT, &["campaigning failed; trying again", "permission denied"]).await;
        server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    };
    tokio::join!(timeout(2 * WAIT_TIMEOUT, run), operator).0.expect("it leads").expect("run");
}

#[tokio::test]
async fn a_refused_candidacy_warns_once_although_nobody_reads_its_changes() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let log = Log::capture("gocore_etcd_core::election=debug");
    let _candidacy = client.candidacy("k", "me", TTL).expect("candidacy");
    log.until(WAIT_TIMEOUT, &["DEBUG", "a campaign failed", "permission denied"]).await;
    assert_eq!(log.lines(&["WARN", "campaigning failed", "permission denied"]).len(), 1);
}
