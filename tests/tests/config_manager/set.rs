//! `set` and `unset`: changes of one value.

use std::sync::Mutex;

use gocore_etcd_core::config::{Document, HistoryOptions, Manager};
use gocore_etcd_core::{ErrorKind, Range};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;
use serde_json::{Value, json};

use crate::fixtures::{Directory, HandlerCalls, manager, settings};

#[tokio::test]
async fn only_that_value_changes_and_it_keeps_its_stored_name() {
    let base = Directory::with("# limits\nMaxConnections: 5 # per host\nversion: 1.10\n");
    let manager = manager(settings("a", 80)).path(base.path());
    let calls = HandlerCalls::of(&manager);
    assert_eq!(manager.set("max-connections", 6).await.expect("set").max_connections, 6);
    assert_eq!(manager.set("SERVER.Port", 81).await.expect("set").server.port, 81);
    assert_eq!(base.read(), "# limits\nMaxConnections: 6 # per host\nversion: 1.10\nserver:\n  port: 81\n");
    manager.set("version", 1.1).await.expect("set");
    assert_eq!(manager.unset("server").await.expect("unset").server.port, 80);
    manager.unset("server.port").await.expect("it has its default");
    assert_eq!(base.read(), "# limits\nMaxConnections: 6 # per host\nversion: 1.1\n");
    assert_eq!([calls.next().await, calls.next().await, calls.next().await], ["80 -> 80", "80 -> 81", "81 -> 80"]);
    assert_eq!(manager.unset("server.prot").await.expect_err("misspelled").kind(), ErrorKind::NotFound);
}

#[tokio::test]
async fn items_and_names_with_dots_are_found_in_the_defaults() {
    let base = Directory::empty();
    let defaults = json!({"servers": [{"port": 1}, {"port": 2}], "levels": {"org.app": "info"}, "other": 1});
    let manager = Manager::new("app", defaults).source(base.optional_file());
    manager.unset("other").await.expect("unset");
    assert!(!base.path().join("app.yaml").exists());
    manager.set("servers[1].port", 3).await.expect("an item");
    manager.set("servers.2", json!({"port": 4})).await.expect("a new item");
    manager.unset("servers.0").await.expect("unset");
    manager.set("levels.org.web", "warn").await.expect("set");
    manager.set(r"labels.k8s\.io/os", "linux").await.expect("set");
    let stored = "{servers: [{port: 3}, {port: 4}], levels: {org.web: warn}, labels: {k8s.io/os: linux}}";
    assert_eq!(Document::from_yaml(&base.read()).expect("YAML"), Document::from_yaml(stored).expect("YAML"));
}

#[tokio::test]
async fn a_refused_value_is_not_stored_even_if_a_higher_layer_hides_it() {
    let base = Directory::with("host: b\n");
    let overrides = Document::from_yaml("server: {port: 9}").expect("YAML");
    let (plain, hidden) = (manager(settings("a", 80)), manager(settings("a", 80)).overrides(overrides));
    for (manager, port) in [(plain.path(base.path()), 81), (hidden.path(base.path()), 9)] {
        base.write("host: b\n");
        for (path, value) in
            [("server.port", json!(0)), ("server.port", json!("hush")), ("host.x", json!(1)), ("a..b", json!(1))]
        {
            let error = manager.set(path, value).await.expect_err(path);
            assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains("hush"), "{error}");
        }
        let error = manager.set_with_message("host", "c", "why").await.expect_err("a file has no history");
        assert!(error.to_string().contains("message"), "{error}");
        assert_eq!((base.read().as_str(), manager.last_error().is_none()), ("host: b\n", true));
        assert_eq!(manager.set("server.port", 81).await.expect("set").server.port, port);
        assert_eq!(base.read(), "host: b\nserver:\n  port: 81\n");
    }
}

#[tokio::test]
async fn a_stored_value_that_is_refused_can_be_repaired() {
    let base = Directory::with("server: {port: 1}\n");
    let manager = manager(settings("a", 80)).path(base.path());
    manager.read().await.expect("read");
    for (wrong, way) in [("0", "set"), ("{a: 1}", "set"), ("x", "unset")] {
        base.write(&format!("server: {{port: {wrong}}}\n"));
        assert_eq!(manager.read().await.expect_err("refused").kind(), ErrorKind::Malformed);
        match way {
            "set" => drop(manager.set("server.port", 2).await.expect(way)),
            _ => drop(manager.unset("server.port").await.expect(way)),
        }
        assert!(manager.last_error().is_none());
        manager.read().await.expect("repaired");
    }
}

#[tokio::test]
async fn the_result_is_validated_again_if_somebody_else_saves_meanwhile() {
    let base = Directory::with("{min: 1, max: 9}\n");
    let (file, other) = (base.path().join("app.yaml"), Mutex::new(Some("{min: 1, max: 4}\n")));
    let manager = Manager::new("app", json!({})).path(base.path()).validate(move |new: &Value| {
        other.lock().expect("a lock").take().inspect(|text| std::fs::write(&file, text).expect("written"));
        if new["min"].as_i64() <= new["max"].as_i64() { Ok(()) } else { Err("min: is above max") }
    });
    assert_eq!(manager.set("min", 5).await.expect_err("above the new max").kind(), ErrorKind::InvalidArgument);
    assert_eq!(base.read(), "{min: 1, max: 4}\n");
}

#[tokio::test]
async fn in_etcd_no_change_is_lost_other_keys_stay_and_the_history_has_the_message() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    client.kv().put("/go-core/config/app/Other", "{a: 01}").await.expect("put");
    let source = client.config_source("app").expect("a source").with_history(HistoryOptions::default()).expect("valid");
    let set = async |n: i32| {
        let manager = Manager::new("app", json!({})).source(client.config_source("app").expect("a source"));
        manager.set(&format!("n{n}"), n).await.expect("set");
    };
    futures_util::future::join_all((0..6).map(set)).await;
    let manager = Manager::new("app", json!({})).source(source.clone());
    manager.set_with_message("n0", 7, "more").await.expect("set");
    let active = manager.unset_with_message("n1", "less").await.expect("unset");
    assert_eq!(*active, json!({"other": {"a": 1}, "n0": 7, "n2": 2, "n3": 3, "n4": 4, "n5": 5}));
    let keys = client.kv().list(Range::prefix("/go-core/config/app/Other")).await.expect("list").kvs;
    assert_eq!(&keys[0].value[..], b"{a: 01}");
    let history = source.history().await.expect("history");
    let last: Vec<_> = history.iter().rev().take(2).map(|it| format!("{}: {}", it.action, it.message)).collect();
    assert_eq!(last, ["unset n1: less", "set n0: more"]);
}
