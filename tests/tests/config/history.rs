//! Recorded versions of a configuration, and rolling back to them.

use std::time::Duration;

use futures_util::future::try_join_all;
use gocore_etcd_core::config::{HistoryOptions, Map, RollbackTarget};
use gocore_etcd_core::etcd_client::Permission;
use gocore_etcd_core::{Client, Document, ErrorKind, EtcdSource, Range};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of, client_of_user};
use gocore_etcd_tests::{Proxy, Server, ServerOptions, eventually};

use crate::fixtures::{PREFIX, document_with_leaves, expect_error, json, server_with_source, stored};
use crate::watching::next;

const HISTORY: &str = "/go-core/.gocore-history/app/";

fn source_with_history(client: &Client) -> EtcdSource {
    source_with_limits(client, HistoryOptions::default())
}

fn source_with_limits(client: &Client, options: HistoryOptions) -> EtcdSource {
    client.config_source("app").expect("source").with_history(options).expect("valid limits")
}

async fn actions(source: &EtcdSource) -> Vec<String> {
    source.history().await.expect("history").iter().map(|it| format!("{} {}", it.version, it.action)).collect()
}

/// The keys below `HISTORY` + `below`. `log/` has one entry per version, and `doc/` has the versions' content.
async fn history_keys(client: &Client, below: &str) -> Vec<String> {
    let kvs = client.kv().list(Range::prefix(format!("{HISTORY}{below}")).keys_only()).await.expect("list").kvs;
    kvs.into_iter().map(|kv| String::from_utf8(kv.key).expect("UTF-8")).collect()
}

/// Ten values with about this many bytes together.
fn large_document(bytes: usize, letter: &str) -> Document {
    Document::new((0..10).map(|n| (format!("v{n}"), letter.repeat(bytes / 10).into())).collect::<Map>())
}

#[tokio::test]
async fn each_change_is_one_version_in_the_revision_of_its_save_and_changes_by_others_are_recorded_first() {
    let (_server, client, no_history) = server_with_source().await;
    no_history.save(&json(r#"{"a": 0}"#)).await.expect("save");
    assert_eq!(history_keys(&client, "").await, [""; 0], "off by default");
    let source = source_with_history(&client);
    let first = source.clone().with_message("why").save(&json(r#"{"a": 1}"#)).await.expect("save");
    let unchanged = source.save(&json(r#"{"a": 1}"#)).await.expect("save");
    client.kv().put(format!("{PREFIX}b"), "010").await.expect("put");
    expect_error(ErrorKind::Conflict, source.save_if(&json("{}"), unchanged).await);
    source.save(&json("{}")).await.expect("save");
    client.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
    source.save_if(&json(r#"{"a": 2}"#), 0).await.expect("save");
    let expected = ["1 changed by others", "2 save", "3 changed by others", "4 save", "5 deleted by others", "6 save"];
    assert_eq!(actions(&no_history).await, expected);
    let own = &source.history().await.expect("history")[1];
    assert_eq!((own.revision, own.message.as_str(), own.by_others), (first, "why", false));
    assert!(own.time.elapsed().unwrap_or_default() < Duration::from_secs(3600));
    assert!(!own.host.is_empty() || !cfg!(target_os = "linux"));
    assert_eq!(source.load_version(3).await.expect("version").to_yaml(), "a: 1\nb: 010\n");
    assert_eq!(source.load_version(4).await.expect("version"), json("{}"));
    expect_error(ErrorKind::NotFound, source.load_version(5).await);

    let mut watch = no_history.watch().expect("watch");
    next(&mut watch).await;
    let revision = source.rollback(3).await.expect("rollback");
    let change = next(&mut watch).await;
    assert_eq!((change.revision, change.changed), (revision, vec!["a".to_owned(), "b".to_owned()]));
    assert_eq!(stored(&client).await["b"].0, "010");
}

#[tokio::test]
async fn concurrent_saves_have_one_version_each_in_their_order() {
    let (_server, client, no_history) = server_with_source().await;
    let saves = (0..12).map(async |n| source_with_history(&client).save(&document_with_leaves(1 + 20 * n, 1)).await);
    let mut revisions = try_join_all(saves).await.expect("all are saved");
    revisions.sort_unstable();
    assert_eq!(
        no_history.history().await.expect("history").iter().map(|it| it.revision).collect::<Vec<_>>(),
        revisions
    );
    assert_eq!(
        no_history.load_version(12).await.expect("version").flat(),
        no_history.load().await.expect("load").flat()
    );
}

#[tokio::test]
async fn the_oldest_versions_are_pruned_by_count_and_by_bytes_with_the_limits_of_the_last_save() {
    let (_server, client, _) = server_with_source().await;
    source_with_limits(&client, HistoryOptions::default().max_versions(3).max_bytes(2500))
        .save(&document_with_leaves(1, 0))
        .await
        .expect("save");
    let source = source_with_history(&client);
    for value in 1..=4 {
        source.save(&document_with_leaves(1, value)).await.expect("save");
    }
    assert_eq!(actions(&source).await, ["3 save", "4 save", "5 save"]);
    assert!(expect_error(ErrorKind::NotFound, source.rollback(2).await).to_string().contains("has 3 to 5"));
    for (bytes, letter, kept) in [(1000, "a", 3), (1000, "b", 3), (1000, "c", 2), (9000, "d", 2)] {
        source.save(&large_document(bytes, letter)).await.expect("save");
        let key_counts = (history_keys(&client, "log/").await.len(), history_keys(&client, "doc/").await.len());
        assert_eq!(key_counts, (kept, kept), "{letter}");
    }
}

#[tokio::test]
async fn history_does_not_lower_the_size_limit_and_a_refused_save_writes_nothing() {
    let (_server, client, no_history) = server_with_source().await;
    no_history.save(&large_document(1_500_000, "a")).await.expect("save");
    let source = source_with_history(&client);
    source.save(&large_document(1_500_000, "b")).await.expect("save");
    let revision = async || client.kv().list(Range::key("/any")).await.expect("list").revision;
    let before = revision().await;
    expect_error(ErrorKind::ResourceExhausted, source.save(&large_document(1_700_000, "c")).await);
    assert_eq!(revision().await, before);
    source.rollback(1).await.expect("rollback");
    assert!(no_history.load().await.expect("load").flat() == large_document(1_500_000, "a").flat());
    // 2727 values need the most operations that fit into two levels of nested transactions.
    for (count, value) in [(2727, 1), (2727, 2), (101, 3)] {
        source.save(&document_with_leaves(count, value)).await.expect("save");
    }

    let small = Server::start(ServerOptions::new().flag("--max-request-bytes=300000")).await;
    let source = source_with_history(&client_of(&small).await);
    source.save(&large_document(200_000, "a")).await.expect("the version's content is sent in its own request");
    assert!(source.load_version(1).await.expect("version") == large_document(200_000, "a"));
}

#[tokio::test]
async fn a_damaged_version_gives_an_error_with_its_key_and_does_not_stop_the_history() {
    let (_server, client, _) = server_with_source().await;
    let source = source_with_history(&client);
    for value in 1..=3 {
        source.save(&document_with_leaves(1, value)).await.expect("save");
    }
    let content_keys = history_keys(&client, "doc/").await;
    client.kv().put(content_keys[0].as_str(), "9 1 leaf00000 7\n").await.expect("put");
    client.kv().delete(content_keys[1].as_str()).await.expect("delete");
    for key in ["log/000000000003", "log/junk", "doc/000000000004/abandoned/000000"] {
        client.kv().put(format!("{HISTORY}{key}"), "{").await.expect("put");
    }
    let before = stored(&client).await;
    for version in 1..=3 {
        let error = expect_error(ErrorKind::Malformed, source.rollback(version).await);
        assert!(error.key().is_some_and(|key| key.starts_with(HISTORY)), "{error}");
    }
    assert_eq!(stored(&client).await, before);
    source.save(&document_with_leaves(1, 4)).await.expect("save");
    assert_eq!(actions(&source).await, ["1 save", "2 save", "3 damaged", "4 changed by others", "5 save"]);
    assert!(!history_keys(&client, "").await.concat().contains("abandoned"));
    source_with_history(&client).forget_history().await.expect("forget");
    source.save(&document_with_leaves(1, 5)).await.expect("save");
    assert_eq!(actions(&source).await, ["1 changed by others", "2 save"]);
}

#[tokio::test]
async fn a_bare_rollback_undoes_the_newest_version_and_stores_an_empty_document_in_place_of_nothing() {
    let (_server, client, _) = server_with_source().await;
    let source = source_with_history(&client);
    let undo = async || {
        let previous = source.load_version(None).await.expect("the previous document").to_json();
        source.rollback(None).await.expect("rollback");
        assert_eq!(source.load().await.expect("load").to_json(), previous);
        previous
    };
    expect_error(ErrorKind::NotFound, source.rollback(None).await);
    source.save(&json(r#"{"a": 1}"#)).await.expect("save");
    assert_eq!(undo().await, "{}");
    client.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
    source.save(&json(r#"{"a": 2}"#)).await.expect("save");
    assert_eq!(undo().await, "{}");
    for value in [3, 4] {
        source.save(&json(&format!(r#"{{"a": {value}}}"#))).await.expect("save");
    }
    assert_eq!(undo().await, r#"{"a":3}"#);
    let rollbacks: Vec<_> = actions(&source).await.into_iter().filter(|it| it.contains("rollback")).collect();
    assert_eq!(
        rollbacks,
        ["2 rollback to an empty configuration", "5 rollback to version 3 (empty)", "8 rollback to version 6"]
    );
}

#[tokio::test]
async fn a_bare_rollback_refuses_what_it_would_have_to_guess_and_names_a_target() {
    let (_server, client, no_history) = server_with_source().await;
    let source = source_with_history(&client);
    let assert_refused = async |kind, advice: &str| {
        let before = stored(&client).await;
        expect_error(kind, source.load_version(None).await);
        let error = expect_error(kind, source.rollback(None).await).to_string();
        assert!(error.contains(advice), "{error}");
        assert_eq!(stored(&client).await, before);
    };
    for value in [1, 2] {
        source.save(&document_with_leaves(1, value)).await.expect("save");
    }
    source.rollback(None).await.expect("rollback");
    assert_refused(ErrorKind::Conflict, "to list the versions, try `history`").await;

    source.save(&document_with_leaves(1, 4)).await.expect("save");
    let unrecorded = no_history.save(&document_with_leaves(1, 5)).await.expect("save");
    assert_refused(ErrorKind::Conflict, "try a rollback to version 4").await;

    source.forget_history().await.expect("forget");
    assert_refused(ErrorKind::NotFound, &format!("try a rollback to revision {}", unrecorded - 1)).await;
    // This changes nothing, and records version 1 as `changed by others`. It has replaced more than nothing.
    source.save(&document_with_leaves(1, 5)).await.expect("save");
    assert_refused(ErrorKind::NotFound, "try a rollback to revision").await;
}

#[tokio::test]
async fn a_rollback_to_a_revision_needs_no_history_but_a_revision_that_etcd_has() {
    let (server, _client, source) = server_with_source().await;
    let first = source.save(&json(r#"{"a": 1}"#)).await.expect("save");
    source.save(&json(r#"{"b": 2}"#)).await.expect("save");
    let last = source.rollback(RollbackTarget::Revision(first)).await.expect("rollback");
    let error = expect_error(ErrorKind::NotFound, source.rollback(RollbackTarget::Revision(first - 1)).await);
    assert!(error.to_string().contains("nothing was stored"), "{error}");
    assert_eq!(source.load().await.expect("load").to_json(), r#"{"a":1}"#);
    server.client().await.kv_client().compact(last, None).await.expect("compact");
    for (revision, kind) in
        [(first, ErrorKind::NotFound), (last + 9, ErrorKind::NotFound), (0, ErrorKind::InvalidArgument)]
    {
        expect_error(kind, source.rollback(RollbackTarget::Revision(revision)).await);
    }
}

#[tokio::test]
async fn a_history_of_0_15_opens_whole_and_shows_its_rollback() {
    let (_server, client, source) = server_with_source().await;
    for (key, value) in HISTORY_OF_0_15 {
        client.kv().put(format!("/go-core/{key}"), *value).await.expect("put");
    }
    assert_eq!(actions(&source).await, ["1 changed by others", "2 set port", "3 delete", "4 rollback to version 2"]);
    let second = &source.history().await.expect("history")[1];
    assert_eq!((second.user.as_str(), second.message.as_str()), ("alice", "why"));
    for (version, expected) in [(1, "port: 80\n"), (2, "port: 81\n"), (4, "port: 81\n")] {
        assert_eq!(source.load_version(version).await.expect("a version").to_yaml(), expected);
    }
    assert!(expect_error(ErrorKind::Conflict, source.rollback(None).await).to_string().contains("itself a rollback"));
    source.rollback(3).await.expect("to the deletion");
    assert_eq!(source.load().await.expect("load").to_json(), "{}");
}

/// What the command line of 0.15.0 has stored.
const HISTORY_OF_0_15: &[(&str, &str)] = &[
    (".gocore-history/app/doc/000000000001/089e3cc5a9e742e7aae0c8f13f46527d/000000", "4 2 port 80\n"),
    (".gocore-history/app/doc/000000000002/1d51c92007f149a4fed8e9605a091742/000000", "4 2 port 81\n"),
    (".gocore-history/app/doc/000000000004/1d51c92007f149a4fed8e9605a091742/000000", "4 2 port 81\n"),
    (
        ".gocore-history/app/log/000000000001",
        r#"{"time":1799136957,"action":"changed by others","size":12,"digest":"089e3cc5a9e742e7aae0c8f13f46527d","others_revision":2}"#,
    ),
    (
        ".gocore-history/app/log/000000000002",
        r#"{"time":1799136957,"action":"set port","user":"alice","host":"host1","message":"why","size":12,"digest":"1d51c92007f149a4fed8e9605a091742"}"#,
    ),
    (
        ".gocore-history/app/log/000000000003",
        r#"{"time":1799136957,"action":"delete","user":"alice","host":"host1","size":0,"digest":"0db4d9615d9334210333fb31d05e1cb9"}"#,
    ),
    (
        ".gocore-history/app/log/000000000004",
        r#"{"time":1799136957,"action":"rollback to version 2","user":"alice","host":"host1","size":12,"digest":"1d51c92007f149a4fed8e9605a091742"}"#,
    ),
    ("config/app/port", "81"),
];

#[tokio::test]
async fn a_save_whose_response_was_lost_has_one_version_and_a_rollback_with_an_old_revision_conflicts() {
    let server = Server::plain().await;
    let (proxy, observer) = (Proxy::start(server.address()), client_of(&server).await);
    let source = source_with_history(&client([proxy.endpoint()]).await);
    let first = source.save(&document_with_leaves(3, 1)).await.expect("save");
    proxy.hold_responses();
    let saver = source.clone();
    let save = tokio::spawn(async move { saver.save(&document_with_leaves(3, 2)).await });
    let is_applied = async || (history_keys(&observer, "log/").await.len() == 2).then_some(());
    eventually(WAIT_TIMEOUT, "it is applied", is_applied).await;
    proxy.drop_connections();
    proxy.end_fault();
    assert!(save.await.expect("no panic").expect_err("its answer was lost").maybe_applied());
    source.load().await.expect("a read connects again");
    source.save(&document_with_leaves(3, 2)).await.expect("the program tries again");
    expect_error(ErrorKind::Conflict, source.rollback_if(1, first).await);
    assert_eq!(actions(&source).await, ["1 save", "2 save"]);
}

#[tokio::test]
async fn without_the_permission_a_save_is_not_recorded_and_with_it_the_etcd_user_is() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::write(PREFIX).with_prefix()).await;
    let source = source_with_history(&client_of_user(&server).await);
    source.save(&document_with_leaves(1, 1)).await.expect("a user who may only write");
    server.grant_permission(Permission::read_write(PREFIX).with_prefix()).await;
    server.grant_permission(Permission::read(HISTORY).with_prefix()).await;
    source.save(&document_with_leaves(1, 2)).await.expect("a user who may only read the history");
    assert_eq!(actions(&source).await, [""; 0]);
    server.grant_permission(Permission::read_write(HISTORY).with_prefix()).await;
    source.save(&document_with_leaves(1, 3)).await.expect("save");
    let users: Vec<_> = source.history().await.expect("history").into_iter().map(|it| it.user).collect();
    assert_eq!(users, ["", &server.auth().expect("a user").user]);
}
