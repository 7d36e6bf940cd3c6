//! A configuration from a file, with an overlay in etcd: a second source whose values override those of the file.

mod dotted_names;
mod new_names;

use std::time::Duration;

use gocore_etcd_core::config::{FileSource, Manager};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Range};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Proxy, Server, eventually};
use serde_json::{Value, json};

use crate::fixtures::{Directory, HandlerCalls, WAIT_TIMEOUT, manager, settings};

#[tokio::test]
async fn a_program_starts_without_an_optional_overlay_and_adds_it_later() {
    let server = Server::plain().await;
    let direct = client_of(&server).await;
    direct.kv().put("/go-core/config/app/server.port", "2").await.expect("put");
    let proxy = Proxy::start(server.address());
    proxy.refuse();
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).request_timeout(Duration::from_millis(500));
    let client = Client::connect(config).await.expect("connect");
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80))
        .path(directory.path())
        .overlay(client.config_source("app").expect("a source").optional(true));
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    // Each change is reported as "old port -> new port".
    assert_eq!(reported.next().await, "80 -> 1");
    assert!(manager.last_error().expect("the overlay is missing").is_retryable());
    proxy.end_fault();
    assert_eq!(reported.next().await, "1 -> 2");
    assert!(manager.last_error().is_none());
    // `update` does not store the overlay's values in the file.
    manager.update(|_| settings("written", 2)).await.expect("update");
    assert_eq!(reported.next().await, "2 -> 2");
    direct.kv().delete(Range::prefix("/go-core/config/app/")).await.expect("delete");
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
async fn the_file_is_still_watched_when_the_client_of_its_overlay_was_closed() {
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

#[tokio::test]
async fn a_truncated_optional_overlay_keeps_its_values_until_it_is_written_or_deleted() {
    for next in [Some("{}"), None] {
        let (base, overlay) = (Directory::with("server: {port: 1}"), Directory::with("server: {port: 2}"));
        let manager = manager(settings("a", 80)).path(base.path());
        let manager = manager.overlay(overlay.optional_file());
        manager.start_watch().await.expect("it starts");
        let reported = HandlerCalls::of(&manager);
        overlay.write("");
        let error = eventually(WAIT_TIMEOUT, "an error", async || manager.last_error()).await;
        assert!(error.kind() == ErrorKind::NotFound && error.to_string().contains("the file is empty"), "{error}");
        assert_eq!(manager.get().server.port, 2);
        match next {
            Some(text) => overlay.write(text),
            None => std::fs::remove_file(overlay.path().join("app.yaml")).expect("removed"),
        }
        while reported.next().await != "2 -> 1" {}
        assert!(manager.last_error().is_none());
    }
}

#[tokio::test]
async fn a_blank_overlay_that_had_no_values_is_no_error() {
    let (base, overlay) = (Directory::with("server: {port: 1}"), Directory::with(""));
    let manager = manager(settings("a", 80)).path(base.path());
    let manager = manager.overlay(FileSource::new(overlay.path(), "app").expect("a source"));
    manager.start_watch().await.expect("it starts");
    let reported = HandlerCalls::of(&manager);
    base.write("server: {port: 3}");
    assert_eq!(reported.next().await, "1 -> 3");
    assert!(manager.last_error().is_none());
}

#[tokio::test]
async fn a_copy_of_a_section_does_not_store_the_secrets_of_an_overlay() {
    let base = Directory::with("replicas: []\n");
    let overlay = Directory::with("db: {password: former}");
    let manager = Manager::new("app", json!({"db": {"token": ""}, "replicas": []}))
        .path(base.path())
        .overlay(FileSource::new(overlay.path(), "app").expect("a source"));
    let add = async |replica: Value| manager.update(|old| json!({"db": old["db"], "replicas": [replica]})).await;
    manager.read().await.expect("read");
    overlay.write("db: {host: a, password: hush, url: 'pg://u:hush@a', token: 123, secrets: {mail: hush}}");
    for replica in [
        json!({"host": "b", "password": "hush"}),
        json!({"password": "former"}),
        json!({"url": "pg://u:hush@a?ssl=1"}),
        json!({"token": "123"}),
        json!({"secrets": {"mail": "hush"}}),
    ] {
        let error = add(replica).await.expect_err("a secret");
        assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains("hush"), "{error}");
    }
    assert_eq!(base.read(), "replicas: []\n");
    add(json!({"host": "a", "password": "another"})).await.expect("no secret of the overlay");
}

#[tokio::test]
async fn a_number_and_a_url_without_a_user_are_no_secrets() {
    let base = Directory::with("max_token: 1\n");
    let overlay = Directory::with("{max_token: 4096, min_token: '16', script: 'https://cdn.example/pkg@2'}");
    let manager = Manager::new("app", json!({})).path(base.path());
    let manager = manager.overlay(FileSource::new(overlay.path(), "app").expect("a source"));
    manager.read().await.expect("read");
    overlay.write("{}");
    let tried = json!({"max_token": 4096, "min_token": 16, "script": "https://cdn.example/pkg@2"});
    assert_eq!(*manager.update(|_| tried.clone()).await.expect("no secrets"), tried);
}
