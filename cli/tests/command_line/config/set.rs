//! `set` with several values, its dry run, and the maps that `unset` takes back.

use serde_json::{Value, json};

use super::instances::instance;
use crate::shell::Shell;

async fn stored(shell: &Shell, name: &str) -> Value {
    shell.config(&["get", name, "--json"], 0).await.json()
}

#[tokio::test]
async fn several_values_are_stored_as_one_version_or_not_at_all() {
    let shell = Shell::open().await;
    let set = shell.config(&["set", "app", "replicas=4", "payments=false", "url=a?b=c", "--json"], 0).await;
    assert_eq!((&set.json()["version"], set.err.matches("was created").count()), (&json!(1), 1));
    shell.config(&["set", "app", "replicas=5"], 0).await;
    for refused in [
        &["replicas=6", "payments.limit=1"][..],
        &["replicas=6", "payments=true", "stray"],
        &["replicas=6", "--dryrun"],
        &["replicas=6", "--mesage=why"],
        &["replicas"],
    ] {
        shell.config(&[&["set", "app"], refused].concat(), 64).await;
    }
    assert_eq!(stored(&shell, "app").await, json!({"replicas": 5, "payments": false, "url": "a?b=c"}));
}

#[tokio::test]
async fn a_path_or_a_value_may_have_an_equals_sign() {
    let shell = Shell::open().await;
    for [path, value] in
        [["dsn", "host=a port=1"], ["groups.cn=admin", "true"], [r#"groups."cn=dev""#, "role=x"], ["flag", "--x=1"]]
    {
        shell.config(&["set", "app", path, value], 0).await;
    }
    let groups = json!({"cn=admin": true, "cn=dev": "role=x"});
    assert_eq!(stored(&shell, "app").await, json!({"dsn": "host=a port=1", "groups": groups, "flag": "--x=1"}));
}

#[tokio::test]
async fn a_dry_run_and_two_versions_show_their_difference() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "payments=true", "--dry-run"], 0).await;
    shell.config(&["get", "app"], 66).await;
    for change in [["payments=true", "password=hush"], ["payments", "false"], ["banner", "sale"]] {
        shell.config(&[&["set", "app"], &change[..]].concat(), 0).await;
    }
    let preview = shell.config(&["set", "app", "payments", "true", "--dry-run"], 0).await.out;
    assert!(preview.contains("-payments: false\n+payments: true\n") && !preview.contains("hush"), "{preview}");
    shell.config(&["set", "app", "payments.limit", "1", "--dry-run"], 64).await;
    assert_eq!(stored(&shell, "app").await["payments"], false);

    let versions = shell.config(&["diff", "app", "--from", "1", "--version", "2"], 1).await.out;
    assert!(versions.starts_with("--- version 1\n+++ version 2\n") && versions.contains("+payments: false\n"));
    assert!(!versions.contains("banner") && !versions.contains("hush"), "{versions}");
    shell.config(&["diff", "app", "--from", "2", "--version", "2"], 0).await;
    shell.config(&["diff", "app", "--from", "9", "--version", "2"], 66).await;
    assert!(shell.config(&["diff", "app", "app.yaml", "--from", "1"], 64).await.err.contains("cannot be used with"));
}

#[tokio::test]
async fn unset_takes_back_only_the_maps_that_set_has_created() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, "{tls: {port: 1}, workers: 2}").unwrap();
    let import = format!("import {}", file.path().display());
    let ways: [(&[&str], _); 14] = [
        (&["set tls.port 1", "unset tls.port"], json!({})),
        (&["set a 1", "set tls.port=1 tls.b.c=2", "unset tls.port", "set a 2", "unset tls.b.c"], json!({"a": 2})),
        (&["set tls null", "set tls.port 1", "unset tls.port"], json!({"tls": null})),
        (&["set tls {}", "set tls.b.c 1", "unset tls.b.c"], json!({"tls": {}})),
        (&["set l [{}]", "set l.0.tls.port 1", "unset l.0.tls.port"], json!({"l": [{}]})),
        // These maps stay.
        (&[r#"set tls {"port":1}"#, "unset tls.port"], json!({"tls": {}})),
        (&["set tls {}", "set tls.port 1", "unset tls.port"], json!({"tls": {}})),
        (&["set a=1 TLS={} tls.port=1", "unset tls.port"], json!({"a": 1, "TLS": {}})),
        (&["set tls.port 2", r#"set tls {"port":1}"#, "unset tls.port"], json!({"tls": {}})),
        (&["set tls.port 1", &import, "unset tls.port"], json!({"tls": {}, "workers": 2})),
        (&["set tls.port 1 --no-history", "unset tls.port"], json!({"tls": {}})),
        (&["set tls.port 1 --no-history", "set a 1", "unset tls.port"], json!({"a": 1, "tls": {}})),
        (&["set l []", "set l.0.port 1", "unset l.0.port"], json!({"l": [{}]})),
        (&[r#"set l [{},{"tls":{"port":1}}]"#, "unset l.0", "unset l.0.tls.port"], json!({"l": [{"tls": {}}]})),
    ];
    for (at, (steps, expected)) in ways.into_iter().enumerate() {
        let (name, mut messages) = (format!("app{at}"), String::new());
        for step in steps {
            let mut words: Vec<_> = step.split(' ').collect();
            words.insert(1, &name);
            messages = shell.config(&words, 0).await.err;
        }
        assert_eq!(stored(&shell, &name).await, expected, "{steps:?}");
        assert_eq!(messages.contains("is removed too"), at < 5, "{steps:?}: {messages}");
    }
}

#[tokio::test]
async fn the_history_blames_a_change_only_for_a_new_refusal() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let _managers = [instance(&shell.client, &["app"], 10).await, instance(&shell.client, &["app"], 100).await];
    shell.until_reports("app", 2).await;
    shell.config(&["set", "app", "limit", "50", "--wait"], 1).await;
    shell.config(&["set", "app", "banner", "sale", "--rollback-if-refused"], 1).await;
    shell.config(&["set", "app", "limit", "500", "--rollback-if-refused"], 1).await;
    let history = shell.config(&["history", "app"], 0).await.out;
    assert!(history.contains("version 3 was undone, but") && history.contains("version 5 was refused"), "{history}");
}

#[tokio::test]
async fn an_empty_listing_names_the_prefix() {
    let shell = Shell::open().await;
    let listings: [&[&str]; 5] = [
        &["config", "list"],
        &["config", "status", "app"],
        &["config", "history", "app"],
        &["services"],
        &["discover", "app"],
    ];
    for command in listings {
        let listed = shell.run(command).await;
        assert!(listed.err.contains(shell.client.prefix()), "{listed:?}");
    }
    assert_eq!(shell.config(&["list", "--json"], 0).await.err, "");
}
