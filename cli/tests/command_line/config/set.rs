//! `set` with several values, and its dry run.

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
        &["replicas=6", "-mraise it"],
        &["replicas=6", "-mreplicas=6"],
        &["--dry-run", "replicas"],
        &["replicas"],
    ] {
        shell.config(&[&["set", "app"], refused].concat(), 64).await;
    }
    assert_eq!(stored(&shell, "app").await, json!({"replicas": 5, "payments": false, "url": "a?b=c"}));
}

#[tokio::test]
async fn a_path_or_a_value_may_have_an_equals_sign() {
    let shell = Shell::open().await;
    for [path, value] in [
        ["dsn", "host=a port=1"],
        [r#"groups."cn=admin""#, "true"],
        [r#"groups."cn=dev""#, "role=x"],
        ["flag", "--x=1"],
    ] {
        shell.config(&["set", "app", path, value], 0).await;
    }
    let groups = json!({"cn=admin": true, "cn=dev": "role=x"});
    assert_eq!(stored(&shell, "app").await, json!({"dsn": "host=a port=1", "groups": groups, "flag": "--x=1"}));
}

#[tokio::test]
async fn a_flag_is_a_value_only_after_two_dashes() {
    let shell = Shell::open().await;
    for flags in [&["--dry-run"][..], &["--show-values", "--text"], &["--wait"], &["-m", "why"]] {
        shell.config(&[&["set", "app", "pool"], flags].concat(), 64).await;
    }
    for arguments in [&["rsync", "--", "--dry-run"][..], &["heap", "-Xmx2g"], &["heap", "-Xmx4g", "--dry-run"]] {
        shell.config(&[&["set", "app"], arguments].concat(), 0).await;
    }
    assert_eq!(stored(&shell, "app").await, json!({"rsync": "--dry-run", "heap": "-Xmx2g"}));
}

#[tokio::test]
async fn a_first_pair_makes_all_arguments_pairs() {
    let shell = Shell::open().await;
    for refused in [&["greeting=hello", "world"][..], &["groups.cn=admin", "--", "ou=x"], &["a=b", "-1"]] {
        let error = shell.config(&[&["set", "app"], refused].concat(), 64).await.err;
        assert!(error.contains(r#"'groups."cn=admin"'"#), "{error}");
    }
    shell.config(&["set", "app", r#"groups."cn=dev""#, "1"], 0).await;
    shell.config(&["set", "app", "groups.cn=admin", "ou=x", "list=[]", "list.0=a", "ou=z"], 0).await;
    let expected = json!({"groups": {"cn=dev": 1, "cn": "admin"}, "ou": "z", "list": ["a"]});
    assert_eq!(stored(&shell, "app").await, expected);
}

#[tokio::test]
async fn a_dry_run_warns_as_the_change_does() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "payments=true", "max_pool=5"], 0).await;
    let change = ["set", "app", "payments=flase", "max-pool=6", "hosts.0=a", "key={\n}"];
    let preview = shell.config(&[&change[..], &["--dry-run", "--show-values"]].concat(), 0).await.err;
    assert_eq!(preview.matches("warning: ").count(), 4, "{preview}");
    assert_eq!(preview, shell.config(&change, 0).await.err);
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
