//! What serde's attributes mean to a manager with defaults, and when its handlers run.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::StreamExt;
use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_tests::Log;
use serde::{Deserialize, Serialize};

use crate::fixtures::{Directory, WAIT_TIMEOUT};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Settings {
    #[serde(alias = "address", alias = "listen")]
    bind: String,
    #[serde(alias = "backend")]
    database: Database,
    origins: HashSet<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Database {
    host: String,
    port: u16,
    #[serde(skip_serializing, default)]
    password: String,
}

fn manager(directory: &Directory) -> Manager<Settings> {
    let origins = "abcdefgh".chars().map(String::from).collect();
    let database = Database { port: 5432, ..Database::default() };
    Manager::new("app", Settings { database, origins, ..Settings::default() }).path(directory.path())
}

#[tokio::test]
async fn handlers_run_exactly_when_a_value_changes_that_the_type_reads() {
    let (directory, calls) = (Directory::with("bind: ''"), Arc::new(AtomicUsize::new(0)));
    let (manager, counter) = (manager(&directory), Arc::clone(&calls));
    manager.on_change(move |_, _| _ = counter.fetch_add(1, Ordering::Relaxed));
    for (file, expected) in [
        ("bind: ''", 0),
        ("unknown: 1", 0),
        ("database: {Port: '5432'}", 0),
        ("database: {password: one}", 1),
        ("database: {password: one}", 1),
        ("database: {password: two}", 2),
    ] {
        directory.write(file);
        manager.read().await.unwrap();
        assert_eq!(calls.load(Ordering::Relaxed), expected, "{file}");
    }
}

#[tokio::test]
async fn changes_can_be_awaited_until_the_manager_is_dropped() {
    let directory = Directory::with("bind: one");
    let manager = manager(&directory);
    manager.start_watch().await.unwrap();
    let mut binds = manager.changes().into_stream().map(|settings| settings.bind.clone());
    let mut next = async || tokio::time::timeout(WAIT_TIMEOUT, binds.next()).await.expect("in time");
    assert_eq!(next().await.as_deref(), Some("one"));
    directory.write("bind: two");
    assert_eq!(next().await.as_deref(), Some("two"));
    drop(manager);
    assert_eq!(next().await, None);
}

#[tokio::test]
async fn an_update_names_the_fields_that_it_cannot_store() {
    let (directory, log) = (Directory::with("bind: one"), Log::capture("gocore_etcd_core=warn"));
    let manager = manager(&directory);
    manager.set("database.password", "hunter2").await.unwrap();
    assert_eq!(log.text(), "");
    let database = Database { password: "hunter3".into(), ..manager.get().database.clone() };
    manager.update(|old| Settings { database: database.clone(), ..old.clone() }).await.unwrap();
    assert_eq!(log.lines(&["cannot store", r#"["database.password"]"#]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn each_layer_may_use_another_alias() {
    let directory = Directory::with("{address: file, backend: {host: db}}");
    let read = manager(&directory).read().await.unwrap();
    assert_eq!((&*read.bind, &*read.database.host, read.database.port), ("file", "db", 5432));

    let overrides = Document::from_yaml("{listen: override, database: {port: 1}}").unwrap();
    let overridden = manager(&directory).overrides(overrides);
    let read = overridden.set("backend.port", 2).await.unwrap();
    assert_eq!((&*read.bind, &*read.database.host, read.database.port), ("override", "db", 1));

    directory.write("{address: one, bind: two}");
    assert!(format!("{:?}", manager(&directory).read().await).contains("duplicate field `bind`"));
}

#[tokio::test]
async fn an_enum_with_its_own_error_text_gets_the_stored_variant() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(untagged, expecting = "an address")]
    enum Listen {
        Tcp { port: u16 },
        Unix { socket: String },
    }
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "kind", expecting = "a store")]
    enum Store {
        Disk { size: u8 },
        Memory { size: Option<u8> },
    }
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Both {
        listen: Listen,
        store: Store,
    }
    let directory = Directory::with("{listen: {socket: s}, store: {kind: Memory}}");
    let defaults = Both { listen: Listen::Tcp { port: 80 }, store: Store::Disk { size: 1 } };
    let read = Manager::new("app", defaults).path(directory.path()).read().await.unwrap();
    assert_eq!(*read, Both { listen: Listen::Unix { socket: "s".into() }, store: Store::Memory { size: None } });
}
