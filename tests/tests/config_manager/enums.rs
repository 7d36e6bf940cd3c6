//! Enums in a configuration, of which a file may choose another variant than the defaults have.

use std::collections::BTreeMap;

use gocore_etcd_core::config::Manager;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::fixtures::Directory;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum Store {
    Disk {
        path: String,
        #[serde(default)]
        size: u32,
    },
    Memory {
        #[serde(default)]
        size: u32,
    },
}

fn disk() -> Store {
    Store::Disk { path: "/data".to_owned(), size: 5 }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Target {
    File {
        path: String,
        #[serde(default)]
        retries: u32,
    },
    Server {
        url: String,
        #[serde(default)]
        retries: u32,
    },
}

fn file() -> Target {
    Target::File { path: "/log".to_owned(), retries: 3 }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Login {
    Password { user: String, tries: Option<u32> },
    Token { tries: Option<u32> },
}

/// Reads a configuration with one entry, `at`, whose default is `default`. `file` is the text of the YAML file.
async fn read<T>(default: T, file: &str) -> T
where
    T: std::fmt::Debug + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let directory = Directory::with(file);
    let manager = Manager::new("app", BTreeMap::from([("at".to_owned(), default)])).path(directory.path());
    manager.read().await.expect("read");
    let settings = std::sync::Arc::clone(&manager.get());
    drop(manager);
    std::sync::Arc::into_inner(settings).expect("the only one").remove("at").expect("the entry")
}

#[tokio::test]
async fn another_variant_has_no_values_of_the_default_one() {
    assert_eq!(read(disk(), "at: {kind: memory}").await, Store::Memory { size: 0 });
    assert_eq!(read(Some(disk()), "at: {kind: memory}").await, Some(Store::Memory { size: 0 }));
    assert_eq!(read(file(), "at: {url: 'http://a'}").await, Target::Server { url: "http://a".to_owned(), retries: 0 });
    assert_eq!(read(vec![disk()], "at: [{kind: memory}]").await, [Store::Memory { size: 0 }]);
    let password = || Login::Password { user: "a".to_owned(), tries: Some(3) };
    assert_eq!(read(password(), "at: {Token: {}}").await, Login::Token { tries: None });
}

#[tokio::test]
async fn the_same_variant_keeps_the_defaults_that_the_file_does_not_have() {
    assert_eq!(read(disk(), "at: {path: /b}").await, Store::Disk { path: "/b".to_owned(), size: 5 });
    assert_eq!(read(disk(), "at: {kind: disk, size: 6}").await, Store::Disk { path: "/data".to_owned(), size: 6 });
    assert_eq!(read(file(), "at: {retries: 9}").await, Target::File { path: "/log".to_owned(), retries: 9 });
}

#[tokio::test]
async fn a_program_can_write_another_variant() {
    let directory = Directory::empty();
    let settings = |store, other| BTreeMap::from([("store".to_owned(), store), ("other".to_owned(), other)]);
    let manager = || Manager::new("app", settings(disk(), disk())).source(directory.optional_file());
    let written = || settings(Store::Memory { size: 5 }, disk());
    manager().update(|_| written()).await.expect("update");
    assert_eq!(*manager().read().await.expect("read"), written());

    let directory = Directory::empty();
    let manager = || Manager::new("app", BTreeMap::from([("at".to_owned(), file())])).source(directory.optional_file());
    let written = || BTreeMap::from([("at".to_owned(), Target::Server { url: "b".to_owned(), retries: 3 })]);
    manager().update(|_| written()).await.expect("update");
    assert_eq!(*manager().read().await.expect("read"), written());
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Outer {
    name: String,
    #[serde(flatten)]
    inner: Inner,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Inner {
    pin: String,
    port: u16,
    zones: Vec<String>,
}

#[tokio::test]
async fn strings_without_quotes_stay_as_they_were_written_inside_flatten_too() {
    let outer = |pin: &str, port, zones: &[&str]| Outer {
        name: "a".to_owned(),
        inner: Inner { pin: pin.to_owned(), port, zones: zones.iter().map(|&zone| zone.to_owned()).collect() },
    };
    let read = read(outer("0", 1, &["a"]), "at: {name: a, pin: 01234, port: 0x50, zones: [no, 1.10]}").await;
    assert_eq!(read, outer("01234", 80, &["no", "1.10"]));
}

#[tokio::test]
async fn another_variant_is_stored_with_the_values_that_the_former_one_had_too() {
    async fn check<T>(default: fn() -> T, other: fn() -> T)
    where
        T: std::fmt::Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static,
    {
        for stored in [None, Some("{}"), Some("at: {unknown: 1}")] {
            let directory = stored.map_or_else(Directory::empty, Directory::with);
            let at = |value| BTreeMap::from([("at".to_owned(), value)]);
            let manager = || Manager::new("app", at(default())).source(directory.optional_file());
            manager().update(|_| at(other())).await.expect("update");
            assert_eq!(*manager().read().await.expect("read"), at(other()), "{stored:?}");
        }
    }
    check(disk, || Store::Memory { size: 5 }).await;
    check(file, || Target::Server { url: "b".to_owned(), retries: 3 }).await;
}

#[tokio::test]
async fn so_is_another_variant_in_an_entry_that_the_defaults_lack() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Queue {
        Local {
            #[serde(default)]
            size: u32,
        },
        Remote {
            size: u32,
        },
    }
    let directory = Directory::with("jobs: {kind: Local}");
    let manager = Manager::new("app", BTreeMap::<String, Queue>::new()).path(directory.path());
    let remote = || BTreeMap::from([("jobs".to_owned(), Queue::Remote { size: 0 })]);
    assert_eq!(*manager.update(|_| remote()).await.expect("update"), remote());
}
