use std::collections::BTreeMap;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::config::engine::Editor;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of, keys};
use gocore_etcd_tests::{Server, eventually};

use super::*;

#[tokio::test]
async fn an_instance_that_ends_between_a_save_and_its_response_ran_at_the_save() {
    let _children = crate::watchdog::CHILD_PROCESS_TEST_LOCK.lock().await;
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let source = client.config_source("app").unwrap();
    let instance = async || {
        let manager = Manager::new("app", BTreeMap::from([("limit".to_owned(), 1)]));
        let manager = manager.source(client.config_source("app").unwrap()).save_defaults(true).report(true);
        manager.start_watch().await.unwrap();
        manager
    };
    let until_reports = async |count| {
        let found = async || (keys(&etcd, &client.key([".gocore-status"])).await.len() == count).then_some(());
        eventually(WAIT_TIMEOUT, "the reports", found).await;
    };
    let (ends_before, ends_after) = (instance().await, instance().await);
    until_reports(2).await;
    let goal = Goal { timeout: Duration::ZERO, bake: Some(Duration::ZERO), min_instances: 1, is_guarded: true };
    let mut waiter = Waiter::new(LiveReports::start(&client, &source).await.unwrap(), goal);

    drop(ends_before);
    until_reports(1).await;
    let saved = Editor(&source).unset("limit").await.unwrap();
    drop(ends_after);
    let late_response = async {
        while waiter.live.reports.iter().any(|report| !report.ended) {
            waiter.during(Box::pin(tokio::task::yield_now())).await;
        }
    };
    tokio::time::timeout(WAIT_TIMEOUT, late_response).await.expect("the watch shows both ends");

    let verdict = waiter.wait(&saved).await.unwrap();
    assert_eq!(verdict.summary(), "applied by 0 of 1 instances");
    assert!(verdict.reason_to_undo("app").is_some());
}
