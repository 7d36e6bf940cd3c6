//! The costs of operations, according to the server's own metrics.
//!
//! A request without a response for a second is sent again, which adds to the costs if other tests slow down the
//! server. So measurements are repeated.

mod config;
mod discovery;
mod kv;
mod registry;
mod shared;

use std::time::Duration;

use gocore_etcd_core::{CandidacyState, Client};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Metrics, Server, eventually};

const TTL: Duration = Duration::from_secs(30);

/// The requests and Raft proposals between two readings of the server's metrics.
struct CostMeter {
    before: Metrics,
}

impl CostMeter {
    async fn open(server: &Server) -> CostMeter {
        CostMeter { before: server.metrics().await }
    }

    /// Returns the numbers of requests and of proposals since `open`.
    async fn close(self, server: &Server) -> (u64, u64) {
        let after = server.metrics().await;
        // After connecting, the client reads the server's version in the background with a Status request.
        let all = |metrics: &Metrics| {
            metrics.requests().iter().filter(|(method, _)| *method != "Status").map(|(_, count)| count).sum::<u64>()
        };
        (all(&after) - all(&self.before), after.proposals() - self.before.proposals())
    }
}

/// Of three measurements, the fewest requests and the median of the proposals. Noise only adds requests.
/// For example, a slow response causes a health probe.
async fn min_cost(server: &Server, mut operation: impl AsyncFnMut()) -> (u64, u64) {
    let mut measurements = Vec::new();
    for _ in 0..3 {
        let cost = CostMeter::open(server).await;
        operation().await;
        measurements.push(cost.close(server).await);
    }
    // The server may count a proposal after it has answered, and so in the next measurement.
    measurements.sort_unstable_by_key(|(_, proposals)| *proposals);
    (measurements.iter().map(|(requests, _)| *requests).min().expect("three"), measurements[1].1)
}

/// A client whose session and watch stream are already open ("warm"), so that they add nothing to the costs.
/// A session is the lease that a client's locks with one TTL share. Its record is a key in etcd.
async fn warm_client(server: &Server) -> Client {
    let client = client_of(server).await;
    let lock = client.lock("warm", TTL).await.expect("lock");
    // Hold the lock until its key is watched. From then on, the watch stream is open.
    eventually(Duration::from_secs(5), "watched", async || (server.metrics().await.watchers() >= 2).then_some(()))
        .await;
    lock.unlock().await.expect("unlock");
    client
}

#[tokio::test]
async fn a_warm_lock_and_unlock_cost_two_requests_and_two_proposals() {
    let server = Server::plain().await;
    let client = warm_client(&server).await;
    let cost = min_cost(&server, async || {
        for _ in 0..10 {
            client.lock("k", TTL).await.expect("lock").unlock().await.expect("unlock");
        }
    });
    assert_eq!(cost.await, (20, 20));
}

#[tokio::test]
async fn a_new_session_adds_two_requests_and_two_proposals() {
    let server = Server::plain().await;
    let client = warm_client(&server).await;
    let mut ttls = (1..).map(|n| TTL + Duration::from_secs(n));
    let cost = min_cost(&server, async || {
        let ttl = ttls.next().expect("endless");
        client.lock("k", ttl).await.expect("lock").unlock().await.expect("unlock");
    });
    assert_eq!(cost.await, (4, 4), "lease grant, put of the session's record, lock and unlock");
}

#[tokio::test]
async fn a_held_lock_costs_a_message_each_third_of_its_ttl_and_nothing_else() {
    const TTL: Duration = Duration::from_secs(3);
    const INTERVALS: u64 = 3;
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let lock = client.lock("k", TTL).await.expect("lock");
    let watched = async || (server.metrics().await.watchers() == 2).then_some(());
    eventually(Duration::from_secs(5), "its key and its session's record are watched", watched).await;
    let renewals = async || server.metrics().await.messages_received_on("LeaseKeepAlive");
    eventually(Duration::from_secs(5), "it is renewed", async || (renewals().await > 0).then_some(())).await;
    let mut least_messages = u64::MAX;
    // A fixed sleep, because nothing except renewals may happen.
    let cost = min_cost(&server, async || {
        let before = renewals().await;
        tokio::time::sleep(TTL / 3 * INTERVALS as u32).await;
        least_messages = least_messages.min(renewals().await - before);
    });
    assert_eq!(cost.await, (0, 0));
    // The renewal interval has a jitter of 10%, and one renewal may fall just inside or outside the measured time.
    let expected = INTERVALS - 1..=INTERVALS + 1;
    assert!(expected.contains(&least_messages), "{least_messages} messages in {INTERVALS} renewal intervals");
    assert!(lock.is_held());
}

#[tokio::test]
async fn try_lock_of_a_held_lock_costs_one_request_and_no_proposal_and_of_a_free_one_two_and_one() {
    let server = Server::plain().await;
    let (client, other) = (warm_client(&server).await, warm_client(&server).await);
    let held = client.lock("k", TTL).await.expect("lock");
    let cost = min_cost(&server, async || {
        for _ in 0..10 {
            assert!(other.try_lock("k", TTL).await.expect("try").is_none());
        }
    });
    assert_eq!(cost.await, (10, 0));
    held.unlock().await.expect("unlock");

    let mut names = (0..).map(|n| format!("free{n}"));
    let mut taken = Vec::new();
    let cost = min_cost(&server, async || {
        let name = names.next().expect("endless");
        taken.push(other.try_lock(&name, TTL).await.expect("try").expect("free"));
    });
    assert_eq!(cost.await, (2, 1));
}

#[tokio::test]
async fn a_waiter_costs_nothing_and_a_hand_over_one_delete_and_one_read_however_many_wait() {
    const WAITERS: u64 = 8;
    let server = Server::plain().await;
    let client = warm_client(&server).await;
    let held = client.lock("k", TTL).await.expect("lock");
    let (owner_sender, mut new_owners) = tokio::sync::mpsc::channel(16);
    for n in 0..WAITERS {
        let (client, owner_sender) = (client.clone(), owner_sender.clone());
        tokio::spawn(async move { owner_sender.send(client.lock("k", TTL).await).await });
        // Each waiter watches its predecessor. The owner's key and the session record are watched too.
        let watched = n + 3;
        let watching = async || (server.metrics().await.watchers() >= watched).then_some(());
        eventually(Duration::from_secs(5), "the waiter watches", watching).await;
    }
    // A fixed sleep, because nothing may happen.
    let cost = min_cost(&server, async || tokio::time::sleep(Duration::from_millis(300)).await);
    assert_eq!(cost.await, (0, 0), "no client sends anything while waiting");

    let mut owner = held;
    let cost = min_cost(&server, async || {
        owner.unlock().await.expect("unlock");
        owner = new_owners.recv().await.expect("one is woken").expect("lock");
        assert!(owner.is_held() && new_owners.is_empty());
    });
    assert_eq!(cost.await, (2, 1), "the delete, and one read by one waiter");
}

#[tokio::test]
async fn a_warm_campaign_and_resign_cost_two_requests_and_two_proposals_and_a_proclamation_one_and_one() {
    let server = Server::plain().await;
    let client = warm_client(&server).await;
    let cost = min_cost(&server, async || {
        for n in 0..10 {
            let leadership = client.campaign("k", &n.to_string(), TTL).await.expect("campaign");
            leadership.resign().await.expect("resign");
        }
    });
    assert_eq!(cost.await, (20, 20));
    let leadership = client.campaign("k", "me", TTL).await.expect("campaign");
    let cost = min_cost(&server, async || {
        for n in 0..10 {
            leadership.proclaim(&n.to_string()).await.expect("proclaim");
        }
    });
    assert_eq!(cost.await, (10, 10));
    let cost = min_cost(&server, async || {
        for _ in 0..10 {
            assert!(client.leader("k").await.expect("leader").is_some());
            assert!(client.leader("nobody").await.expect("leader").is_none());
        }
    });
    assert_eq!(cost.await, (20, 0), "querying the leader: one request, no proposal");
}

#[tokio::test]
async fn an_observer_costs_one_read_and_one_watch_and_each_change_one_message() {
    let server = Server::plain().await;
    let (client, other) = (warm_client(&server).await, warm_client(&server).await);
    let watchers = server.metrics().await.watchers();
    let mut observations = Vec::new();
    let cost = min_cost(&server, async || {
        let mut observation = client.observe("k").expect("observe");
        assert_eq!(observation.next().await.expect("next"), None);
        observations.push(observation);
    });
    assert_eq!(cost.await, (1, 0), "the read of the current leader; the watch is a message on the stream");
    observations.truncate(1);
    let watched = async || (server.metrics().await.watchers() == watchers + 1).then_some(());
    eventually(Duration::from_secs(5), "one watch", watched).await;

    let mut costs = Vec::new();
    for _ in 0..3 {
        let (before, cost) = (server.metrics().await.messages_sent_on("Watch"), CostMeter::open(&server).await);
        let leadership = other.campaign("k", "me", TTL).await.expect("campaign");
        leadership.proclaim("me again").await.expect("proclaim");
        leadership.resign().await.expect("resign");
        for _ in 0..3 {
            observations[0].next().await.expect("next");
        }
        let (requests, _) = cost.close(&server).await;
        costs.push((server.metrics().await.messages_sent_on("Watch") - before, requests));
    }
    // The leader's own key may be watched in the meantime, which costs another message.
    assert_eq!(costs.into_iter().min(), Some((3, 3)), "campaign, proclaim and resign, and no other requests");
}

#[tokio::test]
async fn a_hundred_candidates_cost_nothing_while_they_wait_and_one_resignation_wakes_one() {
    const CANDIDATES: u64 = 100;
    let server = Server::plain().await;
    let client = warm_client(&server).await;
    let mut leader = client.campaign("k", "leader", TTL).await.expect("campaign");
    let mut candidacy = client.candidacy("k", "next", TTL).expect("candidacy");
    while candidacy.changed().await.expect("a state") != (CandidacyState::Waiting { place: Some(1) }) {}
    let (owner_sender, mut new_owners) = tokio::sync::mpsc::channel(16);
    for n in 0..CANDIDATES - 1 {
        let (client, owner_sender) = (client.clone(), owner_sender.clone());
        tokio::spawn(async move { owner_sender.send(client.campaign("k", &n.to_string(), TTL).await).await });
    }
    // Each candidate watches its predecessor. The leader's key and the session record are watched too.
    let watching = async || (server.metrics().await.watchers() >= CANDIDATES + 2).then_some(());
    eventually(Duration::from_secs(20), "all wait", watching).await;
    // A fixed sleep, because nothing may happen.
    let cost = min_cost(&server, async || tokio::time::sleep(Duration::from_millis(300)).await);
    assert_eq!(cost.await, (0, 0), "no client sends anything while waiting");

    let cost = CostMeter::open(&server).await;
    leader.resign().await.expect("resign");
    while !candidacy.is_leader() {
        candidacy.changed().await.expect("a state");
    }
    let (requests, proposals) = cost.close(&server).await;
    assert!(requests < 10 && proposals == 1, "one candidate reads, not all: {requests}, {proposals}");
    candidacy.resign().await.expect("resign");
    leader = new_owners.recv().await.expect("one is woken").expect("leads");
    let cost = min_cost(&server, async || {
        leader.resign().await.expect("resign");
        leader = new_owners.recv().await.expect("one is woken").expect("leads");
        assert!(leader.is_leader() && new_owners.is_empty());
    });
    assert_eq!(cost.await, (2, 1), "the delete, and one read by one candidate");
}
