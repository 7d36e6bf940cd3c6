//! Saving only if nobody else has written.

use gocore_etcd_core::config::HistoryOptions;
use gocore_etcd_core::{Client, ErrorKind, EtcdSource};

use crate::fixtures::{PREFIX, document_with_leaves, expect_error, server_with_source, stored};

/// A source of the configuration `app` that has not loaded or saved anything yet.
fn new_source(client: &Client) -> EtcdSource {
    client.config_source("app").expect("source")
}

#[tokio::test]
async fn a_conditional_save_is_refused_whatever_somebody_else_has_done() {
    let (_server, client, source) = server_with_source().await;
    let kv = client.kv();
    // A save compares at most 100 leaves (values that are not maps) one by one.
    for size in [3, 101] {
        for change in ["nothing", "elsewhere", "put", "create", "delete", "save", "save the same"] {
            let revision = source.save(&document_with_leaves(size, 1)).await.expect("save");
            let first = format!("{PREFIX}leaf00000");
            match change {
                "nothing" => {}
                "elsewhere" => drop(kv.put("/go-core/config/apps/a", "1").await.expect("put")),
                "put" => drop(kv.put(first, "2").await.expect("put")),
                "create" => drop(kv.put(format!("{PREFIX}z"), "2").await.expect("put")),
                "delete" => drop(kv.delete(first).await.expect("delete")),
                "save" => drop(new_source(&client).save(&document_with_leaves(size - 1, 1)).await.expect("save")),
                _ => drop(new_source(&client).save(&document_with_leaves(size, 1)).await.expect("save")),
            }
            let before = stored(&client).await;
            // The first source knows what was stored at the revision. The new one must read it.
            let saver = if size == 101 { source.clone() } else { new_source(&client) };
            let saved = saver.save_if(&document_with_leaves(size, 3), revision).await;
            if ["nothing", "elsewhere"].contains(&change) {
                assert!(saved.expect(change) > revision);
                assert_eq!(saver.load().await.expect("load").flat(), document_with_leaves(size, 3).flat());
            } else {
                let error = expect_error(ErrorKind::Conflict, saved);
                assert!(!error.is_retryable(), "{error}");
                assert_eq!(stored(&client).await, before, "{size} leaves, {change}");
            }
        }
    }
}

#[tokio::test]
async fn a_deletion_before_the_last_load_is_a_conflict_for_an_earlier_revision() {
    let (_server, client, source) = server_with_source().await;
    source.save(&document_with_leaves(3, 1)).await.expect("save");
    let revision = source.load().await.expect("load").revision();
    client.kv().delete(format!("{PREFIX}leaf00001")).await.expect("delete");
    let newer = source.load().await.expect("load").revision();
    expect_error(ErrorKind::Conflict, source.save_if(&document_with_leaves(3, 2), revision).await);
    source.save_if(&document_with_leaves(3, 2), newer).await.expect("save");
}

#[tokio::test]
async fn of_a_large_document_only_an_unconditional_save_stores_a_deleted_value_again() {
    let (_server, client, plain) = server_with_source().await;
    let document = document_with_leaves(300, 1);
    let last = format!("{PREFIX}leaf00299");
    for source in [plain, new_source(&client).with_history(HistoryOptions::default()).expect("valid limits")] {
        for is_conditional in [true, false] {
            new_source(&client).save(&document).await.expect("save");
            let revision = source.load().await.expect("load").revision();
            client.kv().delete(last.as_str()).await.expect("delete");
            let saved =
                if is_conditional { source.save_if(&document, revision).await } else { source.save(&document).await };
            saved.expect("save");
            assert_eq!(client.kv().get(last.as_str()).await.expect("get").is_none(), is_conditional);
        }
    }
}

#[tokio::test]
async fn with_revision_0_it_is_saved_only_where_nothing_is_stored() {
    let (_server, client, source) = server_with_source().await;
    let revision = source.save_if(&document_with_leaves(200, 1), 0).await.expect("save");
    for size in [1, 200] {
        expect_error(ErrorKind::Conflict, source.save_if(&document_with_leaves(size, 2), 0).await);
        expect_error(ErrorKind::Conflict, new_source(&client).save_if(&document_with_leaves(size, 2), 0).await);
    }
    assert_eq!(source.load().await.expect("load"), document_with_leaves(200, 1).with_revision(revision));
}

#[tokio::test]
async fn what_was_stored_at_a_revision_that_etcd_lacks_is_a_conflict() {
    let (server, client, source) = server_with_source().await;
    let old = source.save(&document_with_leaves(3, 1)).await.expect("save");
    let new = client.kv().put("/other", "").await.expect("put");
    server.client().await.kv_client().compact(new, None).await.expect("compact");
    expect_error(ErrorKind::Conflict, new_source(&client).save_if(&document_with_leaves(3, 2), old).await);
    source.save_if(&document_with_leaves(3, 2), old).await.expect("the source itself knows what was stored");
    expect_error(ErrorKind::Conflict, new_source(&client).save_if(&document_with_leaves(3, 2), new + 1000).await);
    expect_error(ErrorKind::Conflict, source.save_if(&document_with_leaves(3, 2), i64::MAX).await);
}
