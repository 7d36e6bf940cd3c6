//! Elections in which programs of this library and of the Go package go-core/etcd are candidates.

use std::time::Duration;

use futures_util::FutureExt;
use gocore_etcd_tests::{Agent, clock, fixtures};
use serde_json::{Value, json};

use crate::runner::{self, EXPIRY_TIMEOUT, LONG_TTL, SHORT_TTL, Scenario, Setup, WAIT_TIMEOUT, is_go, request, send};

const SCENARIOS: &[Scenario] = &[
    ("they lead in turn", |setup| in_turn(setup).boxed_local()),
    ("the leader is killed", |setup| leader_killed(setup).boxed_local()),
    ("the leader's key is deleted", |setup| key_deleted(setup).boxed_local()),
];

#[tokio::test]
async fn elections_have_one_leader_with_go_programs() {
    runner::run(SCENARIOS).await;
}

fn campaign(agent: &mut Agent, identity: &str, ttl: Duration) {
    send(agent, json!({"do": "campaign", "key": "k", "identity": identity, "ttl_ms": ttl.as_millis() as u64}));
}

async fn resign(agent: &mut Agent) {
    request(agent, json!({"do": "resign"}), "resigned").await;
}

async fn leader(agent: &mut Agent) -> Value {
    request(agent, json!({"do": "leader", "key": "k"}), "leader").await.body["identity"].clone()
}

/// The next leader that the observer reports.
async fn next_observed_leader(observer: &mut Agent) -> Value {
    observer.expect("observed", WAIT_TIMEOUT).await.body["identity"].clone()
}

/// Each candidate leads after its predecessor has resigned. An observer reports each leader, and a query returns it.
async fn in_turn(setup: Setup) {
    let mut observer = setup.start(setup.ours()).await;
    send(&mut observer, json!({"do": "observe", "key": "k"}));
    assert_eq!(next_observed_leader(&mut observer).await, Value::Null);

    let identities = ["first \"1\" <&>", "second é \u{2028}", "third", "fourth"];
    let mut agents = Vec::new();
    for program in [setup.first, setup.second, setup.first, setup.second] {
        agents.push(setup.start(program).await);
    }
    for (index, (agent, identity)) in agents.iter_mut().zip(identities).enumerate() {
        campaign(agent, identity, LONG_TTL);
        setup.wait_for_key_count("elections/k", index + 1).await;
    }
    let mut resigned = Duration::ZERO;
    for (agent, identity) in agents.iter_mut().zip(identities) {
        let leading = agent.expect("leading", WAIT_TIMEOUT).await;
        assert_eq!(leading.body["identity"], identity);
        assert!(fixtures::event_time(&leading) > resigned, "it led before the one before had resigned");
        assert_eq!(next_observed_leader(&mut observer).await, identity);
        assert_eq!((leader(agent).await, leader(&mut observer).await), (json!(identity), json!(identity)));
        resigned = clock::boottime();
        resign(agent).await;
    }
    assert_eq!(next_observed_leader(&mut observer).await, Value::Null);
}

/// The next candidate leads once the killed leader's lease has expired.
async fn leader_killed(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    campaign(&mut first, "first", SHORT_TTL);
    first.expect("leading", WAIT_TIMEOUT).await;
    campaign(&mut second, "second", LONG_TTL);
    setup.wait_for_key_count("elections/k", 2).await;
    let killed = clock::boottime();
    first.kill();
    assert!(fixtures::event_time(&second.expect("leading", EXPIRY_TIMEOUT).await) > killed);
    assert_eq!(leader(&mut second).await, "second");
}

/// The next candidate leads, and the former leader observes that. A program that uses the Go package go-core/etcd can
/// observe other leaders only in this way, because it must have led itself.
async fn key_deleted(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    campaign(&mut first, "first", LONG_TTL);
    let leading = first.expect("leading", WAIT_TIMEOUT).await;
    assert!(leading.body["key"].as_str().expect("a key").starts_with(&format!("{}/elections/k", setup.prefix)));
    send(&mut first, json!({"do": "observe", "key": "k"}));
    assert_eq!(next_observed_leader(&mut first).await, "first");
    campaign(&mut second, "second", LONG_TTL);
    setup.wait_for_key_count("elections/k", 2).await;

    let etcd = setup.server.client().await;
    let oldest = fixtures::keys(&etcd, &format!("{}/elections/k/", setup.prefix)).await.remove(0);
    etcd.kv_client().delete(oldest, None).await.expect("a deletion");
    second.expect("leading", WAIT_TIMEOUT).await;
    assert_eq!((next_observed_leader(&mut first).await, leader(&mut first).await), (json!("second"), json!("second")));
    if !is_go(setup.first) {
        // The observer may see the next leader before the leader itself notices its loss.
        first.expect("lost", WAIT_TIMEOUT).await;
    }
    let leads = request(&mut first, json!({"do": "is_leader"}), "leads").await.body["leads"].clone();

    resign(&mut second).await;
    campaign(&mut second, "again", LONG_TTL);
    let next = next_observed_leader(&mut first).await;
    if is_go(setup.first) {
        // The Go package does not notice that its key was deleted, and never reports to an observer that there is no
        // leader.
        assert_eq!((leads, next), (json!(true), json!("again")), "a defect of the Go package has gone");
        return;
    }
    assert_eq!((leads, next), (json!(false), Value::Null));
    assert_eq!(next_observed_leader(&mut first).await, "again");
}
