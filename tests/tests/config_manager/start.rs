//! A read stores nothing, and a program starts only when it has reached every source that it names.

use std::fs;
use std::time::Duration;

use gocore_etcd_core::config::{FileSource, Manager};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Range};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::fixtures::{Directory, HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

/// A manager with the port 1 in its file, whose overlay has the port 2 and cannot be reached.
struct Outage {
    manager: Manager<Settings>,
    proxy: Proxy,
    _directory: Directory,
    server: Server,
}

impl Outage {
    async fn start() -> Self {
        let server = Server::plain().await;
        client_of(&server).await.kv().put("/go-core/config/app/server.port", "2").await.expect("put");
        let (proxy, directory) = (Proxy::start(server.address()), Directory::with("server: {port: 1}"));
        proxy.refuse();
        let config = ClientConfig::new([proxy.endpoint()]).lazy(true).request_timeout(Duration::from_millis(500));
        let overlay = Client::connect(config).await.expect("connect").config_source("app").expect("a source");
        let manager = manager(settings("a", 80)).path(directory.path()).overlay(overlay);
        Self { manager, proxy, _directory: directory, server }
    }
}

#[tokio::test]
async fn a_read_stores_nothing_so_the_next_release_gets_its_own_defaults() {
    let (server, directory) = (Server::plain().await, Directory::empty());
    let client = client_of(&server).await;
    for port in [80, 81] {
        let in_etcd = manager(settings("a", port)).source(client.config_source("app").expect("a source"));
        for release in [in_etcd, manager(settings("a", port)).source(directory.optional_file())] {
            assert_eq!(release.read().await.expect("read").server.port, port);
        }
    }
    assert_eq!(client.kv().list(Range::prefix("/go-core/")).await.expect("list").count, 0);
    assert_eq!(fs::read_dir(directory.path()).expect("a directory").count(), 0);
}

#[tokio::test]
async fn a_set_after_a_refused_read_keeps_the_values_that_it_does_not_change() {
    let directory = Directory::with("host: production\nserver: {port: 0}\n");
    let manager = manager(settings("a", 80)).path(directory.path());
    manager.read().await.expect_err("refused");
    manager.set("server.port", 81).await.expect("set");
    assert_eq!(directory.read(), "host: production\nserver: {port: 81}\n");
}

#[tokio::test]
async fn nothing_applies_until_an_overlay_has_answered() {
    let outage = Outage::start().await;
    let (manager, calls) = (&outage.manager, HandlerCalls::of(&outage.manager));
    for error in [manager.read().await.expect_err("read"), manager.start_watch().await.expect_err("start_watch")] {
        let text = error.to_string();
        assert!(error.is_retryable() && text.contains("`optional`") && text.contains("`cache_dir`"), "{text}");
    }
    assert!(manager.last_error().is_some());
    outage.proxy.end_fault();
    // The port 1 of the file was never active.
    assert_eq!(calls.next().await, "80 -> 2");
    assert!(manager.last_error().is_none());
}

#[tokio::test]
async fn a_program_can_wait_for_its_overlay_and_keeps_its_values_in_a_later_outage() {
    let Outage { manager, proxy, .. } = &Outage::start().await;
    let end_of_outage = async {
        eventually(WAIT_TIMEOUT, "a failed attempt", async || manager.last_error()).await;
        proxy.end_fault();
    };
    tokio::join!(manager.start_watch_when_available(), end_of_outage).0.expect("started");
    assert_eq!(manager.get().server.port, 2);
    proxy.refuse();
    proxy.drop_connections();
    assert_eq!(manager.read().await.expect("the last known values").server.port, 2);
}

#[tokio::test]
async fn an_overlay_without_a_document_counts_as_reached_after_an_outage() {
    let outage = Outage::start().await;
    client_of(&outage.server).await.kv().delete(Range::prefix("/go-core/config/app/")).await.expect("delete");
    let calls = HandlerCalls::of(&outage.manager);
    outage.manager.start_watch().await.expect_err("unavailable");
    outage.proxy.end_fault();
    assert_eq!(calls.next().await, "80 -> 1");
}

#[tokio::test]
async fn a_named_file_that_is_missing_fails_the_start_and_is_not_created() {
    let (directory, empty) = (Directory::with("{}"), Directory::empty());
    for (missing, why) in [(empty.path().join("ect"), "no directory"), (empty.path(), "no such file")] {
        let file = || FileSource::new(&missing, "app").expect("a source");
        let new = || manager(settings("a", 80));
        for manager in [new().path(&missing), new().source(file()), new().path(directory.path()).overlay(file())] {
            let errors =
                [manager.read().await.err(), manager.start_watch().await.err(), manager.set("host", "b").await.err()];
            for error in errors.map(|error| error.expect(why)) {
                let is_named = |part: &&str| error.to_string().contains(part);
                let parts = [missing.to_str().expect("UTF-8"), why, "`optional`"];
                assert!(error.kind() == ErrorKind::NotFound && parts.iter().all(is_named), "{error}");
            }
        }
    }
    assert_eq!(fs::read_dir(empty.path()).expect("a directory").count(), 0);
}

#[tokio::test]
async fn an_empty_path_names_the_file_and_no_path_does_not() {
    manager(settings("a", 80)).read().await.expect("the file is not named");
    let error = manager(settings("a", 80)).path("").read().await.expect_err("the file is named");
    assert_eq!(error.kind(), ErrorKind::NotFound, "{error}");
}

#[tokio::test]
async fn a_read_can_wait_for_its_overlay() {
    let Outage { manager, proxy, .. } = &Outage::start().await;
    let end_of_outage = async {
        eventually(WAIT_TIMEOUT, "a failed attempt", async || manager.last_error()).await;
        proxy.end_fault();
    };
    assert_eq!(tokio::join!(manager.read_when_available(), end_of_outage).0.expect("read").server.port, 2);
}

#[tokio::test]
async fn an_optional_file_and_saved_defaults_need_no_directory() {
    let directory = Directory::empty();
    let (first, second) = (directory.path().join("first"), directory.path().join("second"));
    let optional = manager(settings("a", 80)).source(FileSource::new(&first, "app").expect("a source").optional(true));
    assert_eq!(*optional.read().await.expect("read"), settings("a", 80));
    assert!(!first.exists());
    optional.set("host", "b").await.expect("set");
    assert_eq!(fs::read_to_string(first.join("app.yaml")).expect("created"), "host: b\n");
    manager(settings("a", 80)).path(&second).save_defaults(true).read().await.expect("read");
    assert!(second.join("app.yaml").is_file());
}
