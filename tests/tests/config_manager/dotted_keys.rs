//! A key such as `db.port` is a part of the section `db`, also for a write.

use std::collections::BTreeMap;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, Manager};
use serde_json::{Value, json};

use crate::fixtures::{Directory, Server, manager, settings};

fn shop(directory: &Directory) -> Manager<Value> {
    let defaults = json!({"db": {"host": "localhost", "port": 1, "pool": {"min": 1, "max": 1}}, "levels": {}});
    Manager::new("app", defaults).path(directory.path())
}

#[tokio::test]
async fn a_set_of_a_section_replaces_its_keys_with_dots() {
    for (before, path, value, after) in [
        ("db.port: 2 # Why.\n", "db", json!({"port": 9}), "db.port: 9 # Why.\n"),
        ("DB.Port: 2\n", "db", json!({"port": 9}), "DB.Port: 9\n"),
        ("db.port: 2\ndb.host: a\n", "db", json!({"port": 9}), "db.port: 9\n"),
        ("db.port: 2\ndb: {host: a}\n", "db", json!({"host": "b", "port": 9}), "db.port: 9\ndb: {host: b}\n"),
        ("db.port: 2\ndb: {host: a}\n", "db", json!({"port": 9}), "db.port: 9\n"),
        ("db.pool.min: 2\n", "db", json!({"pool": {"min": 9}}), "db.pool.min: 9\n"),
        ("db.pool: {min: 2}\n", "db", json!({"pool": {"min": 9}}), "db.pool: {min: 9}\n"),
        ("db: {pool.min: 2}\n", "db.pool", json!({"min": 9}), "db: {pool.min: 9}\n"),
        ("db.pool: {min: 2}\ndb: {pool: {max: 2}}\n", "db.pool", json!({"min": 9}), "db.pool: {min: 9}\ndb: {}\n"),
        ("levels: {org: a, org.web: a}\n", "levels.org", json!("b"), "levels: {org: b, org.web: a}\n"),
    ] {
        let directory = Directory::with(before);
        shop(&directory).set(path, value).await.expect(before);
        assert_eq!(directory.read(), after);
    }
}

#[tokio::test]
async fn a_set_of_a_section_changes_the_names_with_dots_that_it_has_a_value_for() {
    let directory = Directory::with("db.port: 2\ndb.host: a\n");
    let manager = Manager::new("app", json!({"db.port": 1, "db.host": ""})).path(directory.path());
    assert_eq!(*manager.set("db", json!({"port": 9})).await.expect("set"), json!({"db.port": 9, "db.host": "a"}));
    assert_eq!(directory.read(), "db.port: 9\ndb.host: a\n");
}

#[tokio::test]
async fn an_unset_of_a_section_removes_its_keys_with_dots() {
    for (before, path, after) in [
        ("db.port: 2\ndb.pool.min: 2\nother: 1\n", "db", "other: 1\n"),
        ("db.port: 2\ndb: {host: a}\nother: 1\n", "db", "other: 1\n"),
        ("db.pool: {min: 2}\nother: 1\n", "db", "other: 1\n"),
        ("db.port: 2\ndb.pool.min: 2\n", "db.pool", "db.port: 2\n"),
        ("levels: {org: a, org.web: a}\n", "levels.org", "levels: {org.web: a}\n"),
    ] {
        let directory = Directory::with(before);
        shop(&directory).unset(path).await.expect(before);
        assert_eq!(directory.read(), after);
    }
}

#[tokio::test]
async fn a_section_for_keys_with_dots_is_validated_even_if_a_higher_layer_hides_it() {
    let directory = Directory::with("server.port: 2\n");
    let overrides = Document::from_yaml("server: {port: 3}").expect("a document");
    let manager = manager(settings("a", 1)).path(directory.path()).overrides(overrides);
    let error = manager.set("server", json!({"port": 0})).await.expect_err("refused");
    assert_eq!(error.kind(), ErrorKind::InvalidArgument);
    assert_eq!(directory.read(), "server.port: 2\n");
}

#[tokio::test]
async fn a_write_of_a_section_keeps_a_map_that_is_an_entry_of_its_own() {
    let before = "loggers:\n  django: {level: INFO}\n  django.request: {level: ERROR}\n";
    let directory = Directory::with(before);
    let manager = Manager::new("app", json!({"loggers": {"django": {"level": ""}}})).path(directory.path());
    manager.set("loggers.django", json!({"level": "DEBUG"})).await.expect("set");
    assert_eq!(directory.read(), before.replace("INFO", "DEBUG"));
    manager.unset("loggers.django").await.expect("unset");
    assert_eq!(directory.read(), "loggers:\n  django.request: {level: ERROR}\n");
}

#[tokio::test]
async fn a_write_of_a_section_refuses_to_remove_a_map_that_may_be_an_entry_of_its_own() {
    let before = "shop: {port: 1}\nshop.eu: {unknown: 2}\n";
    let directory = Directory::with(before);
    let manager =
        Manager::new("app", BTreeMap::from([("shop".to_owned(), Server { port: 80 })])).path(directory.path());
    let set = manager.set("shop", json!({"port": 3})).await;
    for error in [set, manager.unset("shop").await].map(|result| result.expect_err("refused")) {
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().contains(r"shop\.eu"), "{error}");
    }
    assert_eq!(directory.read(), before);
}
