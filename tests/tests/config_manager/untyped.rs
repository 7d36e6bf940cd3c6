//! Configuration managers whose defaults are JSON. A value has the kind of its default.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::Manager;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::fixtures::{Directory, WAIT_TIMEOUT};

fn manager(directory: &Directory, strict: bool) -> Manager<Value> {
    Manager::new("app", json!({"port": 80, "tag": "", "labels": {}})).path(directory.path()).strict(strict)
}

#[tokio::test]
async fn a_value_of_another_kind_is_converted_or_refused_also_during_a_watch() {
    let directory = Directory::with("port: 80 or so\ntag: 1.10\n");
    let refused = manager(&directory, false).read().await.unwrap_err();
    assert!(refused.kind() == ErrorKind::Malformed && !refused.to_string().contains("80 or so"), "{refused}");
    directory.write("port: '81'\ntag: 1.10\n");
    let (manager, (send, mut errors)) = (manager(&directory, false), mpsc::unbounded_channel());
    manager.on_error(move |error| drop(send.send(error.to_string())));
    manager.start_watch().await.unwrap();
    directory.write("port: 80a\n");
    let error = timeout(WAIT_TIMEOUT, errors.recv()).await.unwrap().unwrap();
    assert!(error.contains("port: expected a number, found a string"), "{error}");
    assert_eq!(*manager.get(), json!({"port": 81, "tag": "1.10", "labels": {}}));
    assert!(manager.last_error().is_some());
}

#[tokio::test]
async fn a_strict_update_keeps_values_without_a_default_and_stores_none_of_another_kind() {
    let directory = Directory::with("port: 80\npool: 64\nlabels: {a: b}\n");
    let manager = manager(&directory, true);
    manager.update(|_| json!({"port": 81, "tag": "", "labels": {}})).await.unwrap();
    assert_eq!(directory.read(), "port: 81\npool: 64\nlabels: {}\n");
    let wrong = manager.update(|_| json!({"port": "x", "tag": "", "labels": {}})).await;
    assert_eq!(wrong.err().map(|error| error.kind()), Some(ErrorKind::InvalidArgument));
}

#[tokio::test]
async fn an_update_that_lacks_a_value_without_a_default_is_refused() {
    let stored = "port: 80\npool: 64\nlabels: {a: b}\n";
    let directory = Directory::with(stored);
    for manager in [manager(&directory, false), Manager::new("app", json!({})).path(directory.path())] {
        let error = manager.update(|old| json!({"port": 81, "tag": "", "labels": old["labels"]})).await.unwrap_err();
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("\"pool\""), "{error}");
        assert_eq!(directory.read(), stored);
    }
    // An entry of a map whose default is `{}` is the program's own.
    let manager = manager(&directory, false);
    manager.update(|old| json!({"port": 81, "tag": "", "pool": old["pool"], "labels": {}})).await.unwrap();
    assert_eq!(directory.read(), "port: 81\npool: 64\nlabels: {}\n");
    let wrong = manager.update(|_| json!({"port": "x", "tag": "", "pool": 64, "labels": {}})).await;
    assert_eq!(wrong.err().map(|error| error.kind()), Some(ErrorKind::InvalidArgument));
}
