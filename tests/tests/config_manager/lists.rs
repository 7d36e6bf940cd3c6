//! A changed list loses nothing that is stored, and stores nothing from another layer, such as overrides.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, Manager};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::Directory;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Pool {
    servers: Vec<Server>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    name: String,
    host: String,
}

fn pool(servers: &[(&str, &str)]) -> Pool {
    Pool { servers: servers.iter().map(|(name, host)| Server { name: (*name).into(), host: (*host).into() }).collect() }
}

const STORED: &str = "servers: [{name: a, host: p, version: 1.10}, {name: b, host: q, version: 2.20}]\n";

/// The stored document, with its values as they are written.
fn stored(directory: &Directory) -> String {
    Document::from_yaml(&directory.read()).unwrap().to_yaml()
}

fn normalized_yaml(yaml: &str) -> String {
    Document::from_yaml(yaml).unwrap().to_yaml()
}

#[tokio::test]
async fn items_that_change_and_move_keep_their_unknown_fields_as_written_or_nothing_is_stored() {
    let directory = Directory::with(STORED);
    let manager = Manager::new("app", Pool::default()).path(directory.path());
    let error = manager.update(|_| pool(&[("c", "r"), ("d", "s")])).await.unwrap_err();
    assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("\"servers\""), "{error}");
    assert_eq!(directory.read(), STORED);
    manager.update(|_| pool(&[("b", "r"), ("a", "s")])).await.unwrap();
    let expected = "servers: [{name: b, host: r, version: 2.20}, {name: a, host: s, version: 1.10}]";
    assert_eq!(stored(&directory), normalized_yaml(expected));
}

#[tokio::test]
async fn with_strict_defaults_items_keep_the_fields_that_the_default_items_lack() {
    let directory = Directory::with(STORED);
    let defaults = json!({"servers": [{"name": "", "host": ""}]});
    let manager = Manager::new("app", defaults).path(directory.path()).strict(true);
    manager.update(|_| json!({"servers": [{"name": "b", "host": "r"}]})).await.unwrap();
    assert_eq!(stored(&directory), normalized_yaml("servers: [{name: b, host: r, version: 2.20}]"));
}

#[tokio::test]
async fn a_list_from_a_higher_layer_does_not_replace_the_stored_one() {
    let directory = Directory::with(STORED);
    // "hush" stands for a secret value, which no error may show.
    let overrides = Document::from_json(r#"{"Servers": [{"name": "e", "host": "hush"}]}"#).unwrap();
    let manager = Manager::new("app", Pool::default()).path(directory.path()).overrides(overrides);
    for servers in [&[][..], &[("x", "hush")], &[("e", "hush"), ("x", "y")]] {
        let error = manager.update(|_| pool(servers)).await.unwrap_err();
        assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains("hush"), "{error}");
        assert_eq!(directory.read(), STORED);
    }
}

#[tokio::test]
async fn scalars_that_move_stay_as_they_were_written() {
    let directory = Directory::with("v: [1.10, 01234, NO, a]\n");
    let manager = Manager::new("app", json!({"v": []})).path(directory.path());
    manager.update(|_| json!({"v": ["a", false, 668, 1.1]})).await.unwrap();
    assert_eq!(stored(&directory), normalized_yaml("v: [a, NO, 01234, 1.10]"));
}
