//! A client and a manager that outlive the runtime of their tasks, as in a static that several tests share, or whose
//! runtime pauses.

use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Descriptor, ErrorKind, Range, WatchOptions};
use gocore_etcd_tests::{Log, Server, eventually};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of};

const TTL: Duration = Duration::from_secs(600);

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

#[test]
fn the_calls_the_status_and_the_log_of_a_client_name_the_runtime() {
    let (lasting, log) = (runtime(), Log::capture("gocore_etcd_core=warn"));
    let server = lasting.block_on(Server::plain());
    runtime().block_on(async { drop(client_of(&server).await) });
    assert!(!log.text().contains("runtime"), "that client was dropped in time: {}", log.text());

    let (client, lock, _instance, mut watch) = runtime().block_on(async {
        let client = client_of(&server).await;
        let lock = client.lock("k", TTL).await.expect("lock");
        let instance = client.register(Descriptor::new("a", "1", "h:1"), TTL).await.expect("register");
        let watch = client.kv().watch_from_now(Range::key("/k"), WatchOptions::new()).await.expect("watch");
        (client, lock, instance, watch)
    });
    assert!(log.text().contains("runtime"), "{}", log.text());
    let status = client.status();
    assert!(!status.connected && status.last_error.as_ref().is_some_and(|error| error.message.contains("runtime")));
    let mut entries = status.locks.iter().chain(&status.instances).chain(&status.watches);
    assert!(entries.all(|entry| ["lost", "deregistered", "behind"].contains(&entry.state)), "{status:?}");
    lasting.block_on(async {
        timeout(WAIT_TIMEOUT, lock.lost()).await.expect("its owner must stop");
        for error in [
            watch.next().await.expect_err("next"),
            client.lock("other", TTL).await.expect_err("lock"),
            client.kv().get("/k").await.expect_err("get"),
            client.kv().put("/k", "v").await.expect_err("put"),
            client.discover("a").await.expect_err("discover"),
            lock.put("/k", "v").await.expect_err("guarded put"),
        ] {
            assert!(error.kind() == ErrorKind::Closed && error.to_string().contains("runtime"), "{error}");
        }
    });
}

#[test]
fn the_last_error_of_a_manager_names_the_runtime_until_it_watches_again() {
    let directory = tempfile::tempdir().expect("a directory");
    let manager = Manager::new("app", json!({"port": 1})).path(directory.path()).save_defaults(true);
    runtime().block_on(manager.start_watch()).expect("watch");
    assert!(manager.last_error().expect("an error").to_string().contains("runtime"));
    let lasting = runtime();
    lasting.block_on(manager.start_watch()).expect("watch");
    assert!(manager.last_error().is_none());
}

#[test]
fn views_and_managers_have_an_age_while_their_runtime_does_not_run() {
    const PAUSE: Duration = Duration::from_secs(7);
    let runtime = runtime();
    let server = runtime.block_on(Server::plain());
    let client = runtime.block_on(client_of(&server));
    let (view, manager) = runtime.block_on(async {
        let manager = Manager::new("a", json!({"port": 1})).source(client.config_source("a").expect("a name"));
        manager.start_watch().await.expect("start_watch");
        (client.service_view("a").expect("view"), manager)
    });
    let ages = || [view.age(), manager.age().expect("it was read")];
    let states = || client.status().watches.iter().map(|watch| watch.state).collect::<Vec<_>>();
    let until_current = || {
        let is_current = async || (ages() == [Duration::ZERO; 2] && states() == ["current"; 2]).then_some(());
        runtime.block_on(eventually(WAIT_TIMEOUT, "they are current", is_current));
    };
    until_current();
    std::thread::sleep(PAUSE);
    assert!(ages().iter().all(|age| *age >= PAUSE), "{:?}", ages());
    assert_eq!(states(), ["behind"; 2]);
    assert!(client.is_connected(), "or a program that asks first would never run its runtime again");
    until_current();
}
