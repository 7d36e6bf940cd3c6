//! A write never takes the cache's document for what etcd has.

use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, ClientConfig, ErrorKind};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Proxy, Server};
use tempfile::TempDir;

use crate::fixtures::{Settings, WAIT_TIMEOUT, manager, settings};

fn manager_of(client: &Client) -> Manager<Settings> {
    manager(settings("default", 1)).source(client.config_source("app").expect("a source"))
}

/// A program that starts while it is cut off. Its cache has the port 80, and etcd has 81.
async fn with_outdated_cache(server: &Server, request_timeout: Duration) -> (Manager<Settings>, Proxy, TempDir) {
    let (cache, proxy) = (tempfile::tempdir().expect("a directory"), Proxy::start(server.address()));
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).cache_dir(cache.path());
    let earlier = Client::connect(config.clone()).await.expect("connect");
    manager_of(&earlier).write(settings("a", 80)).await.expect("write");
    earlier.close().await.expect("close");
    manager_of(&client_of(server).await).write(settings("a", 81)).await.expect("write");
    proxy.reset_and_refuse_connections();
    (manager_of(&Client::connect(config.request_timeout(request_timeout)).await.expect("connect")), proxy, cache)
}

#[tokio::test]
async fn writing_the_cached_values_fails_without_etcd_and_an_update_leaves_them_active() {
    let server = Server::plain().await;
    let (manager, _proxy, _cache) = with_outdated_cache(&server, Duration::from_secs(2)).await;
    assert_eq!(manager.write(settings("a", 80)).await.expect_err("write").kind(), ErrorKind::Unavailable);
    assert_eq!(manager.update(|_| settings("a", 80)).await.expect_err("update").kind(), ErrorKind::Unavailable);
    assert_eq!(*manager.get(), settings("a", 80));
    assert!(manager.last_error().is_some());
}

#[tokio::test]
async fn an_update_that_began_with_the_cache_starts_again_with_what_etcd_has() {
    for wanted in [settings("a", 80), settings("also changed", 80)] {
        let server = Server::plain().await;
        let (manager, proxy, _cache) = with_outdated_cache(&server, WAIT_TIMEOUT).await;
        let mut seen = Vec::new();
        let change = |current: &Settings| {
            seen.push(current.server.port);
            proxy.end_fault();
            wanted.clone()
        };
        manager.update(change).await.expect("update");
        assert_eq!(seen, [80, 81]);
        assert_eq!(*manager_of(&client_of(&server).await).read().await.expect("read"), wanted);
    }
}
