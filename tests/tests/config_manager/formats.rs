//! A path may name the file, in YAML, JSON or TOML.

use std::fs;
use std::path::PathBuf;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, FileFormat, FileSource, Manager, Source};
use gocore_etcd_tests::Log;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::{Directory, HandlerCalls, manager, settings};

/// Files in which `PORT` stands for the port.
const FILES: [(&str, &str); 3] = [
    ("prod.yml", "# ours\nserver:\n  port: PORT # open\n"),
    ("appsettings.JSON", "{\r\n\t// ours\r\n\t\"Server\": {\"Port\": PORT}, \"x\": \"\\ud83d\\ude00\"\r\n}"),
    ("settings.toml", "\u{feff}# ours\n[server]\nport = PORT # open\n"),
];

fn write(directory: &Directory, name: &str, text: &str) -> PathBuf {
    let file = directory.path().join(name);
    fs::write(&file, text).expect("written");
    file
}

#[tokio::test]
async fn each_format_is_read_written_and_watched() {
    for (name, text) in FILES {
        let directory = Directory::empty();
        let file = write(&directory, name, &text.replace("PORT", "1"));
        let manager = manager(settings("a", 80)).path(&file);
        manager.start_watch().await.expect(name);
        let calls = HandlerCalls::of(&manager);
        manager.set("server.port", 2).await.expect(name);
        assert_eq!(calls.next().await, "1 -> 2");
        assert_eq!(fs::read_to_string(&file).expect("read"), text.replace("PORT", "2"));
        write(&directory, name, &text.replace("PORT", "[hush"));
        let error = calls.next().await;
        assert!(error.contains(name) && error.contains("line ") && !error.contains("hush"), "{error}");
        write(&directory, name, &text.replace("PORT", "3"));
        assert_eq!(calls.next().await, "2 -> 3");
    }
}

#[tokio::test]
async fn a_file_with_another_extension_needs_its_format() {
    let directory = Directory::empty();
    let file = write(&directory, "app.conf", "[server]\nport = 1\n");
    let read = manager(settings("a", 80)).path(&file).read().await;
    for error in [FileSource::from_path(&file).expect_err("no format"), read.expect_err("no directory")] {
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("format"), "{error}");
    }
    let manager = manager(settings("a", 80)).source(FileSource::from_path_as(&file, FileFormat::Toml));
    assert_eq!(*manager.read().await.expect("read"), settings("a", 1));
}

#[tokio::test]
async fn a_directory_may_be_named_like_a_file() {
    let directory = Directory::empty();
    // The `/` is only needed until it exists.
    for (path, port) in [("conf.json/", 1), ("conf.json", 2)] {
        let manager = manager(settings("a", port)).path(directory.path().join(path)).save_defaults(true);
        assert_eq!(*manager.read().await.expect("read"), settings("a", 1));
    }
    assert!(directory.path().join("conf.json/app.yaml").is_file());
}

#[tokio::test]
async fn a_json_file_is_json_after_each_write() {
    for text in ["", "{}\n", "{\n    \"name\": \"shop\"\n}\n"] {
        let directory = Directory::empty();
        let file = write(&directory, "app.json", text);
        let manager = Manager::new("app", json!({})).path(&file);
        manager.set("db", json!({"hosts": ["no", "a\nb"], "limit": null})).await.expect("set");
        manager.set("name", "01234").await.expect("set");
        assert_eq!(manager.set("rate", f64::INFINITY).await.expect_err("refused").kind(), ErrorKind::InvalidArgument);
        let stored: serde_json::Value = serde_json::from_slice(&fs::read(&file).expect("read")).expect("JSON");
        assert_eq!(stored, json!({"db": {"hosts": ["no", "a\nb"], "limit": null}, "name": "01234"}));
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Limits {
    proxy: Option<String>,
    timeout: Option<u32>,
    routes: Vec<Limits>,
}

impl Default for Limits {
    fn default() -> Self {
        Self { proxy: None, timeout: Some(30), routes: Vec::new() }
    }
}

#[tokio::test]
async fn toml_stores_a_null_only_where_no_default_takes_its_place() {
    let directory = Directory::empty();
    let file = write(&directory, "app.toml", "proxy = 'p'\ntimeout = 5\n");
    let manager = Manager::new("app", Limits::default()).path(&file);
    manager.update(|limits| Limits { proxy: None, ..limits.clone() }).await.expect("stored");
    let routes = vec![Limits { timeout: None, ..Limits::default() }];
    for refused in [
        manager.set("timeout", json!(null)).await,
        manager.set("routes", &routes).await,
        manager.update(|limits| Limits { timeout: None, ..limits.clone() }).await,
        manager.update(|limits| Limits { routes: routes.clone(), ..limits.clone() }).await,
    ] {
        let error = refused.expect_err("the default would apply");
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("timeout"), "{error}");
    }
    assert_eq!(fs::read_to_string(&file).expect("read"), "timeout = 5\n");
    assert_eq!(*manager.get(), Limits { timeout: Some(5), ..Limits::default() });
}

#[tokio::test]
async fn a_misplaced_key_in_toml_is_blamed_on_its_section() {
    let (log, directory) = (Log::capture("warn"), Directory::empty());
    let file = write(&directory, "app.toml", "[server]\nport = 1\nhost = 'b'\n");
    manager(settings("a", 80)).path(file).read().await.expect("read");
    assert_eq!(log.lines(&["WARN", "line 3", "the section may be wrong"]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn no_file_is_created_that_is_too_large_to_be_read() {
    let directory = Directory::empty();
    let file = directory.path().join("app.json");
    let document = Document::from_serialize(&json!({"a": "x".repeat(16 << 20)})).expect("a document");
    let error = FileSource::from_path(&file).expect("a source").save(&document).await.expect_err("too large");
    assert!(error.to_string().contains("16 MiB") && !file.exists(), "{error}");
}
