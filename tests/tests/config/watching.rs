//! What a watch on a configuration reports.

use std::time::{Duration, Instant};

use etcd_client::{DeleteOptions, Txn, TxnOp};
use gocore_etcd_core::config::Document;
use gocore_etcd_core::{ConfigChange, ConfigWatch, ErrorKind};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of, poll_repeatedly};
use gocore_etcd_tests::{Proxy, Server};
use tokio::time::timeout;

use crate::fixtures::{PREFIX, document_with_leaves, json, server_with_source};

/// How long the configuration must be absent before the watch reports it.
const ABSENCE_DELAY: Duration = Duration::from_secs(1);

pub(crate) async fn next(watch: &mut ConfigWatch) -> ConfigChange {
    timeout(WAIT_TIMEOUT, watch.next()).await.expect("a change").expect("no error")
}

/// The document of the next change as JSON, and the changed paths.
async fn next_as_json(watch: &mut ConfigWatch) -> (String, String) {
    let change = next(watch).await;
    let document = change.document.expect("a document");
    assert_eq!(document.revision(), change.revision);
    (document.to_json(), change.changed.join(" "))
}

fn expected(document: &str, changed: &str) -> (String, String) {
    (document.to_owned(), changed.to_owned())
}

/// Checks that the watch reports nothing for a while.
async fn assert_no_change(watch: &mut ConfigWatch) {
    let reported = timeout(Duration::from_millis(300), watch.next()).await;
    assert!(reported.is_err(), "{reported:?}");
}

/// Saves as the Go package go-core/etcd does: deletes everything, then writes in another request.
pub(crate) struct GoSaver(etcd_client::Client);

impl GoSaver {
    pub(crate) async fn of(server: &Server) -> Self {
        Self(server.client().await)
    }

    pub(crate) async fn delete(&self) {
        let all = DeleteOptions::new().with_prefix();
        self.0.kv_client().delete(PREFIX, Some(all)).await.expect("delete");
    }

    pub(crate) async fn write(&self, document: &Document) {
        let put = |(path, value): (String, gocore_etcd_core::config::Value)| {
            TxnOp::put(format!("{PREFIX}{path}"), value.as_i64().expect("a number").to_string(), None)
        };
        let puts: Vec<_> = document.flat().into_iter().map(put).collect();
        self.0.kv_client().txn(Txn::new().and_then(puts)).await.expect("txn");
    }
}

#[tokio::test]
async fn a_watch_reports_the_present_document_and_then_each_change() {
    let (_server, client, source) = server_with_source().await;
    source.save(&json(r#"{"a": 1, "b": {"c": "x"}}"#)).await.expect("save");
    let mut watch = source.watch().expect("watch");
    assert_eq!(next_as_json(&mut watch).await, expected(r#"{"a":1,"b":{"c":"x"}}"#, "a b.c"));
    let revision = source.save(&json(r#"{"A": 1, "b": {"c": "z"}, "d": []}"#)).await.expect("save");
    client.kv().put("/go-core/config/apps/a", "2").await.expect("a neighbour");
    let change = next(&mut watch).await;
    assert_eq!((change.revision, change.changed.join(" ")), (revision, "b.c d".to_owned()));
    // Saving the same document again is reported too, because a conditional save needs the new revision.
    let document = source.load().await.expect("load");
    let revision = source.save(&document).await.expect("save");
    assert_eq!(
        next(&mut watch).await,
        ConfigChange { document: Some(document.with_revision(revision)), revision, changed: vec![] }
    );
}

#[tokio::test]
async fn a_save_by_a_go_program_is_one_change_also_when_etcd_is_unavailable_in_between() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let source = client([proxy.endpoint()]).await.config_source("app").expect("source");
    let saver = GoSaver::of(&server).await;
    saver.write(&document_with_leaves(3, 0)).await;
    let mut watch = source.watch().expect("watch");
    next(&mut watch).await;
    saver.delete().await;
    assert_no_change(&mut watch).await;
    proxy.black_hole();
    saver.write(&document_with_leaves(3, 1)).await;
    let reported = timeout(ABSENCE_DELAY * 3, watch.next()).await;
    assert!(reported.is_err(), "{reported:?}");
    proxy.end_fault();
    let change = next(&mut watch).await;
    assert_eq!(change.document.expect("a document").flat(), document_with_leaves(3, 1).flat());
}

#[tokio::test]
async fn that_nothing_is_stored_is_reported_after_a_second_also_to_a_caller_that_polls() {
    let (server, _client, source) = server_with_source().await;
    let saver = GoSaver::of(&server).await;
    let mut watch = source.watch().expect("watch");
    let mut poll_next = async || poll_repeatedly(async || watch.next().await).await.expect("no error");
    let began = Instant::now();
    assert_eq!(poll_next().await.document, None);
    assert!(began.elapsed() >= ABSENCE_DELAY, "{:?}", began.elapsed());
    saver.write(&document_with_leaves(2, 1)).await;
    assert_eq!(poll_next().await.document.expect("a document").flat(), document_with_leaves(2, 1).flat());
    let began = Instant::now();
    saver.delete().await;
    let change = poll_next().await;
    assert_eq!((change.document, change.changed), (None, document_with_leaves(2, 1).flat().into_keys().collect()));
    assert!(began.elapsed() >= ABSENCE_DELAY, "{:?}", began.elapsed());
}

#[tokio::test]
async fn a_malformed_value_is_reported_once_and_the_last_good_document_stays() {
    let (_server, client, source) = server_with_source().await;
    source.save(&json(r#"{"a": 1, "b": 1}"#)).await.expect("save");
    let mut watch = source.watch().expect("watch");
    assert_eq!(next_as_json(&mut watch).await, expected(r#"{"a":1,"b":1}"#, "a b"));
    client.kv().put(format!("{PREFIX}a"), "x: ]").await.expect("put");
    let error = timeout(WAIT_TIMEOUT, watch.next()).await.expect("an error").expect_err("malformed");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Malformed, Some("/go-core/config/app/a")));
    assert!(error.to_string().starts_with("config.watch: malformed: line 1, column 4: "), "{error}");
    client.kv().put(format!("{PREFIX}b"), "2").await.expect("put");
    assert_no_change(&mut watch).await;
    client.kv().put(format!("{PREFIX}a"), "1").await.expect("put");
    assert_eq!(next_as_json(&mut watch).await, expected(r#"{"a":1,"b":2}"#, "b"));
}

#[tokio::test]
async fn a_restart_and_a_compaction_lose_nothing_and_report_nothing_new() {
    let mut server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let source = client([proxy.endpoint()]).await.config_source("app").expect("source");
    let other = client_of(&server).await;
    let writer = other.config_source("app").expect("source");
    writer.save(&document_with_leaves(3, 0)).await.expect("save");
    let mut watch = source.watch().expect("watch");
    next(&mut watch).await;
    for round in 1..=2 {
        proxy.reset_and_refuse_connections();
        let saves_document = round == 1;
        if saves_document {
            writer.save(&document_with_leaves(3, round - 10)).await.expect("save");
            writer.save(&document_with_leaves(3 + round as usize, round)).await.expect("save");
        }
        // Two writes, so that the revision at which the watch resumes is compacted.
        other.kv().put("/other", "").await.expect("put");
        let last = other.kv().put("/other", "").await.expect("put");
        server.client().await.kv_client().compact(last, None).await.expect("compact");
        server.restart().await;
        other.kv().get("/other").await.expect("the writer has a connection again");
        proxy.end_fault();
        if saves_document {
            let change = next(&mut watch).await;
            assert_eq!(
                change.document.expect("a document").flat(),
                document_with_leaves(3 + round as usize, round).flat()
            );
        }
        assert_no_change(&mut watch).await;
    }
}

#[tokio::test]
async fn nothing_comes_after_the_client_was_closed() {
    let (_server, client, source) = server_with_source().await;
    let mut watch = source.watch().expect("watch");
    let closing = async {
        source.save(&document_with_leaves(1, 1)).await.expect("save");
        client.close().await.expect("close");
    };
    let ((), reported) = tokio::join!(closing, async {
        loop {
            match watch.next().await {
                Ok(change) => assert!(change.document.is_some()),
                Err(error) => break error,
            }
        }
    });
    assert_eq!(reported.kind(), ErrorKind::Closed);
    assert_eq!(watch.next().await.expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(source.watch().expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(source.load().await.expect_err("closed").kind(), ErrorKind::Closed);
}
