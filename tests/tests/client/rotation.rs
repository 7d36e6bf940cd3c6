//! A running client follows the rotation of an authority in the system's store, and of the key that signs JWTs.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use gocore_etcd_tests::{Agent, Pki, Server, ServerOptions, eventually};
use serde_json::json;
use tokio::time::timeout;

use crate::fixtures::WAIT_TIMEOUT;

/// A client in a process of its own, whose system has the authorities in the file `store`.
fn agent_command(server: &Server, store: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_agent"));
    command.args(["/go-core", &server.endpoint()]).env_remove("SSL_CERT_DIR").env("SSL_CERT_FILE", store);
    command
}

/// Restarts a server that was started with `started_with`, with the certificate of `pki`.
async fn restart_with_certificate(server: &mut Server, started_with: &Pki, pki: &Pki) {
    fs::write(&started_with.server.cert_file, &pki.server.cert).expect("written");
    fs::write(&started_with.server.key_file, &pki.server.key).expect("written");
    server.restart().await;
}

/// Lets the agent write a key. Returns the message of a failure.
async fn put(agent: &mut Agent) -> Result<(), String> {
    agent.send(&json!({"do": "put", "key": "/k", "value": "v"})).expect("sent");
    loop {
        let event = agent.next().await.expect("it runs");
        match event.name() {
            "written" => return Ok(()),
            "failed" => return Err(event.body["message"].to_string()),
            _ => {}
        }
    }
}

async fn until_written(agent: &mut Agent) {
    let writing = async { while put(agent).await.is_err() {} };
    let written = timeout(2 * WAIT_TIMEOUT, writing).await;
    written.unwrap_or_else(|_| panic!("nothing was written; the agent's last lines:{}", agent.last_lines()));
}

async fn until_logged(agent: &Agent, words: &str) {
    eventually(WAIT_TIMEOUT, words, async || agent.last_lines().to_string().contains(words).then_some(())).await;
}

async fn server_and_store() -> (Server, Arc<Pki>, tempfile::NamedTempFile) {
    let (pki, store) = (Pki::new(), tempfile::NamedTempFile::new().expect("a file"));
    fs::write(&store, &pki.ca.cert).expect("written");
    (Server::start(ServerOptions::new().tls(&pki)).await, pki, store)
}

#[tokio::test]
async fn a_new_authority_in_the_systems_store_is_trusted_without_a_restart() {
    let ((mut server, first, store), cache) = (server_and_store().await, tempfile::tempdir().expect("a directory"));
    fs::write(&store, &first.foreign_ca.cert).expect("written");
    let mut lazy = agent_command(&server, store.path());
    lazy.env("GOCORE_ETCD_AGENT_CACHE", cache.path());
    let mut agent = Agent::spawn_command(lazy);
    agent.expect("connected", WAIT_TIMEOUT).await;
    until_logged(&agent, "UnknownIssuer").await;
    fs::write(&store, &first.ca.cert).expect("written");
    until_written(&mut agent).await;

    // This authority has the same name, so the issuer is known, and the signature is bad.
    let second = Pki::new();
    fs::write(&store, &second.ca.cert).expect("written");
    restart_with_certificate(&mut server, &first, &second).await;
    until_written(&mut agent).await;
}

#[tokio::test]
async fn the_previous_authorities_stay_if_the_systems_store_cannot_be_read() {
    let (mut server, pki, store) = server_and_store().await;
    let mut agent = Agent::spawn_command(agent_command(&server, store.path()));
    agent.expect("connected", WAIT_TIMEOUT).await;
    drop(store);
    restart_with_certificate(&mut server, &pki, &Pki::new()).await;
    until_logged(&agent, "the previous ones stay").await;
    restart_with_certificate(&mut server, &pki, &pki).await;
    until_written(&mut agent).await;
}

#[tokio::test]
async fn a_client_with_its_own_authority_never_trusts_those_of_the_system() {
    let ((server, pki, store), cache) = (server_and_store().await, tempfile::tempdir().expect("a directory"));
    let mut lazy = agent_command(&server, store.path());
    lazy.env("GOCORE_ETCD_AGENT_CACHE", cache.path()).env("GOCORE_ETCD_AGENT_CA", &pki.foreign_ca.cert_file);
    let mut agent = Agent::spawn_command(lazy);
    agent.expect("connected", WAIT_TIMEOUT).await;
    until_logged(&agent, "UnknownIssuer").await;
    // The request causes several more handshakes.
    let why = timeout(WAIT_TIMEOUT, put(&mut agent)).await.expect("a result").expect_err("refused");
    assert!(why.contains("UnknownIssuer"), "{why}");
}
