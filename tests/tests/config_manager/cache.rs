//! Programs that start while etcd is unavailable use their last known state.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, ClientConfig, Descriptor, ErrorKind, Range};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Log, Proxy, Server, eventually};

use crate::fixtures::{HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

/// Much less than the timeout of a request, after which a program without a cache gets an error.
const SHORT_TIMEOUT: Duration = Duration::from_secs(4);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const PREFIX: &str = "/go-core/config/app/";

/// The client of a program that starts. `lazy` connects in the background.
async fn lazy_client(endpoint: &str, cache: &Path) -> Client {
    Client::connect(ClientConfig::new([endpoint]).lazy(true).cache_dir(cache)).await.expect("connect")
}

/// As [`lazy_client`], for which a silent etcd fails soon.
async fn impatient_client(endpoint: &str, cache: &Path) -> Client {
    let config = ClientConfig::new([endpoint]).lazy(true).cache_dir(cache).request_timeout(SHORT_TIMEOUT / 2);
    Client::connect(config).await.expect("connect")
}

fn etcd_manager(client: &Client) -> Manager<Settings> {
    manager(settings("a", 80)).source(client.config_source("app").expect("a source"))
}

fn files(cache: &Path) -> Vec<std::path::PathBuf> {
    fs::read_dir(cache).expect("a directory").map(|entry| entry.expect("an entry").path()).collect()
}

/// Gives all files the same time. A manager would prefer the file with etcd's last response if that seemed newer.
fn make_a_day_old(cache: &Path) {
    let yesterday = SystemTime::now() - DAY;
    for file in files(cache) {
        File::open(file).and_then(|file| file.set_modified(yesterday)).expect("a file of yesterday");
    }
}

#[tokio::test]
async fn a_program_that_restarts_while_etcd_is_frozen_serves_with_yesterdays_configuration_and_instances() {
    let server = Server::plain().await;
    let cache = tempfile::tempdir().expect("a directory");
    let direct = client_of(&server).await;
    let billing = Descriptor::new("billing", "billing-1", "10.0.0.5:80");
    let registration = direct.register(billing.clone(), Duration::from_secs(300)).await.expect("register");
    {
        let client = lazy_client(&server.endpoint(), cache.path()).await;
        let (manager, view) = (etcd_manager(&client), client.service_view("billing").expect("a view"));
        manager.start_watch().await.expect("watch");
        manager.update(|_| settings("b", 81)).await.expect("update");
        view.wait_synced(1).await.expect("synced");
        client.close().await.expect("close");
    }
    make_a_day_old(cache.path());

    server.freeze();
    let client = impatient_client(&server.endpoint(), cache.path()).await;
    let (manager, view) = (etcd_manager(&client), client.service_view("billing").expect("a view"));
    let reported = HandlerCalls::of(&manager);
    let started = async { tokio::join!(manager.start_watch(), view.wait_synced(1)) };
    let (watched, synced) = tokio::time::timeout(SHORT_TIMEOUT, started).await.expect("at once");
    watched.and(synced).expect("they begin");
    assert_eq!((manager.get().as_ref(), view.instances().expect("loaded")), (&settings("b", 81), vec![billing]));
    assert_eq!(reported.next().await, "80 -> 81");
    // `age()` is how long the data may have been out of date.
    assert!(manager.age() >= Some(DAY) && view.age() >= DAY, "{:?} {:?}", manager.age(), view.age());
    assert!(manager.last_error().is_some());
    let ages = || client.status().watches.into_iter().filter_map(|watch| watch.age_seconds);
    eventually(WAIT_TIMEOUT, "the status has these ages", async || {
        ages().all(|age| age >= DAY.as_secs_f64()).then_some(())
    })
    .await;

    // What has not changed is not reported.
    server.thaw();
    let is_current = async || (manager.age() == Some(Duration::ZERO) && view.age().is_zero()).then_some(());
    eventually(WAIT_TIMEOUT, "etcd is back", is_current).await;
    assert!(manager.last_error().is_none());
    reported.assert_no_more();
    direct.kv().put(format!("{PREFIX}server.port"), "82").await.expect("put");
    assert_eq!(reported.next().await, "81 -> 82");
    registration.deregister().await.expect("deregister");
    eventually(WAIT_TIMEOUT, "the instance is gone", async || {
        view.instances().expect("loaded").is_empty().then_some(())
    })
    .await;
    client.close().await.expect("close");

    server.freeze();
    let view = lazy_client(&server.endpoint(), cache.path()).await.service_view("billing").expect("a view");
    tokio::time::timeout(SHORT_TIMEOUT, view.wait_synced(0)).await.expect("at once").expect("the last list");
    assert_eq!(view.instances().expect("loaded"), []);
}

#[tokio::test]
async fn a_refused_configuration_is_not_what_the_next_start_starts_with() {
    let server = Server::plain().await;
    let (cache, proxy) = (tempfile::tempdir().expect("a directory"), Proxy::start(server.address()));
    let direct = client_of(&server).await;
    let client = lazy_client(&proxy.endpoint(), cache.path()).await;
    let manager = etcd_manager(&client);
    manager.start_watch().await.expect("watch");
    let reported = HandlerCalls::of(&manager);
    direct.kv().put(format!("{PREFIX}server.port"), "0").await.expect("put");
    assert!(reported.next().await.contains("must not be 0"));
    client.config_source("app").expect("a source").load().await.expect("a source without a manager accepts it");
    client.close().await.expect("close");

    proxy.reset_and_refuse_connections();
    let client = lazy_client(&proxy.endpoint(), cache.path()).await;
    let read = tokio::time::timeout(SHORT_TIMEOUT, etcd_manager(&client).read()).await;
    assert_eq!(read.expect("at once").expect("read").server.port, 80);
}

#[tokio::test]
async fn each_start_gets_the_newest_values_of_a_distant_etcd() {
    let server = Server::plain().await;
    let (cache, proxy) = (tempfile::tempdir().expect("a directory"), Proxy::start(server.address()));
    let direct = client_of(&server).await;
    for (value, call) in [(80, "load"), (81, "load"), (82, "read"), (83, "read"), (84, "start_watch")] {
        direct.kv().put(format!("{PREFIX}server.port"), value.to_string()).await.expect("put");
        let client = lazy_client(&proxy.endpoint(), cache.path()).await;
        let (source, manager) = (client.config_source("app").expect("a source"), etcd_manager(&client));
        let port = match call {
            "load" => source.load().await.expect("load").get("server.port").and_then(|port| port.as_i64()),
            "read" => Some(manager.read().await.expect("read").server.port.into()),
            _ => manager.start_watch().await.map(|()| Some(manager.get().server.port.into())).expect("watch"),
        };
        assert_eq!(port, Some(value));
        client.close().await.expect("close");
        // The round trip is longer than a watch waits before it uses the cache, and than the first probe waits.
        proxy.delay(Duration::from_millis(600));
    }
}

#[tokio::test]
async fn a_load_uses_the_cache_after_the_request_timeout_even_if_its_own_is_longer() {
    let server = Server::plain().await;
    let cache = cache_before_a_refused_port(&server).await;
    let client = lazy_client(&server.endpoint(), cache.path()).await;
    client.config_source("app").expect("a source").load().await.expect("load");
    client.close().await.expect("close");
    make_a_day_old(cache.path());

    server.freeze();
    let config = ClientConfig::new([server.endpoint()]).lazy(true).cache_dir(cache.path());
    let client = Client::connect(config.request_timeout(Duration::from_secs(1))).await.expect("connect");
    let source = client.config_source("app").expect("a source").with_timeout(DAY);
    tokio::time::timeout(WAIT_TIMEOUT, source.load()).await.expect("in time").expect("the cached document");
    assert_eq!(etcd_manager(&client).read().await.expect("read").server.port, 81);
}

#[tokio::test]
async fn a_source_starts_with_its_last_document_and_follows_a_deletion() {
    let server = Server::plain().await;
    let (cache, proxy) = (tempfile::tempdir().expect("a directory"), Proxy::start(server.address()));
    let source = |client: &Client| client.config_source("app").expect("a source").with_timeout(SHORT_TIMEOUT);
    let direct = client_of(&server).await;
    direct.kv().put(format!("{PREFIX}port"), "0x10 # [\"Port\"]").await.expect("put");
    let client = lazy_client(&proxy.endpoint(), cache.path()).await;
    let document = source(&client).load().await.expect("load");
    client.close().await.expect("close");

    proxy.black_hole();
    let client = lazy_client(&proxy.endpoint(), cache.path()).await;
    assert_eq!(source(&client).load().await.expect("the last document"), document);
    let mut watch = source(&client).watch().expect("a watch");
    assert_eq!(watch.next().await.expect("the last document").document, Some(document));
    let log = Log::capture("gocore_etcd_core=warn");
    let [file] = files(cache.path()).try_into().expect("one file");
    fs::write(&file, &fs::read(&file).expect("read")[..30]).expect("written");
    assert!(source(&client).load().await.expect_err("damaged").is_retryable());
    log.until(WAIT_TIMEOUT, &["WARN", "damaged or incomplete"]).await;

    proxy.end_fault();
    direct.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
    assert_eq!(watch.next().await.expect("deleted").document, None);
    assert_eq!(source(&client).load().await.expect_err("deleted").kind(), ErrorKind::NotFound);
    client.close().await.expect("close");

    proxy.black_hole();
    let client = lazy_client(&proxy.endpoint(), cache.path()).await;
    assert_eq!(source(&client).load().await.expect_err("nothing was stored").kind(), ErrorKind::NotFound);
    assert_eq!(source(&client).watch().expect("a watch").next().await.expect("nothing was stored").document, None);
}

#[tokio::test]
async fn a_manager_whose_overlay_was_empty_starts_and_reports_that_etcd_did_not_answer() {
    let server = Server::plain().await;
    let cache = tempfile::tempdir().expect("a directory");
    let with_overlay =
        |client: &Client| manager(settings("a", 80)).overlay(client.config_source("app").expect("a source"));
    let client = lazy_client(&server.endpoint(), cache.path()).await;
    with_overlay(&client).read().await.expect("read");
    client.close().await.expect("close");

    server.freeze();
    let manager = with_overlay(&impatient_client(&server.endpoint(), cache.path()).await);
    tokio::time::timeout(SHORT_TIMEOUT, manager.start_watch()).await.expect("at once").expect("watch");
    assert!(manager.last_error().is_some());
    server.thaw();
    eventually(WAIT_TIMEOUT, "etcd is back", async || manager.last_error().is_none().then_some(())).await;
}

#[tokio::test]
async fn a_restarted_program_may_start_with_the_last_accepted_configuration_and_reports_it() {
    let server = Server::plain().await;
    let (cache, direct) = (tempfile::tempdir().expect("a directory"), client_of(&server).await);
    let restarted = async || {
        Client::connect(ClientConfig::new([server.endpoint()]).cache_dir(cache.path())).await.expect("connect")
    };
    let client = restarted().await;
    etcd_manager(&client).update(|_| settings("b", 81)).await.expect("update");
    client.close().await.expect("close");
    make_a_day_old(cache.path());
    direct.kv().put(format!("{PREFIX}server.port"), "0").await.expect("put");

    let client = restarted().await;
    assert_eq!(etcd_manager(&client).read().await.expect_err("without the option").kind(), ErrorKind::Malformed);
    let manager = etcd_manager(&client).start_with_last_accepted(true);
    manager.read().await.expect("read");
    manager.start_watch().await.expect("watch");
    assert_eq!(manager.get().as_ref(), &settings("b", 81));
    let error = manager.last_error().expect("an error").to_string();
    assert!(error.contains("the last accepted one applies") && manager.age() >= Some(DAY), "{error}");
    assert!(manager.read().await.is_err(), "only the first read falls back");

    direct.kv().put(format!("{PREFIX}server.port"), "82").await.expect("put");
    eventually(WAIT_TIMEOUT, "it is current", async || (manager.age() == Some(Duration::ZERO)).then_some(())).await;
    assert_eq!((manager.get().server.port, manager.last_error().is_none()), (82, true));
}

#[tokio::test]
async fn the_last_accepted_document_stands_in_for_one_that_is_not_yaml_until_its_repair() {
    let server = Server::plain().await;
    let (cache, direct) = (cache_before_a_refused_port(&server).await, client_of(&server).await);
    direct.kv().put(format!("{PREFIX}server.port"), "*").await.expect("put");
    let client =
        Client::connect(ClientConfig::new([server.endpoint()]).cache_dir(cache.path())).await.expect("connect");
    let without_cache = etcd_manager(&direct).start_with_last_accepted(true);
    for failing in [etcd_manager(&client), without_cache] {
        assert_eq!(failing.read().await.expect_err("not YAML").kind(), ErrorKind::Malformed);
    }

    direct.kv().put("/go-core/config/other/host", "new").await.expect("put");
    let overlay = client.config_source("other").expect("a source");
    let manager = etcd_manager(&client).overlay(overlay).start_with_last_accepted(true);
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(manager.get().as_ref(), &settings("new", 81));
    // The watch has connected when it reports the value.
    while !reported.next().await.contains("server.port") {}
    assert_eq!(manager.last_error().expect("an error").kind(), ErrorKind::Malformed);
    assert!(manager.age() >= Some(DAY), "{:?}", manager.age());

    direct.kv().put(format!("{PREFIX}server.port"), "82").await.expect("put");
    let is_current = || manager.get().server.port == 82 && manager.age() == Some(Duration::ZERO);
    eventually(WAIT_TIMEOUT, "it is current", async || is_current().then_some(())).await;
    assert!(manager.last_error().is_none());
}

/// A cache directory with yesterday's accepted port 81, while etcd has the refused port 0.
async fn cache_before_a_refused_port(server: &Server) -> tempfile::TempDir {
    let cache = tempfile::tempdir().expect("a directory");
    let client = lazy_client(&server.endpoint(), cache.path()).await;
    etcd_manager(&client).update(|_| settings("b", 81)).await.expect("update");
    client.close().await.expect("close");
    make_a_day_old(cache.path());
    client_of(server).await.kv().put(format!("{PREFIX}server.port"), "0").await.expect("put");
    cache
}

#[tokio::test]
async fn a_program_that_runs_with_the_last_accepted_configuration_writes_its_deleted_file_again() {
    let server = Server::plain().await;
    let cache = cache_before_a_refused_port(&server).await;
    for _ in 0..2 {
        let client = lazy_client(&server.endpoint(), cache.path()).await;
        let manager = etcd_manager(&client).start_with_last_accepted(true);
        manager.start_watch().await.expect("watch");
        assert_eq!(manager.get().server.port, 81);
        assert!(manager.age() >= Some(DAY), "{:?}", manager.age());
        files(cache.path()).iter().for_each(|file| fs::remove_file(file).expect("remove"));
        client.close().await.expect("close");
    }
}

#[tokio::test]
async fn the_age_keeps_growing_when_etcd_returns_with_a_refused_configuration() {
    let server = Server::plain().await;
    let cache = cache_before_a_refused_port(&server).await;
    server.freeze();
    let manager = etcd_manager(&lazy_client(&server.endpoint(), cache.path()).await);
    manager.start_watch().await.expect("watch");
    let before = manager.age();
    server.thaw();
    let is_refused = async || manager.last_error().filter(|error| error.kind() == ErrorKind::Malformed);
    eventually(WAIT_TIMEOUT, "the configuration is refused", is_refused).await;
    assert!(before >= Some(DAY) && manager.age() >= before, "{before:?} {:?}", manager.age());

    client_of(&server).await.kv().put(format!("{PREFIX}server.port"), "81").await.expect("put");
    eventually(WAIT_TIMEOUT, "it is current", async || (manager.age() == Some(Duration::ZERO)).then_some(())).await;
}

#[tokio::test]
async fn managers_with_one_directory_keep_what_each_has_accepted() {
    let server = Server::plain().await;
    let (cache, direct) = (tempfile::tempdir().expect("a directory"), client_of(&server).await);
    for (stored, name, limit, expected) in [(10, "web", 100, 10), (500, "worker", 1000, 500), (500, "web", 100, 10)] {
        direct.kv().put(format!("{PREFIX}server.port"), stored.to_string()).await.expect("put");
        let client = lazy_client(&server.endpoint(), cache.path()).await;
        let manager = Manager::new(name, settings("a", 1))
            .source(client.config_source("app").expect("a source"))
            .validate(move |it: &Settings| if it.server.port <= limit { Ok(()) } else { Err("too high") })
            .start_with_last_accepted(true);
        assert_eq!(manager.read().await.expect("read").server.port, expected, "{name}");
        client.close().await.expect("close");
    }
}

#[tokio::test]
async fn no_file_keeps_a_value_that_a_manager_has_replaced() {
    let server = Server::plain().await;
    let (cache, direct) = (tempfile::tempdir().expect("a directory"), client_of(&server).await);
    direct.kv().put(format!("{PREFIX}host"), "retired").await.expect("put");
    let client = lazy_client(&server.endpoint(), cache.path()).await;
    client.config_source("app").expect("a source").load().await.expect("load");
    client.close().await.expect("close");

    direct.kv().put(format!("{PREFIX}host"), "current").await.expect("put");
    let client = lazy_client(&server.endpoint(), cache.path()).await;
    etcd_manager(&client).read().await.expect("read");
    client.close().await.expect("close");
    let is_current = |file| String::from_utf8_lossy(&fs::read(file).expect("read")).contains("current");
    assert_eq!(files(cache.path()).into_iter().map(is_current).collect::<Vec<_>>(), [true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_configuration_is_the_last_accepted_one_only_after_its_handlers_have_returned() {
    let server = Server::plain().await;
    let (cache, direct) = (tempfile::tempdir().expect("a directory"), client_of(&server).await);
    let put_port = async |port: &str| direct.kv().put(format!("{PREFIX}server.port"), port).await.expect("put");
    let start = async || {
        let client = lazy_client(&server.endpoint(), cache.path()).await;
        (etcd_manager(&client).start_with_last_accepted(true), client)
    };
    // The handler of 82 returns. That of 83 panics, and that of 84 still runs.
    for port in ["82", "83", "84"] {
        put_port(port).await;
        let (manager, client) = start().await;
        let ((started, has_started), (proceed, may_proceed)) = (std::sync::mpsc::channel(), std::sync::mpsc::channel());
        let may_proceed = std::sync::Mutex::new(may_proceed);
        manager.on_change(move |_, new| {
            started.send(()).expect("the test waits");
            tokio::task::block_in_place(|| may_proceed.lock().expect("one handler").recv()).unwrap_or(());
            assert_ne!(new.server.port, 83);
        });
        let read = tokio::spawn(async move { manager.read().await });
        tokio::task::block_in_place(|| has_started.recv()).expect("the handler runs");
        put_port("0").await;
        if port != "84" {
            proceed.send(()).expect("the handler waits");
            read.await.expect("the task").expect("read");
        }
        client.close().await.expect("close");
        let (restarted, client) = start().await;
        assert_eq!(restarted.read().await.expect("the last accepted one").server.port, 82, "after {port}");
        client.close().await.expect("close");
    }
}
