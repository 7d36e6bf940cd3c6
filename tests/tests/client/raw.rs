//! `raw()`: etcd-client's own client on this library's connections, with its failover and its auth token.

use std::time::Duration;

use etcd_client::EventType;
use gocore_etcd_core::{Client, ClientConfig, TlsConfig};
use gocore_etcd_tests::{Auth, Cluster, Pki, Server, ServerOptions, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, as_user, client, client_of, connect_with};

/// Checks that the usual calls work.
async fn assert_raw_calls_work(client: &Client, key: &str) {
    let raw = client.raw();
    let mut kv = raw.kv_client();
    kv.put(key, "v", None).await.expect("raw put");
    let got = kv.get(key, None).await.expect("raw get");
    assert_eq!(got.kvs().first().expect("there").value(), b"v");
    assert_eq!(client.kv().get(key).await.expect("get").expect("there").value, b"v", "both clients use the same store");
    let lease = raw.lease_client().grant(60, None).await.expect("raw grant").id();
    raw.lease_client().revoke(lease).await.expect("raw revoke");
    let mut watch = raw.watch_client().watch(key, None).await.expect("raw watch");
    assert_eq!(kv.delete(key, None).await.expect("raw delete").deleted(), 1);
    loop {
        let message = timeout(WAIT_TIMEOUT, watch.message())
            .await
            .expect("in time")
            .expect("no error")
            .expect("the stream continues");
        if message.events().iter().any(|event| event.event_type() == EventType::Delete) {
            return;
        }
    }
}

#[tokio::test]
async fn raw_works_as_the_same_user_and_gets_a_new_token_when_its_own_has_expired() {
    let (token_ttl, pki) = (Duration::from_secs(2), Pki::new());
    let gets_a_new_token = async |options: ServerOptions, tls: Option<TlsConfig>| {
        let server = Server::start(options.auth(Auth::simple(token_ttl))).await;
        let config = as_user([server.endpoint()], server.auth().expect("authentication is on"));
        let client = connect_with(tls.into_iter().fold(config, ClientConfig::tls)).await;
        let mut kv = client.raw().kv_client();
        kv.get("/go-core/k", None).await.expect("with the first token");
        // No event shows when a token expires.
        tokio::time::sleep(2 * token_ttl).await;
        eventually(WAIT_TIMEOUT, "a new token", async || kv.get("/go-core/k", None).await.ok()).await;
        assert_raw_calls_work(&client, "/go-core/k").await;
    };
    let tls = TlsConfig::new().ca(pki.ca.cert.as_bytes());
    // Over TLS, etcd sends the refusal in the trailers.
    tokio::join!(
        gets_a_new_token(ServerOptions::new(), None),
        gets_a_new_token(ServerOptions::new().tls(&pki), Some(tls))
    );
}

#[tokio::test]
async fn raw_fails_over_to_working_members_and_never_fails_for_a_dead_one() {
    let cluster = Cluster::start(3).await;
    let client = client(cluster.endpoints()).await;
    let puts = async || cluster.server(0).metrics().await.requests_of("Put");
    for round in 0..2 {
        let before = puts().await;
        let used = async || {
            client.kv().put("/k", "v").await.expect("put");
            (puts().await > before).then_some(())
        };
        eventually(WAIT_TIMEOUT, "the member is used", used).await;
        cluster.proxy(0).reset_and_refuse_connections();
        let closed = async || (cluster.proxy(0).traffic().open == 0).then_some(());
        eventually(WAIT_TIMEOUT, "its connections are closed", closed).await;
        for _ in 0..2 * cluster.size() {
            // A call in flight may fail when the connection breaks. One that was not sent goes to another member.
            if let Err(error) = client.raw().kv_client().get("/k", None).await {
                assert!(!format!("{error:?}").contains("refused"), "round {round}: {error:?}");
            }
        }
        assert_raw_calls_work(&client, "/k").await;
        cluster.proxy(0).end_fault();
    }
}

#[tokio::test]
async fn raw_streams_and_calls_work_after_close() {
    let server = Server::plain().await;
    let (watcher, writer) = (client_of(&server).await, client_of(&server).await);
    let mut watch = watcher.raw().watch("/k", None).await.expect("raw watch");
    watch.message().await.expect("the watch is created");
    watcher.close().await.expect("close");
    writer.close().await.expect("close");
    writer.raw().put("/k", "v", None).await.expect("the first use of `raw` comes after `close`");
    let response = timeout(WAIT_TIMEOUT, watch.message()).await.expect("in time").expect("no error");
    assert_eq!(response.expect("the stream continues").events().len(), 1);
}

#[tokio::test]
async fn a_raw_call_of_a_lazy_client_reports_a_wrong_password() {
    let auth = Auth::simple(Duration::from_secs(300));
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let client = connect_with(ClientConfig::new([server.endpoint()]).user(&auth.user, "wr0ng").lazy(true)).await;
    let error = format!("{:?}", client.raw().get("/go-core/k", None).await.expect_err("no token"));
    assert!(error.contains("code: Unauthenticated") && !error.contains("wr0ng"), "{error}");
}
