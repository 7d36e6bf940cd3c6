//! What a save stores in etcd, and what a load returns. Each leaf, a value at a path of the document, has its own key.

use gocore_etcd_core::{ConfigSourceOptions, ErrorKind, Source};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;

use crate::fixtures::{PREFIX, document_with_leaves, expect_error, json, server_with_source, stored};

#[tokio::test]
async fn a_document_is_stored_in_etcd_leaf_by_leaf_as_the_go_package_has_it() {
    let (_server, client, source) = server_with_source().await;
    let document = json(
        r#"{"Server": {"Port": 8080, "Hosts": ["a", "yes"], "Empty": {}}, "name": "on", "ratio": 1.0, "ΟΔΟΣ": null}"#,
    );
    let revision = source.save(&document).await.expect("save");
    let expected = [
        ("name", r#""on""#),
        ("ratio", "1.0"),
        // The comments name keys that are not in lower case.
        ("server.empty", r#"{} # ["Server","Empty"]"#),
        ("server.hosts", r#"[a, "yes"] # ["Server","Hosts"]"#),
        ("server.port", r#"8080 # ["Server","Port"]"#),
        ("οδοσ", r#"null # ["ΟΔΟΣ"]"#),
    ];
    let expected = expected.map(|(path, value)| (path.to_owned(), (value.to_owned(), revision)));
    assert_eq!(stored(&client).await, expected.into());

    let loaded = source.load().await.expect("load");
    assert_eq!(loaded, document.with_revision(revision));
}

#[tokio::test]
async fn names_of_entries_are_loaded_as_they_were_saved() {
    let (_server, client, source) = server_with_source().await;
    let document = json(
        r#"{"env": {"HTTP_PROXY": "a", "no_proxy": "b"}, "labels": {"k8s.io/app": "web", "k8s.io/tier": [1]},
            "levels": {"org.app": "INFO", "org.app.db": "DEBUG"}, "a # b": {"\"": true, "é\u2028": 1.5}}"#,
    );
    source.save(&document).await.expect("save");
    assert_eq!(
        client.config_source("app").expect("a new source").load().await.expect("load").nested(),
        document.nested()
    );
    // A key that an operator puts has no comment with its path. The paths of the neighbouring keys show how to split
    // it.
    client.kv().put(format!("{PREFIX}labels.k8s.io/app"), "db").await.expect("put");
    let labels = source.load().await.expect("load").get("labels").expect("labels").clone();
    assert_eq!(labels.as_map().expect("a map")["k8s.io/app"], "db".into());

    // The comment with the path of `db.url` would also apply to `db.pool`, so that key needs its own comment.
    let document = json(r#"{"db.url": "x", "db": {"pool": 5}}"#);
    source.save(&document).await.expect("save");
    assert_eq!(source.load().await.expect("load").nested(), document.nested());
}

#[tokio::test]
async fn a_document_of_any_size_replaces_another_in_one_revision() {
    let (_server, client, source) = server_with_source().await;
    let neighbours = ["/go-core/config/app", "/go-core/config/app.x", "/go-core/config/app0/a", "/go-core/config/ap/a"];
    for neighbour in neighbours {
        client.kv().put(neighbour, "1").await.expect("put");
    }
    let other_source = client.config_source("app").expect("a source that knows nothing of what is stored");
    let mut last_revision = client.kv().put("/other", "").await.expect("put");
    let sizes = [(&source, 1100), (&other_source, 5), (&source, 101), (&other_source, 1100)];
    for (value, (source, size)) in sizes.into_iter().enumerate() {
        let document = document_with_leaves(size, value as i64);
        let revision = source.save(&document).await.unwrap_or_else(|error| panic!("{size} leaves: {error}"));
        assert_eq!(revision, last_revision + 1, "{size} leaves: one write");
        let stored = stored(&client).await;
        assert_eq!(stored.len(), size);
        assert!(stored.values().all(|leaf| *leaf == (value.to_string(), revision)), "{size} leaves");
        assert_eq!(other_source.load().await.expect("load"), document.with_revision(revision));
        last_revision = revision;
    }
    for neighbour in neighbours {
        assert!(client.kv().get(neighbour).await.expect("get").is_some(), "{neighbour}");
    }
}

#[tokio::test]
async fn an_empty_document_is_stored_and_no_document_is_not_found() {
    let (_server, client, source) = server_with_source().await;
    let error = expect_error(ErrorKind::NotFound, source.load().await);
    assert_eq!(error.key(), Some(PREFIX));
    let revision = source.save(&json("{}")).await.expect("save");
    assert_eq!(stored(&client).await, [(String::new(), ("{}".to_owned(), revision))].into());
    assert_eq!(source.load().await.expect("load"), json("{}").with_revision(revision));
    source.save(&json(r#"{"a": 1}"#)).await.expect("save");
    assert_eq!(stored(&client).await.into_keys().collect::<Vec<_>>(), ["a"]);
}

#[tokio::test]
async fn a_malformed_value_is_named_with_its_key_line_and_column_and_can_be_saved_over() {
    let (_server, client, source) = server_with_source().await;
    client.kv().put(format!("{PREFIX}a"), "1").await.expect("put");
    client.kv().put(format!("{PREFIX}b"), "x: 1\ny: ]").await.expect("put");
    let error = expect_error(ErrorKind::Malformed, source.load().await);
    assert_eq!(error.key(), Some("/go-core/config/app/b"));
    assert!(error.to_string().starts_with("config.load: malformed: line 2, column 4: "), "{error}");
    source.save(&json(r#"{"a": 1, "b": 2}"#)).await.expect("save");
    assert_eq!(source.load().await.expect("load").to_json(), r#"{"a":1,"b":2}"#);
}

#[tokio::test]
async fn names_are_those_of_the_go_package_and_a_nested_name_needs_an_option() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for (name, path) in [("", "config"), ("/", "config"), ("/app/", "app"), ("a b", "a b")] {
        let source = client.config_source(name).expect("source");
        assert_eq!(source.name(), format!("/go-core/config/{path}"));
    }
    let nested = ConfigSourceOptions { allow_nested_name: true };
    let error = expect_error(ErrorKind::InvalidArgument, client.config_source("app/eu"));
    assert!(error.to_string().contains("name: must not contain an inner '/'"), "{error}");
    for name in [" ", "a\0b", &"x".repeat(1025)] {
        expect_error(ErrorKind::InvalidArgument, client.config_source(name));
        expect_error(ErrorKind::InvalidArgument, client.config_source_with(name, nested));
    }
    let inner = client.config_source_with("/app/eu/", nested).expect("source");
    inner.save(&json(r#"{"a": 1}"#)).await.expect("save");
    let outer = client.config_source("app").expect("source");
    assert_eq!(outer.load().await.expect("load").to_json(), r#"{"eu/a":1}"#);
    outer.save(&json(r#"{"a": 1}"#)).await.expect("save");
    expect_error(ErrorKind::NotFound, inner.load().await);
}

#[tokio::test]
async fn a_document_that_would_not_round_trip_is_refused_before_anything_is_sent() {
    let (server, _client, source) = server_with_source().await;
    let before = server.metrics().await.requests_of("Txn");
    for document in [r#"{"a": 1, "A": 2}"#, r#"{"a": {"b": 1}, "a.b": 2}"#, r#"{"": 1}"#, r#"{"a\u0000": 1}"#] {
        let error = expect_error(ErrorKind::InvalidArgument, source.save(&json(document)).await);
        assert!(error.to_string().starts_with("config.save: invalid argument: document: "), "{error}");
        expect_error(ErrorKind::InvalidArgument, source.save_if(&json(document), 0).await);
    }
    let error = expect_error(ErrorKind::InvalidArgument, source.save_if(&json("{}"), -1).await);
    assert!(error.to_string().contains("revision: "), "{error}");
    assert_eq!(server.metrics().await.requests_of("Txn"), before);
}
