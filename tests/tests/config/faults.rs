//! Saves whose response is lost, and a cluster that is restored from a backup.

use std::time::Duration;

use gocore_etcd_core::{ErrorKind, EtcdSource};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of};
use gocore_etcd_tests::{Proxy, Server, eventually};

use crate::fixtures::{PREFIX, document_with_leaves, json, server_with_source, stored};
use crate::watching::next;

#[tokio::test]
async fn a_save_whose_response_was_lost_reports_it_and_is_never_sent_again() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let source: EtcdSource = client([proxy.endpoint()]).await.config_source("app").expect("source");
    let observer = client_of(&server).await;
    let mut revision = source.save(&document_with_leaves(3, 0)).await.expect("save");
    for round in 1..=2 {
        let txns = server.metrics().await.requests_of("Txn");
        proxy.hold_responses();
        let (saver, conditional) = (source.clone(), round % 2 == 0);
        let document = document_with_leaves(3 * round, round as i64);
        let save = tokio::spawn(async move {
            if conditional { saver.save_if(&document, revision).await } else { saver.save(&document).await }
        });
        let applied = async || {
            let stored = stored(&observer).await;
            stored.values().all(|(value, _)| *value == round.to_string()).then_some(stored)
        };
        let applied = eventually(WAIT_TIMEOUT, "the save was applied", applied).await;
        assert_eq!(applied.len(), 3 * round, "whole");
        proxy.drop_connections();
        proxy.end_fault();
        let error = save.await.expect("no panic").expect_err("its answer was lost");
        assert!(error.maybe_applied(), "{error}");
        assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
        let loaded = source.load().await.expect("load");
        assert_eq!(loaded.flat(), document_with_leaves(3 * round, round as i64).flat());
        assert_eq!(stored(&observer).await, applied, "once");
        assert_eq!(server.metrics().await.requests_of("Txn"), txns + 1, "sent once");
        revision = loaded.revision();
    }
}

#[tokio::test]
async fn a_save_replaces_all_keys_whether_or_not_an_earlier_unanswered_save_was_applied() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    let source = client.config_source("app").expect("source");
    let observer = client_of(&server).await;
    source.save(&json(r#"{"a": 1, "b": 1}"#)).await.expect("save");
    for request_arrives in [true, false] {
        if request_arrives {
            proxy.hold_responses()
        } else {
            proxy.hold_requests()
        }
        let save = source.clone().with_timeout(Duration::from_millis(500));
        let error = save.save(&json(r#"{"a": 2, "c": 2}"#)).await.expect_err("no answer");
        assert!(error.maybe_applied(), "{error}");
        proxy.drop_connections();
        proxy.end_fault();
        client.kv().get("/other").await.expect("a read finds the connection broken, and makes another");
        source.save(&json(r#"{"a": 3, "b": 1}"#)).await.expect("save");
        let stored = stored(&observer).await;
        let values: Vec<_> = stored.iter().map(|(path, (value, _))| (path.as_str(), value.as_str())).collect();
        assert_eq!(values, [("a", "3"), ("b", "1")]);
    }
}

#[tokio::test]
async fn in_a_restored_cluster_a_save_replaces_the_restored_keys_too() {
    let (mut server, client, source) = server_with_source().await;
    source.save(&json(r#"{"a": 1, "b": 1}"#)).await.expect("save");
    let backup = server.back_up();
    server.restart().await;
    client.kv().delete(format!("{PREFIX}b")).await.expect("delete");
    for _ in 0..20 {
        client.kv().put("/other", "").await.expect("put");
    }
    let mut watch = source.watch().expect("watch");
    let seen = next(&mut watch).await;
    let watched = async || (server.metrics().await.watchers() == 1).then_some(());
    eventually(WAIT_TIMEOUT, "the server knows the watch", watched).await;
    assert_eq!(source.load().await.expect("load").to_json(), r#"{"a":1}"#);
    server.restore(backup);
    server.restart().await;

    // The source knows `a` as it is stored now, but not `b`, which came back with the backup.
    eventually(WAIT_TIMEOUT, "etcd is back", async || client.kv().get("/other").await.ok()).await;
    let revision = source.save(&json(r#"{"a": 1}"#)).await.expect("save");
    assert!(revision < seen.revision, "{revision} after {}", seen.revision);
    assert_eq!(stored(&client).await.into_keys().collect::<Vec<_>>(), ["a"]);
    let change = loop {
        let change = next(&mut watch).await;
        if change.revision == revision {
            break change;
        }
    };
    assert_eq!(change.document.expect("a document").to_json(), r#"{"a":1}"#);
}
