//! A manager knows the layer of each value. A refusal names the source of the bad value, and never the value or a
//! secret key.

use std::collections::BTreeMap;

use gocore_etcd_core::config::{Document, FlagOptions, Manager};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Server, eventually};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::{Directory, WAIT_TIMEOUT};
use crate::process::has_variables;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Limits {
    #[serde(alias = "pool")]
    connections: u16,
    retries: u16,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Settings {
    db: Limits,
    token: Limits,
    api_tokens: BTreeMap<String, Limits>,
}

#[tokio::test]
async fn a_refusal_names_the_highest_source_that_has_the_value() {
    let server = Server::plain().await;
    let overlay = client_of(&server).await.config_source("app").expect("a source");
    for (in_file, in_etcd, is_from_file) in [
        ("db: {connections: s3cret}", "db: {retries: 1}", true),
        ("db: {pool: s3cret}", "db: {retries: 1}", true),
        ("db: {connections: 1}", "db: {pool: s3cret}", false),
        ("db: {connections: s3cret}", "db: {connections: s3cret}", false),
        ("api_tokens: {s3cret: {retries: many}}", "db: {retries: 1}", true),
    ] {
        let directory = Directory::with(in_file);
        overlay.save(&Document::from_yaml(in_etcd).expect("YAML")).await.expect("save");
        let manager = Manager::new("app", Settings::default()).path(directory.path()).overlay(overlay.clone());
        let error = format!("{:?}", manager.read().await.expect_err("refused"));
        let source = if is_from_file { directory.path().join("app.yaml") } else { "/go-core/config/app".into() };
        assert!(
            error.contains(&format!(" is set in {} key=", source.display())) && !error.contains("s3cret"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn a_declared_field_below_the_name_of_a_secret_is_named() {
    let directory = Directory::with("token: {retries: many}");
    let error = Manager::new("app", Settings::default()).path(directory.path()).read().await.expect_err("refused");
    assert!(format!("{error:?}").contains("token.retries: "), "{error:?}");
}

#[tokio::test]
async fn each_value_names_the_highest_layer_that_sets_it() {
    if !has_variables("origins::each_value_names_the_highest_layer_that_sets_it", &[("APP_DB_POOL", "4")]) {
        return;
    }
    let (server, directory) = (Server::plain().await, Directory::with("{b: [2], c: 2, db: {pool: 2}, e: 2, f: 2}"));
    let overlay = client_of(&server).await.config_source("app").expect("a source");
    overlay.save(&Document::from_yaml("{C: 2}").expect("YAML")).await.expect("save");
    let manager = Manager::new("app", json!({"a": 1, "b": [1], "c": 1, "db": {"pool": 1}, "e": 1, "f": 1}))
        .path(directory.path())
        .overlay(overlay.clone())
        .environment(true)
        .overrides(Document::from_yaml("f: 6").expect("YAML"))
        .validate(|settings| if settings["a"] == 0 { Err("a: must not be 0") } else { Ok(()) });
    manager.parse_args(["--e=5"], &FlagOptions::new()).expect("a flag");
    assert_eq!(Vec::from_iter(manager.origins().into_values()), ["default"; 6]);
    manager.start_watch().await.expect("watch");
    let (file, etcd) = (directory.path().join("app.yaml"), "/go-core/config/app");
    let expected = json!({"a": "default", "b": file, "c": etcd, "db.pool": "APP_DB_POOL", "e": "--e", "f": "override"});
    assert_eq!(json!(manager.origins()), expected);

    // The origins are those of the active values.
    overlay.save(&Document::from_yaml("{a: 0}").expect("YAML")).await.expect("save");
    eventually(WAIT_TIMEOUT, "a refusal", async || manager.last_error()).await;
    assert_eq!(json!(manager.origins()), expected);
    overlay.save(&Document::from_yaml("{a: 1, c: 2}").expect("YAML")).await.expect("save");
    eventually(WAIT_TIMEOUT, "the same value from etcd", async || (manager.origins()["a"] == etcd).then_some(())).await;
}
