//! Names that two layers spell differently, and that the program does not declare.

use gocore_etcd_core::config::{Document, FileSource, Manager};
use gocore_etcd_tests::Log;
use serde_json::{Value, json};

use crate::fixtures::Directory;

fn manager(defaults: Value, base: &Directory, overlay: &Directory) -> Manager<Value> {
    Manager::new("app", defaults).path(base.path()).overlay(FileSource::new(overlay.path(), "app").expect("a source"))
}

fn parse(yaml: &str) -> Value {
    Document::from_yaml(yaml).expect("YAML").to().expect("JSON")
}

#[tokio::test]
async fn without_defaults_a_name_without_separators_overrides_the_one_with_its_letters() {
    for (lower, upper, expected, warnings) in [
        ("my-db: {max_conns: 1}", "mydb: {MaxConns: 2}", "my-db: {max_conns: 2}", 0),
        ("my_db.max_conns: 1", "mydb: {maxconns: 2}", "my_db.max_conns: 2", 0),
        ("use_ipv6: 1", "useipv6: 2", "use_ipv6: 2", 0),
        ("maxconns: 1", "max_conns: 2", "{maxconns: 1, max_conns: 2}", 1),
        ("a-b: 1", "a_b: 2", "{a-b: 1, a_b: 2}", 1),
        ("{a-b: 1, a_b: 1}", "ab: 2", "{a-b: 1, a_b: 1, ab: 2}", 2),
        ("{a-b: 1, a_b: 1}", "a_b: 2", "{a-b: 1, a_b: 2}", 0),
        ("node-1: 1", "node1: 2", "{node-1: 1, node1: 2}", 1),
        ("s3_url: 1", "s3url: 2", "{s3_url: 1, s3url: 2}", 1),
        ("ip-1-12: 1", "ip-11-2: 2", "{ip-1-12: 1, ip-11-2: 2}", 0),
    ] {
        let (log, base, overlay) =
            (Log::capture("gocore_etcd_core=warn"), Directory::with(lower), Directory::with(upper));
        assert_eq!(*manager(json!({}), &base, &overlay).read().await.expect("read"), parse(expected));
        assert_eq!(log.lines(&["WARN"]).len(), warnings, "{expected}: {}", log.text());
    }
}

#[tokio::test]
async fn writes_keep_such_names_apart_and_store_no_value_of_the_overlay() {
    let (base, overlay) = (Directory::with("{max_conns: 1, a_b: 1}"), Directory::with("maxconns: 2"));
    let manager = manager(json!({}), &base, &overlay);
    manager.unset("ab").await.expect_err("there is no such name");
    manager.set("ab", 3).await.expect("set");
    manager.update(|_| json!({"max_conns": 2, "a_b": 4, "ab": 3})).await.expect("update");
    assert_eq!(parse(&base.read()), json!({"max_conns": 1, "a_b": 4, "ab": 3}));
}

#[tokio::test]
async fn names_that_stay_two_entries_get_one_warning_without_secrets() {
    let log = Log::capture("gocore_etcd_core=warn");
    let base = Directory::with("{flags: {new-checkout: true}, tokens: {hush-a: 1}}");
    let overlay = Directory::with("{flags: {newcheckout: false}, tokens: {hush_a: 1}}");
    let manager = manager(json!({"port": 1}), &base, &overlay);
    assert_eq!(manager.read().await.expect("read")["flags"], json!({"new-checkout": true, "newcheckout": false}));
    manager.set("port", 2).await.expect("set");
    assert_eq!(log.lines(&["WARN", "flags.new-checkout", "flags.newcheckout"]).len(), 1, "{}", log.text());
    assert!(!log.text().contains("hush"), "{}", log.text());
}
