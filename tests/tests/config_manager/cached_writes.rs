//! A write never takes the cache's document for what etcd has.

use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, ClientConfig, Document, ErrorKind, Range};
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
    manager_of(&earlier).update(|_| settings("a", 80)).await.expect("update");
    earlier.close().await.expect("close");
    manager_of(&client_of(server).await).set("server.port", 81).await.expect("set");
    proxy.reset_and_refuse_connections();
    (manager_of(&Client::connect(config.request_timeout(request_timeout)).await.expect("connect")), proxy, cache)
}

#[tokio::test]
async fn an_update_to_the_cached_values_fails_without_etcd_and_leaves_them_active() {
    let server = Server::plain().await;
    let (manager, _proxy, _cache) = with_outdated_cache(&server, Duration::from_secs(2)).await;
    assert_eq!(manager.update(|_| settings("a", 80)).await.expect_err("update").kind(), ErrorKind::Unavailable);
    assert_eq!(*manager.get(), settings("a", 80));
    assert!(manager.last_error().is_some());
}

#[tokio::test]
async fn saving_a_cached_document_is_a_conflict_if_and_only_if_etcd_has_other_values() {
    let port = |port: i32| Document::from_yaml(&format!("port: {port}")).expect("YAML");
    let server = Server::plain().await;
    let direct = client_of(&server).await;
    for (cached, stored, watches) in
        [(Some(80), 80, false), (Some(80), 81, false), (Some(80), 81, true), (None, 81, false)]
    {
        let (cache, proxy) = (tempfile::tempdir().expect("a directory"), Proxy::start(server.address()));
        let config = ClientConfig::new([proxy.endpoint()]).cache_dir(cache.path());
        direct.kv().delete(Range::prefix("/go-core/config/")).await.expect("delete");
        let earlier = Client::connect(config.clone()).await.expect("connect");
        let source = earlier.config_source("app").expect("a source");
        match cached {
            Some(cached) => drop(source.save(&port(cached)).await.expect("save")),
            None => drop(source.load().await.expect_err("nothing is stored")),
        }
        earlier.close().await.expect("close");
        let revision = direct.config_source("app").expect("a source").save(&port(stored)).await.expect("save");
        server.client().await.compact(revision, None).await.expect("compact");

        proxy.reset_and_refuse_connections();
        let client = Client::connect(config.lazy(true)).await.expect("connect");
        let source = client.config_source("app").expect("a source");
        let given = match watches {
            true => source.watch().expect("a watch").next().await.expect("the cached state").document,
            false => source.load().await.ok(),
        };
        assert_eq!(given.map(|it| it.to_yaml()), cached.map(|it| port(it).to_yaml()));
        proxy.end_fault();
        client.kv().get("/any").await.expect("etcd is back");
        if cached != Some(stored) {
            for _ in 0..2 {
                assert_eq!(source.save(&port(1)).await.expect_err("outdated").kind(), ErrorKind::Conflict);
            }
            assert_eq!(source.load().await.expect("load").to_yaml(), port(stored).to_yaml());
        }
        source.save(&port(2)).await.expect("save");
        direct.kv().put("/go-core/config/app/port", "3").await.expect("put");
        source.save(&port(4)).await.expect("later saves have no condition");
    }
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
