//! Observers see every leader in order, including "no leader". Slow observers, and keys that are no candidates, are
//! tested in `core/src/election/observation/candidate_queue`.

use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::fixtures::{SHORT_WAIT, poll_at_most};
use gocore_etcd_tests::history::History;
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{
    TTL, WAIT_TIMEOUT, campaign_result, client, client_of, next_leader, next_token_and_identity, put, spawn_campaign,
    until_candidates,
};

#[tokio::test]
async fn an_observer_sees_no_leader_then_each_leader_then_no_leader() {
    let server = Server::plain().await;
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let mut observation = other.observe("k").expect("observe");
    assert_eq!(next_leader(&mut observation).await, None);
    let first = ours.campaign("k", "first", TTL).await.expect("campaign");
    assert_eq!(next_token_and_identity(&mut observation).await, Some((first.token(), "first".to_owned())));
    let second = spawn_campaign(&ours, "k", "second", TTL);
    until_candidates(&etcd, "k", 2).await;
    first.resign().await.expect("resign");
    let second = campaign_result(second).await.expect("its turn");
    assert_eq!(next_token_and_identity(&mut observation).await, Some((second.token(), "second".to_owned())));
    let mut late = other.observe("k").expect("observe");
    assert_eq!(next_token_and_identity(&mut late).await, Some((second.token(), "second".to_owned())));
    second.resign().await.expect("resign");
    assert_eq!((next_leader(&mut observation).await, next_leader(&mut late).await), (None, None));
    assert!(timeout(Duration::from_millis(100), observation.next()).await.is_err(), "nothing else has happened");
}

#[tokio::test]
async fn an_observer_reports_whether_it_is_current() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other) = (client_of(&server).await, client([proxy.endpoint()]).await);
    let leadership = ours.campaign("k", "first", TTL).await.expect("campaign");
    let mut observation = other.observe("k").expect("observe");
    assert!(!observation.is_current(), "it has seen nothing");
    assert!(next_leader(&mut observation).await.is_some() && observation.is_current());
    let becomes = async |current| {
        eventually(WAIT_TIMEOUT, "noticed", async || (observation.is_current() == current).then_some(())).await;
    };
    proxy.reset_and_refuse_connections();
    becomes(false).await;
    proxy.end_fault();
    becomes(true).await;
    leadership.resign().await.expect("resign");
    assert!(next_leader(&mut observation).await.is_none() && observation.is_current());
}

#[tokio::test]
async fn an_identity_that_is_not_utf8_is_malformed_and_later_changes_are_seen() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    put(&etcd, "/go-core/elections/k/x", b"\xff".as_slice(), 0).await;
    let waiting = spawn_campaign(&ours, "k", "me", TTL);
    until_candidates(&etcd, "k", 2).await;
    let mut observation = ours.observe("k").expect("observe");
    let observed = timeout(WAIT_TIMEOUT, observation.next()).await.expect("in time");
    for error in [observed.expect_err("not UTF-8"), ours.leader("k").await.expect_err("not UTF-8")] {
        assert_eq!((error.kind(), error.key()), (ErrorKind::Malformed, Some("/go-core/elections/k/x")));
    }
    assert!(!waiting.is_finished(), "the key with the malformed identity still leads");
    put(&etcd, "/go-core/elections/k/x", "text", 0).await;
    assert_eq!(next_leader(&mut observation).await.expect("a leader").identity, "text");
}

#[tokio::test]
async fn an_observer_that_was_cut_off_sees_all_it_has_missed() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, observer) = (client_of(&server).await, client([proxy.endpoint()]).await);
    let mut observation = observer.observe("k").expect("observe");
    let mut observed = vec![next_token_and_identity(&mut observation).await];
    proxy.reset_and_refuse_connections();
    for turn in 0..3 {
        let leadership = ours.campaign("k", &format!("turn {turn}"), TTL).await.expect("campaign");
        leadership.proclaim(&format!("turn {turn} again")).await.expect("proclaim");
        leadership.resign().await.expect("resign");
    }
    proxy.end_fault();
    // All leaders according to etcd's own events. These leaders write no fencing tokens to "/journal".
    let leaders = History::replay(&server.client().await, "/go-core/elections/k/", "/journal").await.leaders;
    while observed.len() < leaders.len() {
        observed.push(next_token_and_identity(&mut observation).await);
    }
    assert_eq!(observed, leaders, "without a gap");
}

#[tokio::test]
async fn an_observation_dropped_while_it_waits_loses_nothing() {
    let server = Server::plain().await;
    let (ours, other) = (client_of(&server).await, client_of(&server).await);
    let mut observation = other.observe("k").expect("observe");
    assert_eq!(next_leader(&mut observation).await, None);
    let mut all = Vec::new();
    for n in 0..10u32 {
        let leadership = ours.campaign("k", &n.to_string(), TTL).await.expect("campaign");
        // The wait is dropped again and again.
        all.extend(poll_at_most(observation.next(), n % 4, SHORT_WAIT / 10).await);
        leadership.resign().await.expect("resign");
        all.extend(poll_at_most(observation.next(), n % 3, SHORT_WAIT / 10).await);
    }
    while all.len() < 20 {
        all.push(Ok(next_leader(&mut observation).await));
    }
    let identities = all.into_iter().map(|leader| leader.expect("seen").map(|leader| leader.identity));
    assert!(identities.eq((0..10).flat_map(|n| [Some(n.to_string()), None])));
}
