//! Sections that etcd has in several spellings. Python has the property test.

use std::collections::BTreeMap;

use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Pool {
    port: u16,
    max_size: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Settings {
    data_source: Pool,
    time_out: Option<Pool>,
    timeout: Option<Pool>,
    users: BTreeMap<String, Pool>,
}

fn pool(port: u16, max_size: u16) -> Pool {
    Pool { port, max_size }
}

#[tokio::test]
async fn the_spellings_of_a_field_are_one_section_and_other_names_stay_apart() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    let entries = [("a-b".to_owned(), pool(1, 0)), ("a_b".to_owned(), pool(0, 2))];
    for (stored, expected) in [
        (
            "{datasource: {port: 1}, data_source: {max_size: 2}}",
            Settings { data_source: pool(1, 2), ..Settings::default() },
        ),
        ("timeout.port: 1", Settings { timeout: Some(pool(1, 0)), ..Settings::default() }),
        (
            "{time_out: {port: 1}, timeout: {max_size: 2}}",
            Settings { time_out: Some(pool(1, 0)), timeout: Some(pool(0, 2)), ..Settings::default() },
        ),
        ("users: {a-b: {port: 1}, a_b: {max_size: 2}}", Settings { users: entries.into(), ..Settings::default() }),
    ] {
        source.save(&Document::from_yaml(stored).expect("YAML")).await.expect("save");
        let with_defaults = Manager::new("app", Settings::default()).source(source.clone());
        assert_eq!(*with_defaults.read().await.expect(stored), expected, "{stored}");
        let without = Manager::<Settings>::without_defaults("app").source(source.clone()).load().await.expect(stored);
        assert_eq!(*without.get(), expected, "{stored}");
    }
}

#[tokio::test]
async fn without_a_type_only_sections_with_a_name_of_the_default_are_joined() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    let twins = json!({"email": {"a": 1}, "e_mail": {"a": 2}});
    let loggers = json!({"my_app": "INFO", "my_app.web": "WARN", "myapp.db": "DEBUG"});
    for (defaults, stored, expected) in [
        (json!({"e_mail": {"a": 0}}), &twins, &json!({"e_mail": {"a": 2}})),
        (json!({"e_mail": {}}), &twins, &twins),
        (json!({"e_mail": null}), &twins, &twins),
        (json!({"my_app": "INFO"}), &loggers, &loggers),
    ] {
        source.save(&Document::from_serialize(stored).expect("a map")).await.expect("save");
        let read = Manager::new("app", defaults.clone()).source(source.clone()).read().await;
        assert_eq!(*read.expect("read"), *expected, "{defaults}");
    }
}
