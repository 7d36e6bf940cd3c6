//! A manager names a file that the user probably meant, but that it does not read.

use std::collections::BTreeMap;
use std::fs;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{FileSource, Manager, Source};
use gocore_etcd_tests::Log;

type Settings = BTreeMap<String, u32>;

fn manager(name: &str) -> Manager<Settings> {
    Manager::new(name, Settings::from([("port".into(), 1)]))
}

async fn warnings_of_two_reads(manager: Manager<Settings>) -> Vec<String> {
    let log = Log::capture("warn");
    for _ in 0..2 {
        manager.read().await.expect("read");
    }
    log.lines(&["WARN"])
}

#[tokio::test]
async fn the_error_for_a_missing_file_names_the_one_that_was_meant() {
    for (name, meant) in [("app", "app.yml"), ("app.yaml", "app.yaml"), ("app.v2", "app.v2.yml")] {
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join(meant), "port: 2").expect("written");
        let error = manager(name).path(directory.path()).read().await.expect_err("a mistake");
        let hint = format!("/{meant} is not read");
        assert!(error.kind() == ErrorKind::NotFound && error.to_string().contains(&hint), "{error}");
        let optional = FileSource::new(directory.path(), name).expect("a source").optional(true);
        let warnings = warnings_of_two_reads(manager(name).source(optional)).await;
        assert!(matches!(&warnings[..], [one] if one.contains(&hint)), "{warnings:?}");
        fs::write(directory.path().join(format!("{name}.yaml")), "port: 3").expect("written");
        assert_eq!(warnings_of_two_reads(manager(name).path(directory.path())).await, [""; 0]);
    }
}

#[tokio::test]
async fn a_json_file_is_named_once_at_each_start_until_ours_has_values() {
    let directory = tempfile::tempdir().expect("a directory");
    let start = |saves| warnings_of_two_reads(manager("app").path(directory.path()).save_defaults(saves));
    fs::write(directory.path().join("app.json"), "{}").expect("written");
    for saves in [true, false] {
        let warnings = start(saves).await;
        assert!(matches!(&warnings[..], [one] if one.contains("/app.json is not read")), "{warnings:?}");
    }
    fs::write(directory.path().join("app.yaml"), "port: 3").expect("written");
    assert_eq!(start(false).await, [""; 0]);
}

#[tokio::test]
async fn a_file_that_is_read_through_a_link_is_not_named() {
    let directory = tempfile::tempdir().expect("a directory");
    fs::write(directory.path().join("app.yml"), "port: 1").expect("written");
    std::os::unix::fs::symlink("app.yml", directory.path().join("app.yaml")).expect("a link");
    assert_eq!(warnings_of_two_reads(manager("app").path(directory.path())).await, [""; 0]);
}

#[tokio::test]
async fn a_path_beside_a_source_is_refused() {
    let manager = manager("app").source(FileSource::new("", "other").expect("a source")).path("settings");
    let error = manager.read().await.expect_err("two bases");
    assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("settings/app.yaml"), "{error}");
}

#[tokio::test]
async fn a_file_in_another_format_than_the_named_one_is_not_named() {
    let directory = tempfile::tempdir().expect("a directory");
    fs::write(directory.path().join("app.json"), "{}").expect("written");
    let manager = manager("app").path(directory.path().join("app.toml")).save_defaults(true);
    assert_eq!(warnings_of_two_reads(manager).await, [""; 0]);
}

#[tokio::test]
async fn the_error_for_a_file_as_the_path_says_what_to_give_instead() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let error = FileSource::new(file.path(), "").expect("a source").load().await.expect_err("not a directory");
    assert!(error.to_string().contains("or only the path of the file"), "{error}");
}

#[test]
fn a_path_that_begins_with_a_tilde_is_named_and_not_expanded() {
    for (path, warnings) in [("~/.config", 1), ("~", 1), ("~ann/etc", 1), ("./~", 0), ("backup~", 0)] {
        let log = Log::capture("warn");
        assert_eq!(FileSource::new(path, "app").expect("a source").name(), format!("{path}/app.yaml"));
        assert_eq!(log.lines(&["WARN", "`~` is not expanded"]).len(), warnings, "{path}");
    }
}
