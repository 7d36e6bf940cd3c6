//! `gocore-etcd config status`

use std::fs;

use gocore_etcd_core::config::{Document, FileSource, Manager};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Proxy, eventually};
use serde_json::{Value, json};

use super::instances::{instance, states, unstarted_instance};
use crate::shell::Shell;

#[tokio::test]
async fn the_status_shows_the_version_and_state_of_each_instance() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    assert!(shell.config(&["status", "app"], 0).await.err.contains("no instance reports"));
    shell.config(&["status", "mistyped"], 66).await;
    let proxy = Proxy::start(shell.server.address());
    let _instances = [
        instance(&shell.client, &["app"], 10).await,
        instance(&shell.client_at(proxy.endpoint()).await, &["app"], 100).await,
    ];
    shell.until_reports("app", 2).await;
    assert_eq!(states(&shell.config(&["status", "app", "--json"], 0).await.json()), ["applied", "applied"]);

    shell.config(&["set", "app", "limit", "50", "--wait"], 1).await;
    let table = shell.config(&["status", "app"], 1).await.out;
    let pid = std::process::id().to_string();
    let mut rows: Vec<_> =
        table.lines().skip(1).map(|row| row.split_whitespace().skip(2).collect::<Vec<_>>()).collect();
    rows.sort();
    assert_eq!(rows, [[&pid, "2", "applied", "-"], [&pid, "2", "refused", "limit"]], "{table}");

    // Versions 1, 3 and 5 have the same content.
    shell.config(&["rollback", "app", "--wait"], 0).await;
    proxy.hold_responses();
    shell.config(&["set", "app", "limit", "6"], 0).await;
    assert!(shell.config(&["status", "app"], 0).await.out.contains("3        applied  behind"));
    shell.config(&["rollback", "app"], 0).await;
    assert!(shell.config(&["status", "app", "--json"], 0).await.out.contains(r#""version":3"#));
}

#[tokio::test]
async fn a_failed_start_is_a_problem_only_until_the_configuration_changes() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "50"], 0).await;
    unstarted_instance(&shell.client, &["app"], 10).start_watch().await.expect_err("refused");
    shell.until_reports("app", 1).await;
    shell.config(&["status", "app"], 1).await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    assert_eq!(states(&shell.config(&["status", "app", "--json"], 0).await.json()), ["refused"]);
}

#[tokio::test]
async fn a_watch_of_the_status_prints_each_change() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let manager = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    let mut watch = shell.start(&["config", "status", "app", "--watch", "--json"]);
    let mut next = async || {
        let event: Value = serde_json::from_str(&watch.line().await).unwrap();
        json!([event["event"], event["version"], event["state"], event["refused"]])
    };
    assert_eq!(next().await, json!(["added", 1, "applied", []]));
    shell.config(&["set", "app", "limit", "50"], 0).await;
    assert_eq!(next().await, json!(["modified", 2, "refused", ["limit"]]));
    drop(manager);
    assert_eq!(next().await[0], "removed");

    shell.client.kv().put(shell.client.key([".gocore-status", "app", "x"]), b"\xff").await.unwrap();
    assert_eq!(next().await, json!(["added", null, "unknown", []]));
}

/// Waits until the only report about `app` has a source with a problem, or has none.
async fn until_problem(shell: &Shell, has_problem: bool) {
    eventually(WAIT_TIMEOUT, "the report", async || {
        let reports = shell.client.kv().list(shell.reports("app")).await.ok()?;
        (String::from_utf8_lossy(&reports.kvs.first()?.value).contains("problems") == has_problem).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_file_that_cannot_be_read_fails_the_status_but_no_good_change() {
    let (shell, directory) = (Shell::open().await, tempfile::tempdir().unwrap());
    let file = directory.path().join("local.yaml");
    fs::write(&file, "{}").unwrap();
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let manager = unstarted_instance(&shell.client, &["app"], 10);
    let manager = manager.overlay(FileSource::new(directory.path(), "local").unwrap());
    manager.start_watch().await.unwrap();
    fs::write(&file, "password: [hush").unwrap();
    until_problem(&shell, true).await;
    let problem = format!("cannot read {} (malformed)", file.display());
    let status = shell.config(&["status", "app"], 1).await.out;
    assert!(status.contains(&problem) && status.contains("applied") && !status.contains("hush"), "{status}");
    let change = shell.config(&["set", "app", "limit", "6", "--wait", "--rollback-if-refused"], 0).await;
    assert!(change.err.contains(&problem), "{}", change.err);
    assert_eq!(manager.get().limit, 6);

    fs::write(&file, "{}").unwrap();
    until_problem(&shell, false).await;
    shell.config(&["status", "app"], 0).await;
}

#[tokio::test]
async fn a_start_that_fails_for_a_file_is_listed_but_refuses_no_change() {
    let (shell, directory) = (Shell::open().await, tempfile::tempdir().unwrap());
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let _running = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    let file = FileSource::new(directory.path().join("missing"), "local").unwrap();
    unstarted_instance(&shell.client, &["app"], 10).overlay(file).start_watch().await.expect_err("no directory");
    let is_left = async || (shell.client.kv().list(shell.reports("app")).await.ok()?.count == 2).then_some(());
    eventually(WAIT_TIMEOUT, "its report", is_left).await;
    let status = shell.config(&["status", "app"], 1).await.out;
    assert!(status.contains("local.yaml (not found); did not start"), "{status}");
    shell.config(&["set", "app", "limit", "6", "--wait", "--bake", "1s", "--rollback-if-refused"], 0).await;
}

#[tokio::test]
async fn the_status_names_the_layer_that_hides_a_value() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    shell.config(&["set", "canary", "limit", "6"], 0).await;
    let overridden = unstarted_instance(&shell.client, &["app", "canary"], 10);
    let overridden = overridden.overrides(Document::from_yaml("limit: 7").unwrap());
    overridden.start_watch().await.unwrap();
    let _canary = instance(&shell.client, &["app", "canary"], 10).await;
    shell.until_reports("app", 2).await;
    let status = shell.config(&["status", "app"], 0).await.out;
    let canary = format!("hides limit ({})", shell.client.key(["config", "canary"]));
    assert!(status.contains("hides limit (override)") && status.contains(&canary), "{status}");
}

#[tokio::test]
async fn a_deletion_says_that_instances_keep_their_values_and_the_status_fails() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let _instance = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    let warning = shell.config(&["delete", "app"], 0).await.err;
    assert!(warning.contains("1 instances report on app") && warning.contains("import app -"), "{warning}");
    until_problem(&shell, true).await;
    let status = shell.config(&["status", "app", "--json"], 1).await.json();
    assert_eq!((&status[0]["state"], &status[0]["problems"][0]["kind"]), (&json!("refused"), &json!("not found")));
}

#[tokio::test]
async fn set_and_edit_do_not_reset_the_values_that_an_instance_keeps_after_a_deletion() {
    let shell = Shell::open().await.with_env("VISUAL", "").with_env("EDITOR", "echo 'other: 1' >");
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let _instance = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    shell.config(&["delete", "app"], 0).await;
    until_problem(&shell, true).await;
    let refusal = shell.config(&["set", "app", "other", "1"], 66).await.err;
    assert!(refusal.contains("1 instances keep its values"), "{refusal}");
    shell.config(&["edit", "app"], 66).await;
    shell.config(&["rollback", "app"], 0).await;
    shell.config(&["set", "app", "other", "1"], 0).await;
    assert_eq!(shell.config(&["get", "app", "limit"], 0).await.out, "5\n");
}

#[tokio::test]
async fn a_failed_change_is_warned_of_until_its_value_changes_again() {
    const WARNING: &str =
        "a handler has failed at the last change of limit; the program may still use the earlier value";
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let manager = Manager::new("app", json!({"limit": 1, "level": "info"}));
    let manager = manager.source(shell.client.config_source("app").unwrap()).report(true);
    manager.start_watch().await.unwrap();
    manager.on_change(|old, new| assert!(old["limit"] == new["limit"] || new["limit"] != 13));
    shell.until_reports("app", 1).await;
    shell.config(&["set", "app", "limit", "13", "--wait"], 1).await;

    let other = shell.config(&["set", "app", "level", "debug", "--wait", "--rollback-if-refused"], 0).await;
    assert!(other.err.contains(WARNING), "{}", other.err);
    let status = shell.config(&["status", "app"], 0).await;
    assert!(status.err.contains(WARNING) && status.out.contains("a handler has failed for limit"), "{}", status.out);
    assert_eq!(shell.config(&["status", "app", "--json"], 0).await.json()[0]["failed"], json!(["limit"]));

    assert!(!shell.config(&["set", "app", "limit", "6", "--wait"], 0).await.err.contains("handler"));
    assert_eq!(shell.config(&["status", "app"], 0).await.err, "");
}
