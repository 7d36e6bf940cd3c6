//! A configuration from a file, with an overlay in etcd.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Range};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Proxy, Server};

use crate::fixtures::{Directory, HandlerCalls, manager, settings};

#[tokio::test]
async fn a_program_starts_while_etcd_is_unavailable_and_adds_the_overlay_later() {
    let server = Server::plain().await;
    let near = client_of(&server).await;
    near.kv().put("/go-core/config/app/server.port", "2").await.expect("put");
    let proxy = Proxy::start(server.address());
    proxy.refuse();
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).request_timeout(Duration::from_millis(500));
    let client = Client::connect(config).await.expect("connect");
    let directory = Directory::with("server: {port: 1}");
    let manager =
        manager(settings("a", 80)).path(directory.path()).overlay(client.config_source("app").expect("a source"));
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    assert!(manager.last_error().expect("the overlay is missing").is_retryable());
    proxy.pass();
    assert_eq!(reported.next().await, "1 -> 2");
    assert!(manager.last_error().is_none());
    // `write` does not store the overlay's values in the file.
    manager.write(settings("written", 2)).await.expect("write");
    assert_eq!(reported.next().await, "2 -> 2");
    near.kv().delete(Range::prefix("/go-core/config/app/")).await.expect("delete");
    assert_eq!(reported.next().await, "2 -> 1");
    directory.write("server: {port: 3}");
    assert_eq!(reported.next().await, "1 -> 3");
    reported.assert_no_more();
}

#[tokio::test]
async fn a_permanent_error_of_an_overlay_is_returned() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    client.kv().put("/go-core/config/app/server.port", "[").await.expect("put");
    let directory = Directory::with("server: {port: 1}");
    let manager =
        manager(settings("a", 80)).path(directory.path()).overlay(client.config_source("app").expect("a source"));
    let error = manager.read().await.expect_err("not YAML");
    assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains("server.port"), "{error}");
    assert_eq!(manager.get().server.port, 80);
}

#[tokio::test]
async fn the_file_is_followed_when_the_client_of_its_overlay_was_closed() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let directory = Directory::with("server: {port: 1}");
    let manager =
        manager(settings("a", 80)).path(directory.path()).overlay(client.config_source("app").expect("a source"));
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    client.close().await.expect("close");
    directory.write("server: {port: 2}");
    assert_eq!(reported.next().await, "1 -> 2");
    assert_eq!(manager.last_error().expect("the overlay is closed").kind(), ErrorKind::Closed);
}
