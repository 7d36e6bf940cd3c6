//! `write` never overwrites what somebody else has changed since the program's last read.

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{ErrorKind, FileSource};
use serde_json::json;

use crate::fixtures::{Directory, HandlerCalls, manager, settings};

#[tokio::test]
async fn a_copy_does_not_undo_a_change_that_the_watch_has_applied() {
    let directory = Directory::with("server: {port: 80}\n");
    let manager = manager(settings("a", 1)).path(directory.path());
    manager.start_watch().await.expect("watch");
    let calls = HandlerCalls::of(&manager);
    directory.write("server: {port: 81}\n");
    assert_eq!(calls.next().await, "80 -> 81");
    let error = manager.write(settings("b", 80)).await.expect_err("an old copy");
    assert!(error.kind() == ErrorKind::Conflict && error.to_string().contains("server.port"), "{error}");
    assert_eq!(directory.read(), "server: {port: 81}\n");

    for host in ["b", "c", "b"] {
        manager.write(settings(host, 81)).await.expect("the program's own value");
    }
    manager.read().await.expect("read");
    manager.write(settings("b", 80)).await.expect("the change was read");
}

#[tokio::test]
async fn a_change_that_a_write_or_an_update_has_activated_is_not_undone() {
    for by_update in [false, true] {
        let directory = Directory::with("host: old\n");
        let manager = manager(settings("a", 1)).path(directory.path());
        manager.read().await.expect("read");
        directory.write("host: new\n");
        match by_update {
            true => drop(manager.update(|newest| settings(&newest.host, 2)).await.expect("update")),
            false => manager.write(settings("old", 2)).await.expect("another value"),
        }
        assert_eq!(manager.write(settings("old", 3)).await.expect_err("an old copy").kind(), ErrorKind::Conflict);
        manager.write(settings("new", 3)).await.expect("a fresh copy");
        manager.set("host", "own").await.expect("set");
        manager.write(settings("old", 3)).await.expect("the program has changed it last");
    }
}

#[tokio::test]
async fn an_entry_of_somebody_else_stays_and_others_can_be_added_beside_it() {
    let directory = Directory::with("port: 1\n");
    let manager = Manager::new("app", json!({"port": 0, "users": {}})).path(directory.path());
    manager.read().await.expect("read");
    directory.write("port: 1\nusers: {ann: 1}\n");
    manager.set("port", 2).await.expect("set");
    let error = manager.write(json!({"port": 2, "users": {"bob": 2}})).await.expect_err("it would remove ann");
    assert_eq!(error.kind(), ErrorKind::Conflict);
    manager.write(json!({"port": 2, "users": {"ann": 1, "bob": 2}})).await.expect("write");
}

#[tokio::test]
async fn the_former_value_of_an_overlay_is_not_stored() {
    let (base, overlay) = (Directory::with("host: base\n"), Directory::with("host: former\n"));
    let source = FileSource::new(overlay.path(), "app").expect("a source");
    let manager = manager(settings("a", 1)).path(base.path()).overlay(source);
    manager.read().await.expect("read");
    overlay.write("host: present\n");
    manager.update(Clone::clone).await.expect("update");
    for _ in 0..2 {
        assert_eq!(manager.write(settings("former", 2)).await.expect_err("an old copy").kind(), ErrorKind::Conflict);
    }
    assert_eq!(base.read(), "host: base\n");
}

#[tokio::test]
async fn a_write_before_the_first_read_only_adds_values() {
    let directory = Directory::with("host: db\n");
    let unread = || manager(settings("a", 1)).path(directory.path());
    assert_eq!(unread().write(settings("b", 2)).await.expect_err("unread").kind(), ErrorKind::Conflict);
    let saving_all = unread().save_defaults(true);
    assert_eq!(saving_all.write(settings("a", 2)).await.expect_err("unread").kind(), ErrorKind::Conflict);
    assert_eq!(directory.read(), "host: db\n");
    unread().write(settings("db", 2)).await.expect("nothing is replaced");
    assert_eq!(*unread().read().await.expect("read"), settings("db", 2));
}

#[tokio::test]
async fn after_a_refused_first_read_a_write_returns_that_refusal() {
    let directory = Directory::with("server: {port: 0}\n");
    let manager = manager(settings("a", 1)).path(directory.path());
    manager.read().await.expect_err("refused");
    let error = manager.write(settings("a", 2)).await.expect_err("refused");
    assert_eq!(error.kind(), ErrorKind::Malformed);
    assert!(error.to_string().contains("must not be 0") && error.to_string().contains("`set`"), "{error}");
    manager.set("server.port", 2).await.expect("repaired");
}

#[tokio::test]
async fn a_value_that_was_changed_and_then_refused_can_be_replaced() {
    let directory = Directory::with("server: {port: 80}\n");
    let manager = manager(settings("a", 1)).path(directory.path());
    manager.read().await.expect("read");
    directory.write("server: {port: 81}\n");
    manager.update(Clone::clone).await.expect("update");
    directory.write("server: {port: 0}\n");
    manager.read().await.expect_err("refused");
    manager.write(settings("a", 82)).await.expect("repaired");
}
