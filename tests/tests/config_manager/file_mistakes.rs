//! A slip in a file loses nothing, and is named.

use std::collections::BTreeMap;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, FileSource, Manager, Source};
use gocore_etcd_tests::{Log, eventually};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::{Directory, HandlerCalls, WAIT_TIMEOUT, manager, settings};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Shop {
    max_conns: u32,
    workers: u32,
    db: Database,
    tls: Option<Tls>,
    replicas: Vec<Database>,
    limits: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Database {
    host: String,
    port: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Tls {
    cert: String,
}

fn shop(directory: &Directory) -> Manager<Shop> {
    Manager::new("app", Shop::default()).path(directory.path())
}

fn capture_warnings() -> Log {
    Log::capture("gocore_etcd_core=warn")
}

/// The warnings of two reads of a file.
async fn warnings_about(text: &str) -> Vec<String> {
    let (log, directory) = (capture_warnings(), Directory::with(text));
    let manager = shop(&directory);
    manager.read().await.expect(text);
    manager.read().await.expect(text);
    log.lines(&["WARN"])
}

async fn assert_one_warning(text: &str, expected: &str) {
    let warnings = warnings_about(text).await;
    assert!(matches!(&warnings[..], [one] if one.contains(expected)), "{text:?}: {warnings:?}");
}

#[tokio::test]
async fn a_watch_keeps_its_settings_while_the_file_is_not_valid_as_a_whole() {
    let directory = Directory::with("host: a\nserver: {port: 1}\n");
    let manager = manager(settings("default", 80)).path(directory.path());
    manager.start_watch().await.expect("a watch");
    let calls = HandlerCalls::of(&manager);
    directory.write(" host: b\nserver: {port: 1}\n");
    let error = calls.next().await;
    assert!(error.contains("line 2") && error.contains("the first line may be indented"), "{error}");
    assert_eq!(*manager.get(), settings("a", 1));
    assert_eq!(manager.set("host", "c").await.expect_err("refused").kind(), ErrorKind::Malformed);
    assert_eq!(directory.read(), " host: b\nserver: {port: 1}\n");
}

#[tokio::test]
async fn a_watched_file_with_only_blanks_counts_as_missing() {
    let directory = Directory::with("port: 1\n");
    let file = directory.path().join("app.yaml");
    for blanks in [&b"\n"[..], b"\xef\xbb\xbf \t\r\n", b"\xff\xfe\r\0\n\0"] {
        std::fs::write(&file, blanks).expect("written");
        let mut watch = FileSource::new(directory.path(), "app").and_then(|source| source.watch()).expect("a watch");
        assert_eq!(watch.next().await.expect("a change").document, None, "{blanks:?}");
    }
}

#[tokio::test]
async fn a_watched_file_that_loses_its_values_gets_a_warning_unless_it_says_so() {
    for (before, after, warnings) in [("port: 1", "# port: 1\n", 1), ("port: 1", "---\n", 1), ("port: 1", "{}\n", 0)] {
        let (log, directory) = (capture_warnings(), Directory::with(before));
        let mut watch = FileSource::new(directory.path(), "app").and_then(|source| source.watch()).expect("a watch");
        watch.next().await.expect("the first document");
        directory.write(after);
        let emptied = async { while watch.next().await.expect("a change").document != Some(Document::default()) {} };
        tokio::time::timeout(WAIT_TIMEOUT, emptied).await.expect("the empty document");
        assert_eq!(log.lines(&["WARN", "has no values"]).len(), warnings, "{after:?}: {}", log.text());
    }
}

#[tokio::test]
async fn a_file_with_text_that_is_not_read_is_neither_used_nor_changed() {
    for (text, line) in [
        ("db: {port: 1}\n---\ndb: {port: 2}\n", "line 2"),
        ("---\n# A header.\n---\ndb: {port: 1}\n", "line 3"),
        ("db:\n  host: a\ndb:\n  port: 1\n", "line 3"),
        ("workers: 1\ndb: {host: !Tq7mz }\n", "line 2"),
        ("{}\ndb: {port: 1}\n", "line 2"),
        ("common: &common {port: 1}\ndb:\n  port: 2\n  <<: *common\n", "line 3"),
    ] {
        let directory = Directory::with(text);
        let (manager, source) = (shop(&directory), FileSource::new(directory.path(), "app").expect("a source"));
        let saved = source.save(&Document::default()).await.err();
        for error in [manager.read().await.err(), manager.set("db.port", 7).await.err(), saved] {
            let error = error.expect(text);
            assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains(line), "{text:?}: {error}");
        }
        assert_eq!(directory.read(), text);
    }
}

#[tokio::test]
async fn a_write_that_would_set_a_field_twice_is_refused() {
    let directory = Directory::with("DB.port: 2\n");
    let manager = shop(&directory);
    let update = |shop: &Shop| Shop { db: Database { host: "a".to_owned(), port: 2 }, ..shop.clone() };
    for written in [manager.set("replicas", json!([{"port": 1, "Port": 2}])).await, manager.update(update).await] {
        assert_eq!(written.expect_err("refused").kind(), ErrorKind::InvalidArgument);
        assert_eq!(directory.read(), "DB.port: 2\n");
    }
}

#[tokio::test]
async fn a_program_without_a_type_can_write_both_spellings_that_it_gets() {
    let directory = Directory::with("env: {HTTP_PROXY: a, http_proxy: a}\n");
    let manager = Manager::new("app", json!({"env": {"HTTP_PROXY": ""}})).path(directory.path());
    let both = |upper: &str, lower: &str| json!({"env": {"HTTP_PROXY": upper, "http_proxy": lower}});
    assert_eq!(*manager.set("env.http_proxy", "b").await.expect("set"), both("a", "b"));
    assert_eq!(*manager.set("env.HTTP_PROXY", "c").await.expect("set"), both("c", "b"));
    assert_eq!(*manager.update(|_| both("d", "e")).await.expect("updated"), both("d", "e"));
    assert_eq!(*manager.unset("env.http_proxy").await.expect("unset"), json!({"env": {"HTTP_PROXY": "d"}}));
    assert_eq!(*manager.set("env", &both("f", "g")["env"]).await.expect("set"), both("f", "g"));
    assert_eq!(*manager.unset("env").await.expect("unset"), json!({"env": {"HTTP_PROXY": ""}}));
}

#[tokio::test]
async fn a_program_without_a_type_refuses_the_spellings_that_it_would_lose() {
    for text in ["db: {host: a}\nDB: {port: 2}\n", "db.port: 1\ndb: {port: 2}\n", "db: {PORT: 1, Port: 2}\n"] {
        let directory = Directory::with(text);
        let manager = Manager::new("app", json!({"db": {"host": "", "port": 1}})).path(directory.path());
        assert_eq!(manager.read().await.expect_err(text).kind(), ErrorKind::Malformed);
        manager.set("db.host", "b").await.expect_err(text);
        assert_eq!(directory.read(), text);
    }
}

#[tokio::test]
async fn two_spellings_of_a_field_are_refused_with_both_lines() {
    for (text, expected) in [
        ("max_conns: 1\nmax-conns: 2\n", r#""max-conns" in line 2 and "max_conns" in line 1"#),
        ("db.port: 1\ndb:\n  port: 2\n", r#""db.port" in line 3 and "db\.port" in line 1"#),
        ("db: {host: a}\nDB: {port: 1}\n", r#""DB" in line 2 and "db" in line 1"#),
        ("db: {host: a}\nDB.port: 1\n", r#""DB\.port" in line 2 and "db" in line 1"#),
        ("limits.a: 1\nlimits:\n  a: 2\n", r#""limits.a" in line 3 and "limits\.a" in line 1"#),
        ("replicas:\n- {}\n- port: 1\n  Port: 2\n", r#""replicas.1.Port" in line 4 and "replicas.1.port" in line 3"#),
    ] {
        let directory = Directory::with(text);
        let error = shop(&directory).read().await.expect_err(text);
        assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains(expected), "{text:?}: {error}");
    }
}

#[tokio::test]
async fn a_name_that_has_slipped_by_one_level_gets_one_warning() {
    for (text, expected) in [
        ("db:\nhost: a\n", r#"line 2: "host" is no known setting, but "db.host" is"#),
        ("db:\n  host: a\n  workers: 8\n", r#"line 3: "db.workers" is no known setting, but "workers" is"#),
        ("DB:\n  host: a\n  tls:\n    cert: c\n", r#"line 3: "db.tls" is no known setting, but "tls" is"#),
        ("tls:\ncert: c\n", r#"line 2: "cert" is no known setting, but "tls.cert" is"#),
        (
            "replicas:\n- host: a\n  workers: 8\n",
            r#"line 3: "replicas.0.workers" is no known setting, but "workers" is"#,
        ),
    ] {
        assert_one_warning(text, expected).await;
    }
}

#[tokio::test]
async fn a_correct_file_gets_no_warning() {
    for text in [
        "db.port: 1\ndb: {host: a}\nMax-Conns: 2\n",
        "limits: {a-b: 1, a_b: 2, A_B: 3, workers: 4}\n",
        "mailer: {host: a, workers: 2, Workers: 3}\n",
        "host: {name: of another program}\n",
        "db: {workers: of another program}\n",
        "port: 80\ndb: {port: 1}\nreplicas: [{host: a}]\n",
        "host: for another program\ndb: {host: a}\n",
        "port: &port 1\nmailer: {port: *port}\n",
        "common: &common {port: 1, workers: 2}\ndb:\n  <<: *common\n  port: 2\n",
        "common: &common {port: 1}\ndb:\n  port: 1\n  <<: *common\n",
        "  db: {host: a}\n  workers: 2\n",
    ] {
        assert_eq!(warnings_about(text).await, [""; 0], "{text:?}");
    }
}

#[tokio::test]
async fn a_section_has_slipped_only_if_it_shares_a_name_with_the_known_one() {
    let defaults = json!({"server": {"global": {"scrape_interval": "1m", "tls": {"cert": ""}}, "labels": {}}});
    for (text, warnings) in [
        ("global: {image_registry: a}\n", 0),
        ("global: {}\n", 0),
        ("global: {image_registry: a, scrapeInterval: 5m}\n", 1),
        ("global: {tls.cert: a}\n", 1),
        ("labels: {team: a}\n", 1),
    ] {
        let (log, directory) = (capture_warnings(), Directory::with(text));
        Manager::new("app", defaults.clone()).path(directory.path()).read().await.expect(text);
        assert_eq!(log.lines(&["WARN", "indentation may be wrong"]).len(), warnings, "{text:?}: {}", log.text());
    }
}

#[tokio::test]
async fn a_watch_refuses_a_new_line_of_an_overlay_that_changes_nothing_until_it_is_removed() {
    let (base, overlay) = (Directory::with("{}"), Directory::with("db.port: 1\n"));
    let source = FileSource::new(overlay.path(), "app").expect("a source");
    let manager = Manager::new("app", json!({"db": {"port": 0}})).path(base.path()).overlay(source);
    manager.start_watch().await.expect("a watch");
    for port in [1, 3] {
        overlay.write(&format!("db.port: {port}\ndb: {{port: 2}}\n"));
        let error = eventually(WAIT_TIMEOUT, "the refusal", async || manager.last_error()).await;
        assert!(error.to_string().contains("two spellings"), "{error}");
        assert_eq!(*manager.get(), json!({"db": {"port": 1}}));
        overlay.write(&format!("db.port: {port}\n"));
        eventually(WAIT_TIMEOUT, "the repair", async || manager.last_error().is_none().then_some(())).await;
        assert_eq!(*manager.get(), json!({"db": {"port": port}}));
    }
}
