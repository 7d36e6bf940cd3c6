//! Names with dots that begin with each other, as those of loggers and hosts do.

use std::collections::BTreeMap;

use gocore_etcd_core::Client;
use gocore_etcd_core::config::{Document, FileSource, Manager};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Log, Server, seed};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::fixtures::Directory;

/// The values of a document by their full path, each with the keys into which that is divided.
type Leaves = BTreeMap<String, (Vec<String>, u32)>;

/// Adds a value with random keys. A key cannot have both a value and a map, so there the dot stays in the name.
fn insert(leaves: &mut Leaves, rng: &mut fastrand::Rng, path: &str, value: u32, paths: &[String]) {
    let mut keys = vec![String::new()];
    for (at, c) in path.char_indices() {
        match c {
            '.' if !paths.iter().any(|other| *other == path[..at]) && rng.bool() => keys.push(String::new()),
            c => keys.last_mut().expect("a key").push(c),
        }
    }
    leaves.insert(path.to_owned(), (keys, value));
}

fn nested(leaves: &Leaves) -> Value {
    let mut root = json!({});
    for (keys, value) in leaves.values() {
        *keys.iter().fold(&mut root, |map, key| &mut map[key]) = json!(value);
    }
    root
}

/// A lower and a higher layer, and the result of merging them.
fn layers(rng: &mut fastrand::Rng) -> [Value; 3] {
    let mut path = || (0..rng.usize(1..=4)).map(|_| ["a", "b", "a-b"][rng.usize(..3)]).collect::<Vec<_>>().join(".");
    let paths: Vec<String> = (0..12).map(|_| path()).collect();
    let changed: Vec<String> = paths.iter().filter(|_| rng.bool()).cloned().collect();
    let (mut lower, mut upper) = (Leaves::new(), Leaves::new());
    paths.iter().zip(0..).for_each(|(path, value)| insert(&mut lower, rng, path, value, &paths));
    changed.iter().zip(100..).for_each(|(path, value)| insert(&mut upper, rng, path, value, &changed));
    let mut merged = lower.clone();
    upper.iter().for_each(|(path, (_, value))| merged.get_mut(path).expect("a lower value").1 = *value);
    [lower, upper, merged].map(|leaves| nested(&leaves))
}

async fn saved(client: &Client, name: &str, layer: &Value) -> gocore_etcd_core::EtcdSource {
    let source = client.config_source(name).expect("a source");
    source.save(&Document::from_serialize(layer).expect("a document")).await.expect("save");
    source
}

#[tokio::test]
async fn a_value_goes_to_the_lower_one_with_its_full_path_and_no_other_changes() {
    let server = Server::plain().await;
    let (client, mut rng) = (client_of(&server).await, seed::rng("dotted names"));
    let log = Log::capture("gocore_etcd_core::config=warn");
    for round in 0..seed::rounds(300) {
        let [lower, upper, expected] = layers(&mut rng);
        let files = [&lower, &upper].map(|layer| Directory::with(&layer.to_string()));
        let manager = Manager::new("app", json!({}));
        let manager = match round % 8 {
            0 => manager.source(saved(&client, "base", &lower).await),
            1 => Manager::new("app", lower.clone()).path(files[0].path()),
            _ => manager.path(files[0].path()),
        };
        let manager = match round % 3 {
            0 => manager.overlay(saved(&client, "overlay", &upper).await),
            _ => manager.overlay(FileSource::new(files[1].path(), "app").expect("a source")),
        };
        assert_eq!(*manager.read().await.expect("read"), expected, "round {round}: {upper} over {lower}");
    }
    assert_eq!(log.text(), "");
}

#[tokio::test]
async fn a_map_in_place_of_a_string_gets_one_warning_unless_the_type_declares_it() {
    #[derive(Default, Deserialize, Serialize)]
    enum Mode {
        #[default]
        Off,
        Limit(u32),
    }
    #[derive(Default, Deserialize, Serialize)]
    struct Settings {
        mode: Mode,
        levels: Value,
        tokens: Value,
    }
    let log = Log::capture("gocore_etcd_core=warn");
    let base = Directory::with("{levels: {sql: ERROR, empty: ''}, tokens: {hush: a}}");
    let overlay =
        Directory::with("{mode: {Limit: 1}, levels: {sql: {pool: INFO}, empty: {a: b}}, tokens: {hush: {a: b}}}");
    let overlay = || FileSource::new(overlay.path(), "app").expect("a source");
    let typed = Manager::new("app", Settings::default()).path(base.path()).overlay(overlay());
    for _ in 0..2 {
        assert_eq!(typed.read().await.expect("read").levels["sql"], json!({"pool": "INFO"}));
    }
    let advice = r#"'levels."sql.pool"'"#;
    assert_eq!((log.lines(&["WARN"]).len(), log.lines(&[advice]).len()), (2, 1), "{}", log.text());

    // The map may also be the reason for a refusal.
    let untyped = Manager::new("app", json!({})).path(base.path()).overlay(overlay()).validate(|_| Err("no"));
    for _ in 0..2 {
        untyped.read().await.expect_err("refused");
    }
    assert!(log.lines(&[advice]).len() == 2 && !log.text().contains("hush"), "{}", log.text());
}

#[tokio::test]
async fn the_log_and_the_error_escape_stored_keys_and_the_text_of_a_validator() {
    const TEXT: &str = "a\u{1b}[31m\nforged";
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture("gocore_etcd_core::config=warn"));
    client.kv().put(client.key(["config", "app", TEXT]), "!tag 1").await.expect("put");
    let manager = Manager::new("app", json!({})).source(client.config_source("app").expect("a source"));
    let error = manager.validate(|_| Err(TEXT)).read().await.expect_err("refused");
    assert!(error.to_string().ends_with(r"a\u{1b}[31m\nforged"), "{error}");
    assert_eq!((log.text().lines().count(), log.lines(&[r"a\u{1b}[31m\nforged"]).len()), (2, 2), "{}", log.text());
}
