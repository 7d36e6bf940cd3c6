//! `gocore-etcd config status`

use gocore_etcd_tests::Proxy;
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
