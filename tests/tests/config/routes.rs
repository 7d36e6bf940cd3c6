//! However a configuration file is saved and loaded again, a program reads the same values as from the original file.

use std::collections::BTreeMap;
use std::fs;

use gocore_etcd_core::config::{Manager, Map, Value};
use gocore_etcd_core::{Document, EtcdSource, FileSource, Source};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde::{Deserialize, Serialize};

use crate::fixtures::{server_with_source, stored};

/// The configuration of a program that expects strings, except in `any`.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct AppConfig {
    one: String,
    list: Vec<String>,
    map: BTreeMap<String, String>,
    items: Vec<BTreeMap<String, String>>,
    optional: Option<BTreeMap<String, String>>,
    any: Value,
    sites: Vec<BTreeMap<String, Option<String>>>,
}

async fn read(source: impl Source + 'static) -> AppConfig {
    let optional = Some([("a".to_owned(), "default".to_owned())].into());
    let (one, list, map, items, any, sites) = Default::default();
    let manager = Manager::new("app", AppConfig { one, list, map, items, optional, any, sites }).source(source);
    let config = manager.read().await.expect("the program reads it");
    drop(manager);
    std::sync::Arc::into_inner(config).expect("the only one")
}

fn any_scalar() -> impl Strategy<Value = String> {
    prop_oneof![
        "[-+]?[0-9]{1,3}\\.[01]{0,3}([eE][-+]?[0-9])?",
        "[-+]?(0|0x|0b|0o|1_)?[01]{1,25}",
        "NO|no|Yes|on|OFF|y|True|false|\\.Inf|\\.NaN",
        "'1\\.10'|\"NO\"|!!str 010|[a-z]{2}x",
    ]
}

fn any_file() -> impl Strategy<Value = String> {
    let list = || prop::collection::vec(any_scalar(), 0..3).prop_map(|items| items.join(", "));
    ([(); 4].map(|()| any_scalar()), list(), list(), "|null|~|\\{b: 1\\.0\\}").prop_map(|([a, b, c, d], list, any, optional)| {
        let map = format!("Key: {b}\n  k8s.io/app: *a");
        let sites = format!("sites:\n- zip: {c}\n- note: {}\n", if any.is_empty() { "x" } else { "" });
        sites + &format!("one: &a {a}\nlist: [{list}]\nmap:\n  {map}\nitems:\n- k: {c}\n  l: {d}\nOptional: {optional}\nany: [{any}]\n")
    })
}

/// A way to save a document and load it again. A route is a sequence of these.
#[derive(Clone, Copy, Debug)]
enum RoundTrip {
    Etcd,
    /// A new etcd source, which has not read the document that it replaces.
    NewSource,
    /// A file with the previous document.
    File,
    NewFile,
    Yaml,
}

async fn save_and_load(source: &dyn Source, document: &Document) -> Document {
    source.save(document).await.expect("save");
    source.load().await.expect("load")
}

#[tokio::test]
async fn whatever_route_a_file_takes_a_program_reads_the_same_values() {
    let (_server, client, etcd) = server_with_source().await;
    let folder = tempfile::tempdir().unwrap();
    let file = |name| FileSource::new(folder.path(), name).unwrap();
    let round_trips = prop::sample::select(vec![
        RoundTrip::Etcd,
        RoundTrip::NewSource,
        RoundTrip::File,
        RoundTrip::NewFile,
        RoundTrip::Yaml,
    ]);
    let (cases, mut runner) = ((any_file(), prop::collection::vec(round_trips, 1..4)), TestRunner::default());
    for _ in 0..60 {
        let (text, route) = cases.new_tree(&mut runner).unwrap().current();
        fs::write(folder.path().join("first.yaml"), &text).unwrap();
        let (expected, mut document) = (read(file("first")).await, file("first").load().await.unwrap());
        for round_trip in &route {
            let new_source = || -> EtcdSource { client.config_source("other").unwrap() };
            document = match round_trip {
                RoundTrip::Etcd => save_and_load(&etcd, &document).await,
                RoundTrip::NewSource => save_and_load(&new_source(), &document).await,
                RoundTrip::File => save_and_load(&file("used"), &document).await,
                RoundTrip::NewFile => {
                    drop(fs::remove_file(folder.path().join("new.yaml")));
                    save_and_load(&file("new"), &document).await
                }
                RoundTrip::Yaml => Document::from_yaml(&document.to_yaml()).unwrap(),
            };
        }
        etcd.save(&document).await.unwrap();
        assert_eq!(read(etcd.clone()).await, expected, "{route:?} of\n{text}");
    }
}

#[tokio::test]
async fn a_change_of_the_spelling_alone_is_saved_and_values_without_yaml_text_keep_the_stored_spelling() {
    let (_server, client, etcd) = server_with_source().await;
    let folder = tempfile::tempdir().unwrap();
    let (file, path) = (FileSource::new(folder.path(), "app").unwrap(), folder.path().join("app.yaml"));
    fs::write(&path, "list: [010, 1] # stays\nversion: 1.1\n").unwrap();
    let plain = Map::from([("list".into(), vec![8.into(), 1.into(), 2.into()].into()), ("version".into(), 1.1.into())]);
    for source in [&etcd as &dyn Source, &file] {
        for yaml in ["{list: [010, 1], version: 1.1}", "{list: [010, 1], version: 1.10}"] {
            source.save(&Document::from_yaml(yaml).unwrap()).await.unwrap();
        }
        source.save(&Document::new(plain.clone())).await.unwrap();
    }
    assert_eq!(fs::read_to_string(&path).unwrap(), "list: [010, 1, 2] # stays\nversion: 1.10\n");
    let stored = stored(&client).await;
    assert_eq!((stored["list"].0.as_str(), stored["version"].0.as_str()), ("[010, 1, 2]", "1.10"));
}

#[tokio::test]
async fn a_document_has_the_warnings_of_its_text_or_keys() {
    let (_server, client, etcd) = server_with_source().await;
    let document = Document::from_yaml("a: 1\nb: [c // d]\n").unwrap();
    assert!(matches!(document.warnings(), [comment] if comment.contains("line 2")));
    client.kv().put("/go-core/config/app/a", "!secret db").await.unwrap();
    let loaded = etcd.load().await.unwrap();
    assert!(
        matches!(loaded.warnings(), [tag] if tag.starts_with("/go-core/config/app/a: ") && !tag.contains("secret"))
    );
}

#[tokio::test]
async fn loaded_values_stay_as_written_also_if_somebody_else_has_saved_in_between() {
    let (_server, client, etcd) = server_with_source().await;
    etcd.save(&Document::from_yaml("{version: 1.10, zips: [01234]}").unwrap()).await.expect("save");
    let mut values = etcd.load().await.expect("load").nested().clone();
    values.insert("port".to_owned(), 2.into());
    client.kv().put(format!("{}/other", etcd.name()), "1").await.expect("put");
    let saved = save_and_load(&etcd, &Document::new(values)).await;
    assert_eq!(saved.to_yaml(), Document::from_yaml("{port: 2, version: 1.10, zips: [01234]}").unwrap().to_yaml());
}
