//! A write to etcd is validated and activated as the next start will read it, also beside plain keys with dots.

use std::collections::BTreeMap;
use std::sync::Arc;

use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_core::{Client, ErrorKind, Result};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use serde::{Deserialize, Serialize};
use serde_json::json;
use settings::document::DocumentExt;
use settings::manager::{Engine, Setup, Step};

const ADVICE: &str = "`set` the map that contains it as a whole";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Settings {
    levels: BTreeMap<String, String>,
    sites: BTreeMap<String, Site>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Site {
    port: u16,
    max_conns: u16,
}

fn manager(client: &Client) -> Manager<Settings> {
    Manager::new("app", Settings::default()).source(client.config_source("app").expect("a source"))
}

async fn put(client: &Client, path: &str, value: &'static str) {
    client.kv().put(client.key(["config", "app", path]), value).await.expect("put");
}

async fn etcd_with(path: &str, value: &'static str) -> (Server, Client) {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    put(&client, path, value).await;
    (server, client)
}

async fn add_level(client: &Client, name: &str) -> Result<Arc<Settings>> {
    let add = |old: &Settings| {
        let mut new = old.clone();
        new.levels.insert(name.into(), "DEBUG".into());
        new
    };
    manager(client).update(add).await
}

#[tokio::test]
async fn a_write_with_which_no_program_would_start_is_refused_with_advice_that_works() {
    let (_server, client) = etcd_with("levels.db.engine", "INFO").await;
    let before = manager(&client).read().await.expect("read");
    for result in [add_level(&client, "db.pool").await, manager(&client).unset("levels.db.engine").await] {
        let error = result.expect_err("`db` would be a map");
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains(ADVICE), "{error}");
    }
    assert_eq!(manager(&client).read().await.expect("read"), before);

    manager(&client).set("levels", &before.levels).await.expect("set");
    add_level(&client, "db.pool").await.expect("update");
    manager(&client).unset("levels.db.engine").await.expect("unset");
    assert_eq!(json!(manager(&client).read().await.expect("read").levels), json!({"db.pool": "DEBUG"}));
}

#[tokio::test]
async fn the_writer_has_the_names_that_the_next_start_reads() {
    let (_server, client) = etcd_with("sites.example.com.port", "8443").await;
    let active = manager(&client).set("sites.example.com.maxConns", 5).await.expect("set");
    assert_eq!(manager(&client).read().await.expect("read"), active);
}

#[tokio::test]
async fn a_write_without_a_change_keeps_the_names_that_the_watch_has_reported_meanwhile() {
    let (_server, client) = etcd_with("sites.example.com.port", "1").await;
    let source = Arc::new(client.config_source("app").expect("a source"));
    let setup = Setup { name: "app".into(), source: Some(source), ..Setup::default() };
    let engine = Engine::new(setup, ()).expect("an engine");
    let values = Document::from_yaml("sites: {example: {com: {port: 1}}}").expect("YAML");
    let accept = async |candidate| drop(engine.accept(candidate, values.clone(), ()).await.expect("accepted"));
    let Ok(Step::Validate(read)) = engine.update(/* waits_for_turn */ true).await else { panic!("no step") };
    let Ok(Step::Change(newest, attempt)) = engine.accept(*read, values.clone(), ()).await else { panic!("no step") };
    let mut watch = engine.watch().expect("a watch");
    let mut next = async || tokio::time::timeout(WAIT_TIMEOUT, watch.next()).await.expect("a change").expect("valid");

    let Ok(Step::Validate(write)) = engine.write(&newest, *attempt, values.clone().into()).await else {
        panic!("no step")
    };
    put(&client, "sites.example.com.port", r#"1 # ["sites","example","com","port"]"#).await;
    let renamed = next().await;
    let with_new_names = renamed.document().raw();
    accept(renamed).await;
    accept(*write).await;
    assert_eq!(next().await.document().raw(), with_new_names);
}

#[tokio::test]
async fn a_mistyped_value_is_refused_without_advice_on_names() {
    let (_server, client) = etcd_with("sites.blog.port", "80").await;
    // etcd would return the maps as names with dots, which the type takes.
    for (path, value) in [
        ("levels.db", json!({"level": "INFO"})),
        ("sites.wiki.port", json!({"port": 443})),
        ("sites.blog.maxConns", json!("many")),
    ] {
        let error = manager(&client).set(path, value).await.expect_err(path);
        assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains(ADVICE), "{error}");
    }
}

#[tokio::test]
async fn an_update_that_adds_a_name_does_not_delete_the_longer_ones() {
    let (_server, client) = etcd_with("levels.db.engine", "INFO").await;
    let error = add_level(&client, "db").await.expect_err("it would replace `db.engine`");
    assert_eq!(error.kind(), ErrorKind::InvalidArgument, "{error}");
    assert_eq!(json!(manager(&client).read().await.expect("read").levels), json!({"db.engine": "INFO"}));
}
