//! A change handler that has failed gets each change once, and one that awaits holds the report back.

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Server, eventually};
use settings::report::ReportState;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::fixtures::{Directory, Settings, WAIT_TIMEOUT, manager, settings};

#[tokio::test]
async fn a_handler_that_has_panicked_gets_each_change_once() {
    let directory = Directory::with("{}");
    let manager = manager(settings("a", 80)).path(directory.path());
    let (sender, calls) = std::sync::mpsc::channel();
    manager.on_change(move |old, new| {
        sender.send(format!("{} -> {}", old.host, new.host)).expect("the test runs");
        assert_eq!(old.host, new.host);
    });
    manager.set("host", "down").await.expect("set");
    assert!(manager.last_error().is_some());
    manager.set("server.port", 81).await.expect("set");
    assert!(manager.last_error().is_none());
    assert_eq!(calls.try_iter().collect::<Vec<_>>(), ["a -> down", "down -> down"]);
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
async fn a_report_waits_for_a_handler_that_awaits() {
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
    let running = next(&mut calls, "down -> down").await;
    // A report that did not wait would be written meanwhile.
    tokio::time::sleep(std::time::Duration::from_millis(200)).await;
    assert_eq!(state().await, ReportState::Failed);
    running.send(None).expect("it waits");
    until(ReportState::Applied).await;
}

#[tokio::test]
async fn the_failure_of_a_handler_has_its_causes() {
    let directory = Directory::with("{}");
    let manager = manager(settings("a", 80)).path(directory.path());
    manager.on_change_async(|_, _| async { Err(anyhow::anyhow!("no route").context("cannot connect").into()) });
    manager.set("host", "down").await.expect("set");
    let error = eventually(WAIT_TIMEOUT, "a failure", async || manager.last_error()).await;
    assert!(error.to_string().contains("cannot connect: no route"), "{error}");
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
