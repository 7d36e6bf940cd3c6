//! Readers in every language share a lock, and exclude a writer that uses the Go package go-core/etcd.

use std::time::Duration;

use gocore_etcd_tests::agents::{Language, Programs};
use gocore_etcd_tests::fixtures::{event_time, keys};
use gocore_etcd_tests::{Agent, Server, clock, eventually, skip_or_fail_in_ci};
use serde_json::json;

use crate::fixtures::{WAIT_TIMEOUT, agent, agent_programs, send, send_lock};

const TTL: Duration = Duration::from_secs(60);

/// Tells the agent to unlock. Returns the time just before the release.
async fn unlock(agent: &mut Agent) -> Duration {
    let before = clock::boottime();
    send(agent, json!({"do": "unlock"}));
    agent.expect("unlocked", WAIT_TIMEOUT).await;
    before
}

#[tokio::test]
async fn the_lock_of_the_go_package_and_readers_in_every_language_exclude_each_other() {
    let go = Programs::build_for_languages(&[Language::Go]).unwrap_or_else(|why| panic!("{why:#}"));
    let Some(go) = go.available.first() else {
        return skip_or_fail_in_ci("readers beside the Go package", &go.missing[0].1);
    };
    let server = Server::plain().await;
    let (etcd, endpoints) = (server.client().await, [server.endpoint()]);
    let until_contenders = async |count: usize| {
        let has_count = async || (keys(&etcd, "/go-core/locks/k/").await.len() == count).then_some(());
        eventually(WAIT_TIMEOUT, "all are in the queue", has_count).await;
    };
    let mut writer = agent(go, "/go-core", &endpoints).await;
    let mut readers = Vec::new();
    for program in agent_programs() {
        readers.push(agent(program, "/go-core", &endpoints).await);
    }

    send_lock(&mut writer, TTL);
    writer.expect("acquired", WAIT_TIMEOUT).await;
    for (earlier_readers, reader) in readers.iter_mut().enumerate() {
        send(reader, json!({"do": "lock", "key": "k", "ttl_ms": TTL.as_millis() as u64, "shared": 1}));
        until_contenders(earlier_readers + 2).await;
    }
    let mut released = unlock(&mut writer).await;
    for reader in &mut readers {
        assert!(
            event_time(&reader.expect("acquired", WAIT_TIMEOUT).await) > released,
            "a reader held the lock beside the writer"
        );
    }

    send_lock(&mut writer, TTL);
    until_contenders(readers.len() + 1).await;
    // The reader just before the writer in the queue unlocks first.
    for reader in readers.iter_mut().rev() {
        released = unlock(reader).await;
    }
    assert!(
        event_time(&writer.expect("acquired", WAIT_TIMEOUT).await) > released,
        "the writer held the lock beside a reader"
    );
}
