//! Configuration that one program saves and another loads. An `Agent` is such a program, controlled by JSON commands.

use std::fs;

use futures_util::FutureExt;
use gocore_etcd_core::config::{Document, HistoryOptions, Map};
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::Agent;
use serde_json::{Value, json};

use crate::runner::{self, Scenario, Setup, WAIT_TIMEOUT, is_go, request, send, until_idle};

const SCENARIOS: &[Scenario] = &[
    ("every kind of value", |setup| every_kind_of_value(setup).boxed_local()),
    ("more than 128 values", |setup| many_values(setup).boxed_local()),
    ("a watch", |setup| watch_changes(setup).boxed_local()),
    ("settings from a file and from etcd", |setup| file_with_overlay(setup).boxed_local()),
    ("a rollback", |setup| rollback(setup).boxed_local()),
    ("an empty configuration", |setup| empty_configuration(setup).boxed_local()),
    ("a start before anything is stored", |setup| first_start(setup).boxed_local()),
];

/// Values that other YAML readers might take for another type, or write differently.
const VALUES: &str = r##"{
    "words": {"yes": "yes", "no": "No", "on": "on", "off": "OFF", "y": "y", "n": "N", "true": "true", "null": "null", "tilde": "~"},
    "numbers": {"octal": "010", "thousand": "1_000", "exponent": "1e3", "inf": ".inf", "hex": "0x1F", "binary": "0b1", "version": "1.10",
        "time": "12:30:45", "date": "2001-12-14", "minus": "-", "plus": "+1"},
    "texts": {"empty": "", "space": " ", "around": "  a  ", "line": "a\nb", "indented": " a\n  b", "tab": "\ta", "hash": "a # b",
        "colon": "a: b", "item": "- a", "merge": "<<", "signs": "&a *b !c %d @e `f |g >h", "quotes": "\"'\\", "unicode": "é🦀\u0085\u2028\ufeff",
        "control": "a\u0001\u0007\u001b\u007fb", "return": "a\r\nb", "document": "---\na\n..."},
    "whole": {"zero": 0, "min": -9223372036854775808, "max": 9223372036854775807, "unsigned": 18446744073709551615},
    "floats": {"tenth": 0.1, "large": 1e21, "tiny": 5e-324, "huge": 1.7976931348623157e308, "inf": {"$float": "inf"}, "minus": {"$float": "-inf"},
        "nan": {"$float": "nan"}},
    "others": {"yes": true, "no": false, "nothing": null},
    "lists": {"empty": [], "lists": [[1, [2, []]], ["yes", "~", ""]], "maps": [{"a": 1, "B": {"c": [], "010": "010"}}, {}]},
    "Upper": {"CASE": "Text"}, "ΟΔΟΣ": 1, "with space": {"and/slash": 2},
    "lost": {"last_lines": "a\n\n", "float": 1000.0, "minus_zero": -0.0, "map": {}}
}"##;

/// Values that the Go package go-core/etcd changes when it saves them: newlines at the end of a string, floats without
/// a fraction, -0.0, and empty maps.
const CHANGED_BY_GO: [&str; 4] = ["lost.last_lines", "lost.float", "lost.minus_zero", "lost.map"];

#[tokio::test]
async fn configuration_is_shared_with_go_programs() {
    runner::run(SCENARIOS).await;
}

async fn save(agent: &mut Agent, document: &str) {
    request(agent, json!({"do": "save_config", "name": "app", "document": document}), "saved").await;
}

async fn load(agent: &mut Agent) -> Map {
    flat(&request(agent, json!({"do": "load_config", "name": "app"}), "config").await.body["document"])
}

fn flat(document: &Value) -> Map {
    let json = document.as_str().unwrap_or_else(|| panic!("no document: {document}"));
    Document::from_json(json).unwrap_or_else(|error| panic!("{error}: {json}")).flat()
}

/// Each value comes back with its type. Both programs read the same, also for the values that the
/// Go package has changed.
async fn every_kind_of_value(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    // An old document of the other program. The next save must remove all of it.
    save(&mut second, r#"{"old": 1, "words": "old"}"#).await;
    save(&mut first, VALUES).await;
    let (mut own, mut loaded) = (load(&mut first).await, load(&mut second).await);
    let mut expected = flat(&VALUES.into());
    if is_go(setup.first) {
        for path in CHANGED_BY_GO {
            let (expected, own, loaded) = (expected.remove(path), own.remove(path), loaded.remove(path));
            assert_eq!(loaded, own, "{path}: this library reads what the Go package reads");
            assert_ne!(own, expected, "{path}: a defect of the Go package has gone");
        }
    }
    let different = |read: &Map| -> Vec<_> {
        let paths = expected.keys().chain(read.keys().filter(|path| !expected.contains_key(*path)));
        paths
            .filter(|path| expected.get(*path) != read.get(*path))
            .map(|path| (path.clone(), read.get(path).cloned()))
            .collect()
    };
    assert_eq!(
        (different(&own), different(&loaded)),
        (Vec::new(), Vec::new()),
        "read by the one that saved, by the other"
    );
}

/// More values than the 128 operations that etcd accepts in one transaction without nesting. The Go package deletes the
/// old document, and then cannot save the new one.
async fn many_values(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    save(&mut first, r#"{"old": 1}"#).await;
    let values: Vec<_> = (0..200).map(|n| format!(r#""k{n}":{n}"#)).collect();
    let document = format!("{{{}}}", values.join(","));
    if is_go(setup.first) {
        request(&mut first, json!({"do": "save_config", "name": "app", "document": document}), "failed").await;
        let nothing = request(&mut second, json!({"do": "load_config", "name": "app"}), "failed").await;
        assert_eq!(nothing.body["kind"], "NotFound", "a defect of the Go package has gone");
        return;
    }
    save(&mut first, &document).await;
    assert_eq!(load(&mut second).await, flat(&document.into()));
}

/// A watch reports only whole documents, in their order and up to the last one, and never that there is none.
async fn watch_changes(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    let document = |n: u32| format!(r#"{{"a": {n}, "b": {{"c": {n}, "d": [{n}]}}}}"#);
    save(&mut first, &document(0)).await;
    send(&mut second, json!({"do": "watch_config", "name": "app"}));
    until_idle(&mut second).await;
    let last = 10;
    for n in 1..=last {
        save(&mut first, &document(n)).await;
    }
    let mut reported = 0;
    while reported < last {
        let seen = flat(&second.expect("config", WAIT_TIMEOUT).await.body["document"]);
        let n = (reported..=last).find(|n| seen == flat(&document(*n).into()));
        reported = n.unwrap_or_else(|| panic!("after document {reported} it reports {seen:?}"));
    }
}

async fn expect_change(agent: &mut Agent, old: &str, new: &str) {
    let changed = agent.expect("changed", WAIT_TIMEOUT).await.body;
    assert_eq!((&changed["old"], &changed["new"]), (&json!(old), &json!(new)));
}

/// A program follows the settings that another program saves on top of its file. It reports each change once, and never
/// applies an invalid document.
async fn file_with_overlay(setup: Setup) {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("app.yaml"), "greeting: file\nport: 80\nlabels:\n  zone: a\n").expect("written");
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    save(&mut first, r#"{"port": 81, "labels": {}}"#).await;
    let configured =
        request(&mut second, json!({"do": "configure", "name": "app", "path": dir.path()}), "configured").await;
    assert_eq!(configured.body["settings"], "greeting file, port 81");
    expect_change(&mut second, "greeting hello, port 80", "greeting file, port 81").await;

    save(&mut first, r#"{"greeting": "\"yes\"", "port": 82}"#).await;
    expect_change(&mut second, "greeting file, port 81", "greeting \"yes\", port 82").await;
    save(&mut first, r#"{"port": 70000}"#).await;
    if !is_go(setup.second) {
        second.expect("refused", WAIT_TIMEOUT).await;
    }
    save(&mut first, r#"{"port": 83}"#).await;
    expect_change(&mut second, "greeting \"yes\", port 82", "greeting file, port 83").await;
    if is_go(setup.second) {
        // An empty map in etcd hides the values that the file has in this map.
        assert_eq!(configured.body["labels"], json!({}), "a defect of the Go package has gone");
    }
}

/// One program saves a document. A mistaken save replaces it and records it in the history. Another program must see
/// the rollback as one change.
async fn rollback(setup: Setup) {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("app.yaml"), "greeting: file\nport: 80\n").expect("written");
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    save(&mut first, r#"{"port": 81}"#).await;
    request(&mut second, json!({"do": "configure", "name": "app", "path": dir.path()}), "configured").await;
    expect_change(&mut second, "greeting hello, port 80", "greeting file, port 81").await;
    until_idle(&mut second).await;
    let client =
        Client::connect(ClientConfig::new([setup.server.endpoint()]).prefix(&setup.prefix)).await.expect("connect");
    let source =
        client.config_source("app").and_then(|source| source.with_history(HistoryOptions::default())).expect("source");
    source.save(&Document::from_yaml("{greeting: wrong, port: 1}").expect("YAML")).await.expect("save");
    expect_change(&mut second, "greeting file, port 81", "greeting wrong, port 1").await;
    source.rollback(None).await.expect("rollback");
    expect_change(&mut second, "greeting wrong, port 1", "greeting file, port 81").await;
}

/// `--rollback-if-refused` undoes a first change by saving `{}`. A program starts from that, and returns to it.
async fn empty_configuration(setup: Setup) {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("app.yaml"), "greeting: file\nport: 80\n").expect("written");
    let config = ClientConfig::new([setup.server.endpoint()]).prefix(&setup.prefix);
    let source = Client::connect(config).await.expect("connect").config_source("app").expect("source");
    source.save(&Document::default()).await.expect("save");
    let mut second = setup.start(setup.second).await;
    request(&mut second, json!({"do": "configure", "name": "app", "path": dir.path()}), "configured").await;
    expect_change(&mut second, "greeting hello, port 80", "greeting file, port 80").await;
    until_idle(&mut second).await;
    source.save(&Document::from_yaml("port: 81").expect("YAML")).await.expect("save");
    expect_change(&mut second, "greeting file, port 80", "greeting file, port 81").await;
    source.save(&Document::default()).await.expect("save");
    expect_change(&mut second, "greeting file, port 81", "greeting file, port 80").await;
}

/// A program starts without values in its file or in etcd, and then follows a document that has only one value.
async fn first_start(setup: Setup) {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("app.yaml");
    // The Go package creates the file.
    if !is_go(setup.second) {
        fs::write(&file, "{}").expect("written");
    }
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    request(&mut second, json!({"do": "configure", "name": "app", "path": dir.path()}), "configured").await;
    assert_eq!(
        fs::read_to_string(&file).expect("read") != "{}",
        is_go(setup.second),
        "only the Go package saves its defaults"
    );
    until_idle(&mut second).await;
    save(&mut first, r#"{"port": 81}"#).await;
    while second.expect("changed", WAIT_TIMEOUT).await.body["new"] != "greeting hello, port 81" {}
}
