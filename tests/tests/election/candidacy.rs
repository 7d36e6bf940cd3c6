//! Candidacies in the background: the states that they report, and how they continue after a loss.

use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use gocore_etcd_core::{CandidacyState, Client, ClientConfig, ErrorKind};
use gocore_etcd_tests::fixtures::{SHORT_WAIT, poll_at_most};
use gocore_etcd_tests::{Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{TTL, WAIT_TIMEOUT, candidates, client_of, next_state, put, until_candidates, until_leading};

/// `place` is the number of candidates ahead, None until they are counted.
const WAITING: CandidacyState = CandidacyState::Waiting { place: None };

#[tokio::test]
async fn a_candidacy_waits_with_its_place_leads_and_resigns() {
    let server = Server::plain().await;
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let leader = other.campaign("k", "leader", TTL).await.expect("campaign");
    let before = other.candidacy("k", "before", TTL).expect("candidacy");
    until_candidates(&etcd, "k", 2).await;
    let mut candidacy = ours.candidacy("k", "me", TTL).expect("candidacy");
    assert_eq!(candidacy.key(), "/go-core/elections/k");
    assert_eq!(next_state(&mut candidacy).await, WAITING);
    assert_eq!(next_state(&mut candidacy).await, CandidacyState::Waiting { place: Some(2) });
    assert!(!candidacy.is_leader() && candidacy.leadership().is_none());
    before.resign().await.expect("resign");
    assert_eq!(next_state(&mut candidacy).await, CandidacyState::Waiting { place: Some(1) });
    leader.resign().await.expect("resign");
    // `token` is the fencing token, which grows with each new leader.
    let CandidacyState::Leading { token } = next_state(&mut candidacy).await else { panic!("its turn") };
    let leadership = candidacy.leadership().expect("leading");
    assert!(candidacy.is_leader() && token == leadership.token() && token > leader.token());
    leadership.put("/data", "mine").await.expect("leads");
    candidacy.resign().await.expect("resign");
    assert!(!candidacy.is_leader() && !leadership.is_leader() && candidacy.leadership().is_none());
    assert_eq!(candidates(&etcd, "k").await, Vec::<String>::new());
    assert_eq!(next_state(&mut candidacy).await, CandidacyState::Resigned);
    assert_eq!(candidacy.changed().await.expect_err("nothing comes after").kind(), ErrorKind::Closed);
    candidacy.resign().await.expect("idempotent");
}

#[tokio::test]
async fn try_campaign_succeeds_right_after_a_candidacy_was_dropped_at_any_step_of_its_campaign() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for round in 0..40 {
        let candidacy = client.candidacy("k", "dropped", TTL).expect("candidacy");
        for _ in 0..round % 8 {
            client.kv().get("/other").await.expect("get");
        }
        drop(candidacy);
        let leadership = client.try_campaign("k", "next", TTL).await.expect("try");
        leadership.unwrap_or_else(|| panic!("refused in round {round}")).resign().await.expect("resign");
    }
}

#[tokio::test]
async fn a_candidacy_that_is_resigned_or_dropped_while_it_waits_leaves_the_queue() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let leader = ours.campaign("k", "leader", TTL).await.expect("campaign");
    let mut resigned = ours.candidacy("k", "resigned", TTL).expect("candidacy");
    let dropped = ours.candidacy("k", "dropped", TTL).expect("candidacy");
    until_candidates(&etcd, "k", 3).await;
    resigned.resign().await.expect("resign");
    drop(dropped);
    until_candidates(&etcd, "k", 1).await;
    while next_state(&mut resigned).await != CandidacyState::Resigned {}
    drop(ours.candidacy("k", "at once", TTL).expect("candidacy"));
    leader.resign().await.expect("resign");
    until_candidates(&etcd, "k", 0).await;
}

#[tokio::test]
async fn a_dropped_candidacy_resigns_unless_its_leadership_is_still_referenced() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let mut candidacy = ours.candidacy("k", "me", TTL).expect("candidacy");
    until_leading(&mut candidacy).await;
    let leadership = candidacy.leadership().expect("leading");
    drop(candidacy);
    leadership.put("/data", "mine").await.expect("leads on");
    drop(leadership);
    until_candidates(&etcd, "k", 0).await;
    let mut candidacy = ours.candidacy("k", "me", TTL).expect("candidacy");
    until_leading(&mut candidacy).await;
    drop(candidacy);
    until_candidates(&etcd, "k", 0).await;
}

#[tokio::test]
async fn a_candidacy_whose_key_is_deleted_reports_lost_and_queues_again() {
    let server = Server::plain().await;
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let mut candidacy = ours.candidacy("k", "me", TTL).expect("candidacy");
    let first_token = until_leading(&mut candidacy).await;
    let next = other.candidacy("k", "next", TTL).expect("candidacy");
    until_candidates(&etcd, "k", 2).await;
    let leader = candidates(&etcd, "k").await.swap_remove(0);
    let mut kv = etcd.kv_client();
    // Wait for the state during the deletion. Afterwards the candidacy may already have entered the queue again.
    let (lost, deleted) = tokio::join!(next_state(&mut candidacy), kv.delete(leader, None));
    deleted.expect("delete");
    assert_eq!(lost, CandidacyState::Lost);
    assert_eq!(next_state(&mut candidacy).await, CandidacyState::Waiting { place: Some(1) }, "at the end of the queue");
    let our_key = candidates(&etcd, "k").await.swap_remove(1);
    kv.delete(our_key, None).await.expect("delete");
    // The candidacy checks the queue when its predecessor leaves, and finds that its own key is gone.
    let (lost, resigned) = tokio::join!(next_state(&mut candidacy), next.resign());
    resigned.expect("resign");
    assert_eq!(lost, CandidacyState::Lost);
    assert!(until_leading(&mut candidacy).await > first_token);
}

#[tokio::test]
async fn a_candidacy_that_is_cut_off_reports_lost_within_its_ttl_and_leads_as_soon_as_etcd_is_back() {
    let server = Server::plain().await;
    let (proxy, etcd) = (Proxy::start(server.address()), server.client().await);
    let config = ClientConfig::new([proxy.endpoint()]).request_timeout(Duration::from_secs(1));
    let ours = Client::connect(config).await.expect("connect");
    // It outlasts a stall of the machine before the fault.
    let ttl = Duration::from_secs(6);
    let mut leads = ours.candidacy("k", "me", ttl).expect("candidacy");
    let first_token = until_leading(&mut leads).await;
    put(&etcd, "/go-core/elections/other/x", "leader", 0).await;
    let mut waits = ours.candidacy("other", "me", ttl).expect("candidacy");
    while next_state(&mut waits).await != (CandidacyState::Waiting { place: Some(1) }) {}
    let mut resigns = ours.candidacy("resigned", "me", TTL).expect("candidacy");
    until_leading(&mut resigns).await;

    proxy.reset_and_refuse_connections();
    let resigned = timeout(Duration::from_secs(3), resigns.resign()).await.expect("within the request timeout");
    let error = resigned.expect_err("etcd is unavailable");
    assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
    assert_eq!(resigns.state(), CandidacyState::Resigned);
    for candidacy in [&mut leads, &mut waits] {
        assert_eq!(next_state(candidacy).await, CandidacyState::Lost);
        assert!(!candidacy.is_leader());
    }
    let mut started = ours.candidacy("begun", "me", TTL).expect("it begins while etcd is unavailable");
    assert_eq!(next_state(&mut started).await, WAITING);
    let abandoned = ours.candidacy("given up", "me", TTL).expect("it begins too");
    abandoned.resign().await.expect("there is nothing to resign, so nothing asks etcd");
    etcd.kv_client().delete("/go-core/elections/other/x", None).await.expect("delete");
    proxy.end_fault();
    assert!(until_leading(&mut leads).await > first_token);
    until_leading(&mut waits).await;
    until_leading(&mut started).await;
}

#[tokio::test]
async fn closing_the_client_ends_a_candidacy_with_closed() {
    let server = Server::plain().await;
    let (ours, other) = (client_of(&server).await, client_of(&server).await);
    let mut leading = ours.candidacy("k", "me", TTL).expect("candidacy");
    until_leading(&mut leading).await;
    let mut waiting = ours.candidacy("k", "next", TTL).expect("candidacy");
    until_candidates(&server.client().await, "k", 2).await;
    ours.close().await.expect("close");
    for candidacy in [&mut leading, &mut waiting] {
        assert!(!candidacy.is_leader());
        while next_state(candidacy).await != CandidacyState::Resigned {}
        assert_eq!(candidacy.changed().await.expect_err("ended").kind(), ErrorKind::Closed);
    }
    let has_no_leader = async || other.leader("k").await.expect("leader").is_none().then_some(());
    eventually(WAIT_TIMEOUT, "everything was released", has_no_leader).await;
}

#[tokio::test]
async fn resigning_the_leadership_of_a_candidacy_ends_it_at_once() {
    let server = Server::plain().await;
    let mut candidacy = client_of(&server).await.candidacy("k", "me", TTL).expect("candidacy");
    until_leading(&mut candidacy).await;
    let leadership = candidacy.leadership().expect("leading");
    // On the single-threaded runtime, no other task runs meanwhile.
    let mut resigning = pin!(leadership.resign());
    assert!(resigning.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    assert_eq!(candidacy.state(), CandidacyState::Resigned);
    resigning.await.expect("resign");
    assert_eq!(next_state(&mut candidacy).await, CandidacyState::Resigned);
}

#[tokio::test]
async fn a_candidacy_whose_resignation_is_dropped_at_any_await_leads_no_longer_and_is_finished_by_dropping_it() {
    let server = Server::plain().await;
    let (etcd, ours) = (server.client().await, client_of(&server).await);
    for polls in 0..6 {
        let mut candidacy = ours.candidacy("k", "me", TTL).expect("candidacy");
        until_leading(&mut candidacy).await;
        let leadership = candidacy.leadership().expect("leading");
        drop(poll_at_most(candidacy.resign(), polls, SHORT_WAIT).await);
        assert!(polls == 0 || !leadership.is_leader());
        drop((candidacy, leadership));
        until_candidates(&etcd, "k", 0).await;
    }
}

#[tokio::test]
async fn a_resign_that_is_given_up_after_one_poll_releases_the_leadership_of_a_kept_candidacy() {
    let server = Server::plain().await;
    let candidacy = client_of(&server).await.candidacy("k", "me", TTL).expect("candidacy");
    eventually(WAIT_TIMEOUT, "it leads", async || candidacy.is_leader().then_some(())).await;
    assert!(pin!(candidacy.resign()).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    until_candidates(&server.client().await, "k", 0).await;
    candidacy.resign().await.expect("it was released");
}
