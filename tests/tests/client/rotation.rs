//! A running client follows the rotation of an authority in the system's store, and of the key that signs JWTs.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::Client;
use gocore_etcd_tests::{Agent, Auth, Cluster, ClusterOptions, Pki, Server, ServerOptions, eventually};
use serde_json::json;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, as_user, connect_with};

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

async fn cluster_with_jwts() -> (Cluster, Client) {
    let auth = Auth::jwt(Duration::from_secs(3600));
    let cluster = Cluster::start_with(ClusterOptions::new(3).server(ServerOptions::new().auth(auth.clone()))).await;
    let client = connect_with(as_user(cluster.endpoints(), &auth)).await;
    (cluster, client)
}

/// The number of these requests at each member since its start.
async fn requests(cluster: &Cluster, method: &str) -> Vec<u64> {
    let mut counts = Vec::new();
    for member in 0..cluster.size() {
        counts.push(cluster.server(member).metrics().await.requests_of(method));
    }
    counts
}

async fn total(cluster: &Cluster, method: &str) -> u64 {
    requests(cluster, method).await.iter().sum()
}

#[tokio::test]
async fn each_step_of_a_rotation_of_the_jwt_key_costs_a_few_logins_however_many_requests_there_are() {
    let (mut cluster, client) = cluster_with_jwts().await;
    let lease = client.leases().grant(Duration::from_secs(600)).await.expect("a lease");
    let view = client.kv().view(client.key(["k"])).expect("a view");
    for member in 0..cluster.size() {
        cluster.server(member).rotate_jwt_key();
        cluster.restart(member).await;
        cluster.leader().await;
        let before = total(&cluster, "Authenticate").await;
        let is_in_use = async || {
            client.kv().get(client.key(["k"])).await.expect("get");
            client.status().endpoints.iter().all(|endpoint| endpoint.state == "healthy").then_some(())
        };
        eventually(WAIT_TIMEOUT, "all members are healthy", is_in_use).await;
        for _ in 0..60 {
            client.kv().get(client.key(["k"])).await.expect("get");
            client.leases().renew(lease).await.expect("renewed");
        }
        let lock = client.lock("k", Duration::from_secs(30)).await.expect("lock");
        let revision = lock.put(client.key(["k"]), "v").await.expect("put");
        eventually(WAIT_TIMEOUT, "the view has it", async || (view.revision() >= revision).then_some(())).await;
        lock.unlock().await.expect("unlock");
        let logins = total(&cluster, "Authenticate").await - before;
        // One is needed if the issuer has restarted. On a busy machine, it may also be slow for a moment.
        assert!(logins <= 4, "{logins} logins after the restart of member {member}");
    }
}

#[tokio::test]
async fn after_a_change_of_roles_a_jwt_is_replaced_without_being_tried_at_its_issuer() {
    let (cluster, client) = cluster_with_jwts().await;
    let mut operator = cluster.client(0).await.auth_client();
    for role in 0..6 {
        // A busy client uses all members in turn.
        for _ in 0..40 {
            client.kv().get(client.key(["k"])).await.expect("get");
        }
        operator.role_add(format!("role{role}")).await.expect("added");
        let before = total(&cluster, "DeleteRange").await;
        client.kv().delete(client.key(["k"])).await.expect("delete");
        assert_eq!(total(&cluster, "DeleteRange").await - before, 2, "one refusal, and one with the new token");
    }
}
