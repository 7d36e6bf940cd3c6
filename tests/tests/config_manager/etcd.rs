//! A configuration that is stored only in etcd.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, FutureExt};
use gocore_etcd_core::config::{Document, Manager, Source, SourceWatch};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Op, Range, Result, Txn};
use gocore_etcd_tests::fixtures::{client_of, without_timers};
use gocore_etcd_tests::{Proxy, Server};
use tokio::sync::Notify;

use crate::fixtures::{HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

const PREFIX: &str = "/go-core/config/app/";

async fn etcd_manager(client: &Client, defaults: Settings) -> Manager<Settings> {
    manager(defaults).source(client.config_source("app").expect("a source"))
}

async fn stored_values(client: &Client) -> BTreeMap<String, String> {
    let listing = client.kv().list(Range::prefix(PREFIX)).await.expect("list");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    listing.kvs.iter().map(|kv| (text(&kv.key[PREFIX.len()..]), text(&kv.value))).collect()
}

/// Saves as the Go package go-core/etcd does: one request deletes everything, and another one writes the new values.
async fn save_as_go(client: &Client, pause: Duration, entries: &[(&str, &str)]) {
    client.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
    tokio::time::sleep(pause).await;
    let puts = entries.iter().map(|(path, value)| Op::put(format!("{PREFIX}{path}"), *value));
    client.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("put");
}

#[tokio::test]
async fn programs_that_start_at_once_end_with_one_document() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let saving = async |port| etcd_manager(&client, settings("a", port)).await.save_defaults(true);
    let managers = futures_util::future::join_all((1..=8).map(saving)).await;
    let read = futures_util::future::join_all(managers.iter().map(Manager::read)).await;
    let ports: Vec<u16> = read.iter().map(|settings| settings.as_ref().expect("read").server.port).collect();
    assert!(ports.iter().all(|port| *port == ports[0]), "{ports:?}");
    assert_eq!(stored_values(&client).await["server.port"], ports[0].to_string());
}

#[tokio::test]
async fn defaults_are_not_saved_between_the_delete_and_the_put_of_a_program_in_go() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let manager = etcd_manager(&client, settings("default", 80)).await;
    let entries = [("host", "go"), ("maxconnections", "5"), ("server.port", "7"), ("newer", "1")];
    save_as_go(&client, Duration::ZERO, &entries).await;
    client.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
    let saved = save_as_go(&client, Duration::from_millis(250), &entries);
    let (read, ()) = tokio::join!(manager.read(), saved);
    let mut expected = settings("go", 7);
    expected.max_connections = 5;
    assert_eq!(*read.expect("read"), expected);
    assert_eq!(stored_values(&client).await.len(), 4);
    // Keys that the Go program has written keep their spelling, including those that are unknown here.
    expected.server.port = 8;
    manager.update(|_| expected.clone()).await.expect("update");
    let now = stored_values(&client).await;
    let now: Vec<_> = now.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    assert_eq!(now, [("host", "go"), ("maxconnections", "5"), ("newer", "1"), ("server.port", "8")]);
}

/// Reads and watches while the timers stand still, so it never ends if the manager sleeps.
async fn start_without_sleep(client: &Client, name: &str) {
    let source = |name: &str| client.config_source(name).expect("a source");
    let manager = manager(settings("default", 80)).source(source(name)).overlay(source(&format!("{name}-overlay")));
    without_timers(Box::pin(async {
        manager.read().await.expect("read");
        manager.start_watch().await.expect("watch");
        manager.set("host", "new").await.expect("set");
    }))
    .await;
}

#[tokio::test]
async fn a_manager_does_not_sleep_if_nothing_was_ever_stored() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    start_without_sleep(&client, "on-a-new-cluster").await;
    let mut revision = 0;
    for _ in 0..20 {
        revision = client.kv().put("/other", "").await.expect("put");
    }
    server.client().await.compact(revision - 3, None).await.expect("compact");
    let log_length = server.log().len();
    start_without_sleep(&client, "after-a-compaction").await;
    assert_eq!(client.status().last_error, None);
    assert!(!server.log()[log_length..].contains("has been compacted"), "{}", server.log());
}

#[tokio::test]
async fn a_manager_waits_for_values_that_were_deleted_just_before_its_start() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let write_others = async |count| {
        for _ in 0..count {
            client.kv().put("/other", "").await.expect("put");
        }
    };
    for (before, after, is_compacted) in
        [(0, 0, false), (0, 3, false), (30, 70, false), (0, 0, true), (0, 5, true), (0, 17, true)]
    {
        let source = client.config_source(&format!("app-{before}-{after}-{is_compacted}")).expect("a source");
        let key = format!("{}/host", source.name());
        client.kv().put(key.clone(), "old").await.expect("put");
        write_others(before).await;
        let revision = client.cluster().revision().await.expect("revision");
        client.kv().delete(Range::key(key)).await.expect("delete");
        write_others(after).await;
        if is_compacted {
            server.client().await.compact(revision, None).await.expect("compact");
        }
        let manager = manager(settings("default", 80)).source(source);
        let began = Instant::now();
        manager.read().await.expect("read");
        assert!(began.elapsed() >= Duration::from_millis(750), "{before}, {after}, {is_compacted}");
    }
}

#[tokio::test]
async fn a_start_waits_only_briefly_for_an_overlay_that_was_deleted() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let overlay = client.config_source("app").expect("a source");
    client.kv().put("/go-core/config/app/host", "old").await.expect("put");
    client.kv().delete(Range::key("/go-core/config/app/host")).await.expect("delete");
    // A fixed pause shows in each try.
    let mut shortest = Duration::MAX;
    for _ in 0..5 {
        let began = Instant::now();
        manager(settings("default", 80)).overlay(overlay.clone()).read().await.expect("read");
        shortest = shortest.min(began.elapsed());
    }
    assert!((Duration::from_millis(100)..Duration::from_millis(750)).contains(&shortest), "{shortest:?}");
}

/// A configuration in which another program adds a value each time before it is saved.
struct ContendedSource<S>(S, Client, AtomicUsize);

impl<S: Source> Source for ContendedSource<S> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        self.0.load()
    }

    fn save_if<'a>(&'a self, document: &'a Document, revision: i64) -> BoxFuture<'a, Result<i64>> {
        async move {
            let earlier_saves = self.2.fetch_add(1, Ordering::Relaxed);
            if earlier_saves < 2 {
                self.1.kv().put(format!("{PREFIX}other{earlier_saves}"), "1").await?;
            }
            self.0.save_if(document, revision).await
        }
        .boxed()
    }
}

#[tokio::test]
async fn a_write_keeps_the_values_of_concurrent_writes() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    etcd_manager(&client, settings("a", 1)).await.read().await.expect("read");
    let source = ContendedSource(client.config_source("app").expect("a source"), client.clone(), AtomicUsize::new(0));
    let manager = manager(settings("a", 1)).source(source);
    manager.read().await.expect("read");
    manager.update(|_| settings("a", 2)).await.expect("no conflict");
    let now = stored_values(&client).await;
    assert_eq!(["other0", "other1", "server.port"].map(|path| now[path].as_str()), ["1", "1", "2"]);
}

/// A configuration whose saves are applied at once, but return only after a notification.
struct LateSource<S>(S, Arc<Notify>);

impl<S: Source> Source for LateSource<S> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        self.0.load()
    }

    fn save_if<'a>(&'a self, document: &'a Document, revision: i64) -> BoxFuture<'a, Result<i64>> {
        async move { tokio::join!(self.0.save_if(document, revision), self.1.notified()).0 }.boxed()
    }

    fn watch(&self) -> Result<Box<dyn SourceWatch>> {
        self.0.watch()
    }
}

#[tokio::test]
async fn a_write_that_returns_late_does_not_undo_a_later_one() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let other = etcd_manager(&client, settings("a", 1)).await;
    other.read().await.expect("read");
    let may_return = Arc::new(Notify::new());
    let source = LateSource(client.config_source("app").expect("a source"), Arc::clone(&may_return));
    let manager = manager(settings("a", 1)).source(source);
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    let (written, ()) = tokio::join!(manager.update(|_| settings("a", 2)), async {
        assert_eq!(reported.next().await, "1 -> 2");
        other.set("server.port", 3).await.expect("set");
        assert_eq!(reported.next().await, "2 -> 3");
        may_return.notify_one();
    });
    written.expect("write");
    assert_eq!(manager.get().server.port, 3);
    other.set("server.port", 4).await.expect("set");
    assert_eq!(reported.next().await, "3 -> 4");
}

#[tokio::test]
async fn every_save_is_reported_once_and_never_partly() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let manager = etcd_manager(&client, settings("a", 1)).await;
    let other = etcd_manager(&client, settings("a", 1)).await;
    let (reported, other_reported) = (HandlerCalls::of(&manager), HandlerCalls::of(&other));
    manager.start_watch().await.expect("watch");
    other.start_watch().await.expect("watch");
    for port in 2..10 {
        if port % 3 == 0 {
            let text = port.to_string();
            let entries = [("host", "a"), ("max_connections", "10"), ("server.port", text.as_str())];
            save_as_go(&client, Duration::from_millis(20), &entries).await;
        } else {
            manager.update(|_| settings("a", port)).await.expect("update");
        }
        for reported in [&reported, &other_reported] {
            assert_eq!(reported.next().await, format!("{} -> {port}", port - 1));
        }
    }
    reported.assert_no_more();
    other_reported.assert_no_more();
}

#[tokio::test]
async fn a_closed_client_ends_the_watch_and_the_configuration_stays() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let manager = etcd_manager(&client, settings("a", 1)).await;
    manager.start_watch().await.expect("watch");
    client.close().await.expect("close");
    assert_eq!(manager.read().await.expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(manager.get().server.port, 1);
    assert_eq!(manager.last_error().expect("an error").kind(), ErrorKind::Closed);
}

#[tokio::test]
async fn concurrent_updates_are_all_applied() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let managers = futures_util::future::join_all((0..4).map(|_| etcd_manager(&client, settings("a", 0)))).await;
    let managers: Vec<_> = managers.into_iter().map(|manager| manager.validate(|_| Ok::<_, String>(()))).collect();
    let updates = managers.iter().map(async |manager| {
        for _ in 0..10 {
            let increment = |now: &Settings| settings(&now.host, now.server.port + 1);
            manager.update(increment).await.expect("update");
        }
    });
    futures_util::future::join_all(updates).await;
    assert_eq!(stored_values(&client).await["server.port"], "40");
}

#[tokio::test]
async fn a_manager_that_starts_while_etcd_is_unavailable_follows_it_later() {
    let server = Server::plain().await;
    let direct = client_of(&server).await;
    direct.kv().put(format!("{PREFIX}server.port"), "2").await.expect("put");
    let proxy = Proxy::start(server.address());
    proxy.refuse();
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).request_timeout(Duration::from_millis(300));
    let client = Client::connect(config).await.expect("connect");
    let manager = etcd_manager(&client, settings("a", 80)).await;
    let reported = HandlerCalls::of(&manager);
    let error = manager.start_watch().await.expect_err("etcd is unavailable");
    assert!(error.is_retryable() && error.to_string().contains("call start_watch again"), "{error}");
    // `age` says for how long the configuration may have been out of date. None: nothing was read yet.
    assert_eq!((manager.age(), manager.get().server.port), (None, 80));
    assert!(manager.last_error().is_some());
    proxy.end_fault();
    assert_eq!(reported.next().await, "80 -> 2");
    assert!(manager.last_error().is_none());

    // This manager waits until etcd is available.
    proxy.refuse();
    let waiting = etcd_manager(&client, settings("a", 80)).await;
    let end_outage = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        proxy.end_fault();
    };
    let (watched, ()) = tokio::join!(waiting.start_watch_when_available(), end_outage);
    watched.expect("watch");
    assert_eq!(waiting.get().server.port, 2);
}

#[tokio::test]
async fn a_lost_connection_is_an_error_until_it_is_back() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = Client::connect(ClientConfig::new([proxy.endpoint()])).await.expect("connect");
    let manager = etcd_manager(&client, settings("a", 1)).await;
    manager.start_watch().await.expect("watch");
    let is_current = async || (manager.age() == Some(Duration::ZERO)).then_some(());
    gocore_etcd_tests::eventually(WAIT_TIMEOUT, "the watch is connected", is_current).await;
    assert!(manager.last_error().is_none());
    proxy.reset_and_refuse_connections();
    let error = gocore_etcd_tests::eventually(WAIT_TIMEOUT, "an error", async || manager.last_error()).await;
    assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("no connection"), "{error}");
    // The delay before the error counts from the request to reread the keys, `age` from the last read.
    assert!(manager.age() >= Some(Duration::from_secs(1)));
    proxy.end_fault();
    gocore_etcd_tests::eventually(WAIT_TIMEOUT, "the watch is connected again", is_current).await;
    assert!(manager.last_error().is_none());
}
