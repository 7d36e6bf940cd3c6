//! A lock has one owner at a time, across processes, cluster members and languages.
//!
//! An agent is a test program, one per language, that uses the library as JSON commands tell it.

use std::time::Duration;

use gocore_etcd_tests::Cluster;
use serde_json::json;

use crate::fixtures::{WAIT_TIMEOUT, agent, agent_programs, send};

const TTL: Duration = Duration::from_secs(20);
const INCREMENTS: usize = 20;

/// Each program increments an unguarded counter while it holds a common lock.
#[tokio::test]
async fn programs_in_every_language_at_different_members_lose_no_update() {
    let cluster = Cluster::start(3).await;
    let (mut agents, mut endpoints) = (Vec::new(), cluster.endpoints());
    for program in agent_programs() {
        // Each process uses another member first.
        endpoints.rotate_left(1);
        agents.push(agent(program, "/go-core", &endpoints).await);
    }
    for agent in &mut agents {
        let ttl_ms = TTL.as_millis() as u64;
        send(agent, json!({"do": "count", "key": "k", "ttl_ms": ttl_ms, "counter": "/counter", "turns": INCREMENTS}));
    }
    for agent in &mut agents {
        agent.expect("counted", Duration::from_secs(180)).await;
        send(agent, json!({"do": "close"}));
        agent.expect("closed", WAIT_TIMEOUT).await;
        assert!(agent.wait(WAIT_TIMEOUT).await.success());
    }
    let answer = cluster.client(0).await.kv_client().get("/counter", None).await.expect("get");
    let sum = answer.kvs().first().expect("counted").value_str().expect("a number");
    assert_eq!(sum, (agents.len() * INCREMENTS).to_string());
}
