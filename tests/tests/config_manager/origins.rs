//! A refusal names the source of the bad value, and never the value or a secret key.

use std::collections::BTreeMap;

use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;
use serde::{Deserialize, Serialize};

use crate::fixtures::Directory;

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
