//! Documents that are too large for etcd, and users with few permissions.

use etcd_client::Permission;
use gocore_etcd_core::config::{Document, Map, RollbackTarget, Value};
use gocore_etcd_core::{Error, ErrorKind};
use gocore_etcd_tests::fixtures::{client_of, client_of_user};
use gocore_etcd_tests::{Etcd, Server, ServerOptions, skip_or_fail_in_ci};

use crate::fixtures::{PREFIX, document_with_leaves, expect_error, json, server_with_source, stored};

/// A document of `count` leaves (values that are not maps), with paths and values of these lengths.
fn large_document(count: usize, path: usize, value: usize) -> Document {
    let leaf = |n: usize| (format!("{n:0path$}"), Value::from("x".repeat(value)));
    Document::new((0..count).map(leaf).collect::<Map>())
}

fn assert_reports_size_and_limit(error: &Error, at_least: usize) {
    let text = error.to_string();
    let size = text.split("the request has ").nth(1).and_then(|rest| rest.split(' ').next());
    let size: usize = size.and_then(|size| size.parse().ok()).unwrap_or_else(|| panic!("no size: {text}"));
    assert!((at_least..at_least * 2).contains(&size) && text.contains("1.5 MiB"), "{text}");
    assert!(!error.is_retryable(), "{text}");
}

#[tokio::test]
async fn what_is_too_large_changes_nothing_and_reports_how_large_it_is() {
    let (_server, client, source) = server_with_source().await;
    source.save(&document_with_leaves(3, 1)).await.expect("save");
    let before = stored(&client).await;
    let revision = source.load().await.expect("load").revision();
    // etcd itself refuses the first document, its gRPC server the other.
    let refused =
        expect_error(ErrorKind::ResourceExhausted, source.save_if(&large_document(2, 10, 1_000_000), revision).await);
    assert_reports_size_and_limit(&refused, 2_000_000);
    let refused = expect_error(ErrorKind::ResourceExhausted, source.save(&large_document(3, 10, 1_000_000)).await);
    assert_reports_size_and_limit(&refused, 3_000_000);
    assert_eq!(stored(&client).await, before);
    source.save(&json(r#"{"a": 1}"#)).await.expect("the source still works");
}

/// A new source also deletes all unknown keys between those that it saves, so its request is larger than the document.
#[tokio::test]
async fn a_document_that_fits_is_saved_even_if_the_source_does_not_know_the_stored_keys() {
    let (_server, client, source) = server_with_source().await;
    client.kv().put(format!("{PREFIX}more"), "1").await.expect("put");
    let document = large_document(4000, 250, 10);
    let revision = source.save(&document).await.expect("save");
    assert_eq!(source.load().await.expect("load"), document.with_revision(revision));
}

#[tokio::test]
async fn a_server_with_a_higher_limit_accepts_larger_documents() {
    let options = ServerOptions::new().flag("--max-request-bytes=8000000");
    let server = Server::start(options).await;
    let source = client_of(&server).await.config_source("app").expect("source");
    let document = large_document(2, 10, 1_000_000);
    let revision = source.save(&document).await.expect("save");
    assert_eq!(source.load().await.expect("load"), document.with_revision(revision));
}

#[tokio::test]
async fn an_old_server_saves_thousands_of_values_at_once() {
    let etcd = match Etcd::old() {
        Ok(etcd) => etcd,
        Err(why) => return skip_or_fail_in_ci("large configurations on an old server", &why),
    };
    let server = Server::start(ServerOptions::new().etcd(etcd)).await;
    let client = client_of(&server).await;
    let source = client.config_source("app").expect("source");
    source.save_if(&document_with_leaves(4000, 1), 0).await.expect("save");
    source.save(&document_with_leaves(4001, 2)).await.expect("save");
    let fresh_source = client.config_source("app").expect("source");
    let revision = fresh_source.save(&document_with_leaves(4000, 3)).await.expect("save");
    let stored = stored(&client).await;
    assert_eq!(stored.len(), 4000);
    assert!(stored.values().all(|leaf| *leaf == ("3".to_owned(), revision)));
}

#[tokio::test]
async fn a_user_needs_permissions_for_the_keys_of_the_configuration_alone() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write(PREFIX).with_prefix()).await;
    let client = client_of_user(&server).await;

    let source = client.config_source("app").expect("source");
    for size in [3, 200] {
        let fresh_source = client.config_source("app").expect("source");
        fresh_source.save(&document_with_leaves(size, 1)).await.expect("save");
        let revision = source.load().await.expect("load").revision();
        let revision = source.save_if(&document_with_leaves(size, 2), revision).await.expect("save");
        let change = source.watch().expect("watch").next().await.expect("the present document");
        assert_eq!(change.document.expect("a document").flat(), document_with_leaves(size, 2).flat());
        assert!(change.revision >= revision);
    }
    let other = client.config_source("apps").expect("source");
    expect_error(ErrorKind::PermissionDenied, other.load().await);
    expect_error(ErrorKind::PermissionDenied, other.save(&document_with_leaves(3, 1)).await);
    expect_error(ErrorKind::PermissionDenied, other.save_if(&document_with_leaves(3, 1), 0).await);
    expect_error(ErrorKind::PermissionDenied, other.watch().expect("watch").next().await);
}

#[tokio::test]
async fn a_document_grows_only_as_far_as_a_rollback_can_restore_it() {
    // Up to 100 values, an unconditional save sends only differences too.
    for (count, is_conditional) in [(145, true), (72, false)] {
        let (_server, _client, source) = server_with_source().await;
        let document = |count_now| large_document(count_now, 10, 1_450_000 / count);
        let mut revision = source.save(&document(count)).await.expect("save");
        let mut accepted = count;
        let refused = loop {
            assert!(accepted < count + 20, "it is never refused");
            let grown = document(accepted + 1);
            let saved = if is_conditional { source.save_if(&grown, revision).await } else { source.save(&grown).await };
            let Ok(saved) = saved else { break expect_error(ErrorKind::ResourceExhausted, saved) };
            (accepted, revision) = (accepted + 1, saved);
        };
        assert!(accepted > count && refused.to_string().contains("rollback"), "{accepted}: {refused}");
        source.save(&json(r#"{"wrong": "file"}"#)).await.expect("save");
        source.rollback(RollbackTarget::Revision(revision)).await.expect("rollback");
        assert!(source.load().await.expect("load").nested() == document(accepted).nested());
    }
}

#[tokio::test]
async fn a_full_database_is_not_taken_for_a_document_that_is_too_large() {
    let server = Server::start(ServerOptions::new().quota_backend_bytes(8 << 20)).await;
    let client = client_of(&server).await;
    let source = client.config_source("app").expect("a source");
    let revision = source.save(&large_document(151, 10, 10_200)).await.expect("save");
    while client.kv().put("/filler", vec![0; 1 << 20]).await.is_ok() {}
    let refused = source.save_if(&large_document(151, 10, 10_201), revision).await;
    let text = expect_error(ErrorKind::ResourceExhausted, refused).to_string();
    assert!(text.contains("space exceeded") && !text.contains("rollback"), "{text}");
}

#[tokio::test]
async fn a_document_that_is_too_large_already_can_be_changed_and_rolled_back() {
    let (_server, client, source) = server_with_source().await;
    for at in 0..20 {
        client.kv().put(format!("{PREFIX}{at:010}"), "x".repeat(100_000)).await.expect("put");
    }
    let before = source.load().await.expect("load").revision();
    source.save_if(&large_document(21, 10, 100_000), before).await.expect("it grows");
    source.save(&large_document(14, 10, 100_000)).await.expect("it shrinks");
    source.rollback(RollbackTarget::Revision(before)).await.expect("a rollback may outgrow a request");
    assert_eq!(stored(&client).await.len(), 20);
}
