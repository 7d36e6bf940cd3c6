//! With a lazy client, which connects in the background, a program can start while etcd is unavailable.

use std::time::{Duration, Instant};

use gocore_etcd_core::{ClientConfig, ErrorKind, TlsConfig};
use gocore_etcd_tests::{Auth, Log, Proxy, Server, ServerOptions};

use crate::fixtures::{WAIT_TIMEOUT, as_user, connect_with, expect_connect_error};

#[tokio::test]
async fn a_lazy_client_starts_before_etcd_and_works_once_etcd_is_available() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let proxy = Proxy::start(server.address());
    proxy.refuse();
    let log = Log::capture("gocore_etcd_core=info");
    let limit = Duration::from_secs(3);
    let config = as_user([proxy.endpoint()], server.auth().expect("authentication is on"));
    let start_time = Instant::now();
    let client = connect_with(config.lazy(true).request_timeout(limit).dial_timeout(limit)).await;
    assert!(start_time.elapsed() < limit, "{:?}", start_time.elapsed());
    let error = client.kv().get("/k").await.expect_err("etcd is unavailable");
    assert!(error.is_retryable(), "{error}");
    log.until(WAIT_TIMEOUT, &["WARN", "not connected yet"]).await;
    proxy.end_fault();
    log.until(WAIT_TIMEOUT, &["INFO", "connected", "/go-core"]).await;
    client.kv().put(client.key(["k"]), "v").await.expect("put");
    client.close().await.expect("close");
}

#[tokio::test]
async fn a_lazy_client_closes_at_once_while_etcd_is_unavailable() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    proxy.black_hole();
    let client = connect_with(ClientConfig::new([proxy.endpoint()]).lazy(true)).await;
    let start_time = Instant::now();
    client.close().await.expect("there is nothing to release");
    assert!(start_time.elapsed() < Duration::from_secs(2), "{:?}", start_time.elapsed());
    assert_eq!(client.kv().get("/k").await.expect_err("closed").kind(), ErrorKind::Closed);
}

#[tokio::test]
async fn a_lazy_client_reports_an_invalid_configuration_at_once_and_a_wrong_password_in_calls() {
    expect_connect_error(ErrorKind::InvalidArgument, ClientConfig::new(["nowhere"]).lazy(true), &["port is missing"])
        .await;
    let no_file = TlsConfig::new().ca(std::path::Path::new("/nowhere/ca.pem"));
    let config = ClientConfig::new(["localhost:1"]).tls(no_file).lazy(true);
    expect_connect_error(ErrorKind::InvalidArgument, config, &["/nowhere/ca.pem"]).await;

    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let client = connect_with(ClientConfig::new([server.endpoint()]).user("nobody", "pa55").lazy(true)).await;
    let error = client.kv().get("/k").await.expect_err("a wrong user");
    assert_eq!(error.kind(), ErrorKind::Unauthenticated, "{error}");
}
