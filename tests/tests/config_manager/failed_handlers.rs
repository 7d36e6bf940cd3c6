//! A change handler that has failed gets that change again, and one that awaits holds the report back.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::config::engine::{Engine, ReportState, Reports, Setup};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Server, eventually};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::fixtures::{Directory, Settings, WAIT_TIMEOUT, manager, settings};

/// Adds a handler that records the hosts of its calls, and panics at a change to a host that is down while `fails`.
fn reconnecting(manager: &Manager<Settings>, fails: &Arc<AtomicBool>) -> impl Fn() -> Vec<String> + use<> {
    let (sender, calls) = std::sync::mpsc::channel();
    let fails = Arc::clone(fails);
    manager.on_change(move |old, new| {
        sender.send(format!("{} -> {}", old.host, new.host)).expect("the test runs");
        assert!(old.host == new.host || new.host != "down" || !fails.load(Ordering::Relaxed));
    });
    move || calls.try_iter().collect()
}

#[tokio::test]
async fn only_the_handler_that_has_panicked_gets_the_change_again_until_it_succeeds() {
    let (directory, fails) = (Directory::with("{}"), Arc::new(AtomicBool::new(true)));
    let manager = manager(settings("a", 80)).path(directory.path());
    let (failing, other) = (reconnecting(&manager, &fails), reconnecting(&manager, &Arc::default()));
    manager.set("host", "down").await.expect("set");
    assert_eq!(failing(), ["a -> down"]);
    for (port, is_down) in [(81, true), (82, false)] {
        fails.store(is_down, Ordering::Relaxed);
        manager.set("server.port", port).await.expect("set");
        assert_eq!(failing(), ["down -> down", "a -> down"]);
        assert_eq!(manager.last_error().is_some(), is_down);
    }
    manager.set("server.port", 83).await.expect("set");
    assert_eq!(failing(), ["down -> down"]);
    assert_eq!(other(), ["a -> down", "down -> down", "down -> down", "down -> down"]);
}

#[tokio::test]
async fn a_rollback_or_a_correction_calls_a_handler_that_has_panicked_once() {
    let directory = Directory::with("{}");
    let manager = manager(settings("a", 80)).path(directory.path());
    let calls = reconnecting(&manager, &Arc::new(AtomicBool::new(true)));
    for host in ["down", "a", "down", "b"] {
        manager.set("host", host).await.expect("set");
    }
    manager.set("server.port", 81).await.expect("set");
    assert_eq!(calls(), ["a -> down", "down -> a", "a -> down", "down -> b", "b -> b"]);
    assert!(manager.last_error().is_none());
}

/// The hosts of a call, and what lets it end, with the reason of its failure if it has one.
type Call = (String, oneshot::Sender<Option<&'static str>>);

fn awaiting(manager: &Manager<Settings>) -> mpsc::UnboundedReceiver<Call> {
    let (sender, calls) = mpsc::unbounded_channel();
    manager.on_change_async(move |old, new| {
        let (end, ended) = oneshot::channel::<Option<&str>>();
        sender.send((format!("{} -> {}", old.host, new.host), end)).expect("the test runs");
        async { ended.await?.map_or(Ok(()), |why| Err(why.into())) }
    });
    calls
}

async fn next(calls: &mut mpsc::UnboundedReceiver<Call>, hosts: &str) -> oneshot::Sender<Option<&'static str>> {
    let (found, end) = timeout(WAIT_TIMEOUT, calls.recv()).await.expect("a call").expect("the handler lives");
    assert_eq!(found, hosts);
    end
}

#[tokio::test]
async fn a_report_waits_for_a_handler_that_awaits_and_for_its_second_call() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    let manager = manager(settings("a", 80)).source(source.clone()).report(true);
    manager.start_watch().await.expect("start_watch");
    let mut calls = awaiting(&manager);
    let state = async || Reports(&source).list().await.expect("reports").remove(0).state;
    let until = async |wanted| {
        eventually(WAIT_TIMEOUT, "the report", async || (state().await == wanted).then_some(())).await;
    };

    manager.set("host", "down").await.expect("set");
    next(&mut calls, "a -> down").await.send(Some("no route")).expect("it waits");
    until(ReportState::Failed).await;
    assert!(manager.last_error().expect("a failure").to_string().contains("no route"));

    manager.set("server.port", 81).await.expect("set");
    next(&mut calls, "down -> down").await.send(None).expect("it waits");
    let retry = next(&mut calls, "a -> down").await;
    // A report that did not wait would be written meanwhile.
    tokio::time::sleep(std::time::Duration::from_millis(200)).await;
    assert_eq!(state().await, ReportState::Failed);
    retry.send(None).expect("it waits");
    until(ReportState::Applied).await;
}

#[tokio::test]
async fn a_failure_is_not_lost_to_a_change_that_is_undone_before_the_handler_gets_it() {
    let directory = Directory::with("{}");
    let setup = Setup { name: "app".into(), path: Some(directory.path()), ..Setup::default() };
    let engine = Engine::new(setup, String::new()).expect("an engine");
    let mut changes = engine.changes();
    let activate = async |yaml: &str| {
        directory.write(yaml);
        let candidate = engine.read().await.expect("read");
        let document = candidate.document().clone();
        engine.accept(candidate, document, yaml.to_owned()).await.expect("accept");
    };
    activate("host: down").await;
    changes.try_next().expect("a change").retry.request();
    engine.handler_failed("no route");
    activate("host: down").await;
    assert!(changes.try_next().is_none(), "a read is no change");
    activate("{host: down, port: 1}").await;
    activate("host: down").await;
    let retry = changes.try_next().expect("the failed change");
    assert_eq!([retry.old, retry.new], ["", "host: down"]);
}

#[tokio::test]
async fn a_handler_that_awaits_ends_with_its_manager() {
    let directory = Directory::with("{}");
    for resets in [false, true] {
        let manager = manager(settings("a", 80)).path(directory.path());
        let mut calls = awaiting(&manager);
        manager.set("host", "b").await.expect("set");
        let mut running = next(&mut calls, "a -> b").await;
        let _kept = resets.then_some(manager).inspect(Manager::reset);
        timeout(WAIT_TIMEOUT, running.closed()).await.expect("the call is cancelled");
        assert!(timeout(WAIT_TIMEOUT, calls.recv()).await.expect("the handler is dropped").is_none());
    }
}
