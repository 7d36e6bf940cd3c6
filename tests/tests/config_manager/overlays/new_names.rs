//! Names with dots that only a higher layer has. Each may also be a path into a lower value.

use std::collections::BTreeMap;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, FileSource, Manager, Source};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Log, Server};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::fixtures::Directory;

/// The settings of a program with these defaults, the file `lower` and an overlay.
async fn read<T>(defaults: T, lower: &str, overlay: impl Source + 'static) -> Value
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let base = Directory::with(lower);
    json!(*Manager::new("app", defaults).path(base.path()).overlay(overlay).read().await.expect("read"))
}

/// Checks the lower file, the higher file and the result in each row.
async fn assert_merged<T>(defaults: T, rows: &[[&str; 3]])
where
    T: Clone + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    for [lower, upper, expected] in rows {
        let directory = Directory::with(upper);
        let merged = read(defaults.clone(), lower, FileSource::new(directory.path(), "app").expect("a source")).await;
        let expected = Document::from_yaml(expected).expect("YAML").to_json();
        assert_eq!(merged, serde_json::from_str::<Value>(&expected).expect("JSON"), "{upper} over {lower}");
    }
}

#[tokio::test]
async fn an_empty_entry_of_a_file_stays_beside_a_longer_name_with_a_map() {
    let rows = [
        ["a.com.au: {port: 1}", "a.com: {}", "{a.com: {}, a.com.au: {port: 1}}"],
        ["a.com.au: null", "a.com: {}", "{a.com: {}, a.com.au: null}"],
        // What `unset` leaves.
        ["sql.engine: INFO", "sql: {}", "sql.engine: INFO"],
    ];
    assert_merged(json!({}), &rows).await;
}

#[tokio::test]
async fn an_empty_entry_in_etcd_is_ignored_beside_a_longer_name() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let overlay = client.config_source("app").expect("a source");
    overlay.save(&Document::from_yaml("example.com: {}").expect("YAML")).await.expect("save");
    assert_eq!(read(json!({}), "example.com.au: {port: 1}", overlay).await, json!({"example.com.au": {"port": 1}}));
}

#[tokio::test]
async fn a_new_name_with_a_map_replaces_no_list_or_number_of_a_shorter_name() {
    let rows = [
        [
            "a.api: {handlers: [out]}",
            "a.api.handlers: {level: 1}",
            "{a.api: {handlers: [out]}, a.api.handlers: {level: 1}}",
        ],
        ["a.api: {level: 1}", "a.api.level: {level: 2}", "{a.api: {level: 1}, a.api.level: {level: 2}}"],
        ["a.com: {tls: {port: 1}}", "a.com.tls: none", "a.com: {tls: none}"],
    ];
    assert_merged(json!({}), &rows).await;
}

#[derive(Clone, Default, Deserialize, Serialize)]
struct Settings {
    sites: BTreeMap<String, Site>,
}

#[derive(Clone, Deserialize, Serialize)]
struct Site {
    port: u16,
}

#[tokio::test]
async fn a_new_entry_of_a_typed_map_keeps_its_whole_name() {
    let rows = [
        ["sites: {shop: {port: 1}}", "sites: {shop.eu: {port: 2}}", "sites: {shop: {port: 1}, shop.eu: {port: 2}}"],
        ["sites: {blog.old: {port: 1}}", "sites: {blog: {port: 2}}", "sites: {blog.old: {port: 1}, blog: {port: 2}}"],
        // These are still paths.
        ["sites: {shop: {port: 1}}", "sites: {shop.eu: {}}", "sites: {shop: {port: 1}}"],
        ["sites: {shop: {port: 1}}", "sites: {shop.port: 2}", "sites: {shop: {port: 2}}"],
        ["sites: {shop: {port: 1}}", "sites: {shop.colour: red}", "sites: {shop: {port: 1}}"],
        ["sites: {shop: {port: 1}}", "sites: {shop.eu.port: 2}", "sites: {shop: {port: 1}}"],
    ];
    assert_merged(Settings::default(), &rows).await;
}

/// Rows of the table in the documentation of `Manager`, each followed by its advice.
#[tokio::test]
async fn ambiguous_names_have_the_documented_result() {
    let rows = [
        ["shop: {port: 1}", "shop.eu.port: 2", "shop: {port: 1, eu.port: 2}"],
        ["{shop: {port: 1}, shop.eu: {port: 1}}", "shop.eu.port: 2", "{shop: {port: 1}, shop.eu: {port: 2}}"],
        ["{blog.internal: {}, blog: {port: 1}}", "blog: {port: 2}", "{blog.internal: {}, blog: {port: 2}}"],
        ["{}", "mail.port: 2", "mail.port: 2"],
        ["{}", "mail: {port: 2}", "mail: {port: 2}"],
    ];
    assert_merged(json!({}), &rows).await;
}

/// Why a program with these defaults refuses the file `lower` with an overlay.
async fn refusal<T>(defaults: T, lower: &str, overlay: impl Source + 'static) -> String
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let base = Directory::with(lower);
    let error = Manager::new("app", defaults).path(base.path()).overlay(overlay).read().await.err().expect(lower);
    assert_eq!(error.kind(), ErrorKind::Malformed);
    error.to_string()
}

#[tokio::test]
async fn a_map_keeps_its_name_where_no_type_decides() {
    #[derive(Clone, Default, Deserialize, Serialize)]
    struct Logging {
        all: Value,
    }
    for (lower, upper) in [
        ("django: {level: 1}", "django.request: {level: 2}"),
        ("django: {level: 1}", "django.db.backends: {}"),
        ("a: {b: {level: 1}}", "a.b.c: {level: 2}"),
        ("blog.internal: {port: 1}", "blog: {port: 2}"),
    ] {
        let row = [lower, upper, &format!("{lower}, {upper}")].map(|entries| format!("all: {{{entries}}}"));
        let rows = [row.each_ref().map(String::as_str)];
        assert_merged(json!({}), &rows).await;
        assert_merged(Logging::default(), &rows).await;
    }
    // The field shows that this is a path.
    assert_merged(Logging::default(), &[["all: {a: 1}", "all.db: {b: 2}", "all: {a: 1, db: {b: 2}}"]]).await;
}

#[tokio::test]
async fn a_map_reaches_the_lower_value_with_its_path() {
    let rows = [
        ["{a: {x: 1}, a.b: {}}", "a.b: {x: 2}", "{a: {x: 1}, a.b: {x: 2}}"],
        ["db: {pool: {size: 1}}", "db.pool: {idle: 2}", "db: {pool: {size: 1, idle: 2}}"],
        ["db: {pool: null}", "db.pool: {idle: 2}", "db: {pool: {idle: 2}}"],
        ["db: {pool.size: 1}", "db.pool: {size: 2, idle: 2}", "db: {pool.size: 2, pool.idle: 2}"],
        ["db: {port: 1}", "db.timeout: 3", "db: {port: 1, timeout: 3}"],
        ["cluster.name: a", "cluster: {routing: x}", "{cluster.name: a, cluster.routing: x}"],
        ["a.com: {port: 1}", "a: {org: {port: 2}}", "{a.com: {port: 1}, a.org: {port: 2}}"],
    ];
    assert_merged(json!({}), &rows).await;
}

#[tokio::test]
async fn a_map_in_etcd_keeps_its_exact_name() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let overlay = || client.config_source("app").expect("a source");
    let save = async |yaml| overlay().save(&Document::from_yaml(yaml).expect("YAML")).await.expect("save");
    save("a.b: {x: 2}").await;
    assert_eq!(read(json!({}), "a: {x: 1}", overlay()).await, json!({"a": {"x": 1}, "a.b": {"x": 2}}));
    // What `unset` leaves of it.
    save("a.b: {}").await;
    assert_eq!(read(json!({}), "a: {x: 1}", overlay()).await["a"]["x"], 1);
    save("a: {x: 2}").await;
    assert_eq!(read(json!({}), "a.b: {x: 1}", overlay()).await, json!({"a": {"x": 2}, "a.b": {"x": 1}}));
}

#[tokio::test]
async fn a_map_in_etcd_replaces_only_values_that_are_empty_declared_or_not_read() {
    #[derive(Default, Deserialize, Serialize)]
    struct Program {
        weights: BTreeMap<String, Value>,
        retry: Value,
    }
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let overlay = || client.config_source("app").expect("a source");
    let save = async |yaml| overlay().save(&Document::from_yaml(yaml).expect("YAML")).await.expect("save");
    // A capital gives the value an exact name.
    for upper in ["weights: {example: {com: 9}}", "weights: {example: {Com: 9}}"] {
        save(upper).await;
        for value in ["high", "5", "false", "[a]"] {
            let lower = &format!("weights: {{example: {value}}}");
            for why in [refusal(json!({}), lower, overlay()).await, refusal(Program::default(), lower, overlay()).await]
            {
                assert!(why.to_lowercase().contains(r#"'weights."example.com"'"#), "{why}");
            }
        }
        for value in ["null", "''", "[]"] {
            let settings = read(json!({}), &format!("weights: {{example: {value}}}"), overlay()).await;
            assert!(settings["weights"]["example"].is_object());
        }
    }
    save("servers: {1: {port: 9}}").await;
    assert!(refusal(json!({}), "servers: [a, b]", overlay()).await.contains("set the list as a whole"));
    save("{retry: {attempts: 5}, other: {a: {b: 1}}}").await;
    assert_eq!(read(Program::default(), "{retry: 3, other: {a: 1}}", overlay()).await["retry"], json!({"attempts": 5}));
}

#[tokio::test]
async fn a_declared_field_gets_a_map_in_place_of_a_string_without_a_warning() {
    #[derive(Clone, Default, Deserialize, Serialize)]
    struct Model {
        device: Value,
    }
    let log = Log::capture("warn");
    assert_merged(Model::default(), &[["device: auto", "device: {encoder: 0}", "device: {encoder: 0}"]]).await;
    let upper = "v1.5: {device: {encoder: 0}}";
    assert_merged(BTreeMap::<String, Model>::new(), &[["v1.5: {device: auto}", upper, upper]]).await;
    assert_eq!(log.text(), "");
}

#[tokio::test]
async fn a_map_of_indexes_in_place_of_a_list_with_items_gets_one_warning() {
    let log = Log::capture("warn");
    let base = Directory::with("{servers: [a, b], empty: [], named: [a]}");
    let overlay = Directory::with("{servers: {1: c}, empty: {1: c}, named: {1: c, first: d}}");
    let source = FileSource::new(overlay.path(), "app").expect("a source");
    let manager = Manager::new("app", json!({})).path(base.path()).overlay(source);
    for _ in 0..2 {
        assert_eq!(manager.read().await.expect("read")["servers"], json!({"1": "c"}));
    }
    assert_eq!((log.lines(&["WARN"]).len(), log.lines(&["servers", "as a whole"]).len()), (1, 1), "{}", log.text());
}
