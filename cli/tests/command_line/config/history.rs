//! `gocore-etcd config history`, `rollback` and `forget`

use std::fs;

use gocore_etcd_core::Range;
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;
use serde_json::Value;

use crate::shell::Shell;

const EXIT_NOT_FOUND: i32 = 66;
const EXIT_CONFLICT: i32 = 75;
const EXIT_DENIED: i32 = 77;

/// The arguments of `config` in the command that an error suggests.
fn suggested_command(error: &str) -> Vec<&str> {
    let (_, command) = error.split_once("try `gocore-etcd config ").expect(error);
    command.split_once('`').expect(error).0.split(' ').collect()
}

async fn history_actions(shell: &Shell) -> Vec<String> {
    let history = shell.config(&["history", "app", "--json"], 0).await.out;
    assert!(!history.contains("hush"), "the history shows the password: {history}");
    let versions: Vec<Value> = serde_json::from_str(&history).unwrap();
    versions
        .iter()
        .map(|it| format!("{}: {}", it["action"].as_str().unwrap(), it["message"].as_str().unwrap()))
        .collect()
}

#[tokio::test]
async fn a_wrong_import_is_undone_byte_for_byte_after_a_compaction() {
    // A compaction would disturb the tests that share a server.
    let server = Server::plain().await;
    let shell =
        Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()).with_env("GOCORE_ETCD_PREFIX", "/go-core");
    let kv = client_of(&server).await.kv();
    for (path, value) in [("Zip", "01234 # as printed"), ("password", "!secret hush"), ("broken", "[a")] {
        kv.put(format!("/go-core/config/app/{path}"), value).await.unwrap();
    }
    let stored = async || {
        let kvs = kv.list(Range::prefix("/go-core/config/")).await.unwrap().kvs;
        kvs.into_iter().map(|kv| (kv.key, kv.value)).collect::<Vec<_>>()
    };
    let (before, folder) = (stored().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("wrong.yaml").display().to_string();
    fs::write(&file, "other: 1\n").unwrap();
    assert!(
        shell
            .config(&["import", "app", &file, "--dry-run", "--show-values"], 0)
            .await
            .out
            .contains("-zip: 01234\n+other: 1\n")
    );
    assert_eq!(stored().await, before);
    let import = shell.config(&["import", "app", &file, "-m", "by mistake"], 0).await;
    assert!(import.err.contains("config forget app"), "{import:?}");
    let revision = kv.put("/other", "").await.unwrap();
    server.client().await.kv_client().compact(revision, None).await.unwrap();

    assert!(shell.config(&["diff", "app", "--version", "1", "--show-values"], 1).await.out.contains("+zip: 01234\n"));
    shell.config(&["diff", "app", "--version", "2"], 0).await;
    assert!(shell.config(&["rollback", "app", "--dry-run", "--show-values"], 0).await.out.contains("-other: 1\n"));
    shell.config(&["rollback", "app", "7"], EXIT_NOT_FOUND).await;
    assert!(!shell.config(&["rollback", "app"], 0).await.err.contains("forget"));
    assert_eq!(stored().await, before);
    assert_eq!(history_actions(&shell).await, ["changed by others: ", "save: by mistake", "rollback to version 1: "]);
}

#[tokio::test]
async fn the_first_import_speaks_of_old_values_only_if_it_has_replaced_some() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("app.yaml").display().to_string();
    fs::write(&file, "port: 2\n").unwrap();
    let created = shell.config(&["import", "new", &file], 0).await;
    assert!(created.err.contains("config forget new") && !created.err.contains("old values"), "{created:?}");

    shell.config(&["set", "app", "port", "1", "--no-history"], 0).await;
    let replaced = shell.config(&["import", "app", &file], 0).await;
    assert!(replaced.err.contains("copies of old values remain"), "{replaced:?}");
}

#[tokio::test]
async fn each_change_is_recorded_unless_asked_not_to_and_can_be_forgotten() {
    let shell = Shell::open().await.with_env("VISUAL", "").with_env("EDITOR", "sed -i s/2/3/");
    shell.config(&["set", "app", "password", "hush"], 0).await;
    shell.config(&["set", "app", "port", "2", "--no-history"], 0).await;
    shell.config(&["edit", "app", "-m", "edited"], 0).await;
    shell.config(&["unset", "app", "port"], 0).await;
    assert!(shell.config(&["delete", "app"], 0).await.err.contains("config forget app"));
    let recorded = ["set password: ", "changed by others: ", "save: edited", "unset port: ", "delete: "];
    assert_eq!(history_actions(&shell).await, recorded);
    let table = shell.config(&["history", "app"], 0).await.out;
    assert!(table.lines().all(|row| row.contains("  before 2") == row.contains("by others")), "{table}");
    assert_eq!(
        shell.config(&["forget", "ap"], 0).await.err,
        "gocore-etcd: ap has no history, so nothing was deleted\n"
    );
    shell.config(&["rollback", "app"], 0).await;
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "password: hush\n");
    shell.config(&["forget", "app"], 0).await;
    let left = shell.client.kv().list(Range::prefix(shell.client.key([]) + "/")).await.unwrap();
    assert_eq!(left.kvs.len(), 1, "only the configuration itself");
}

#[tokio::test]
async fn a_user_without_the_permission_saves_and_a_warning_names_the_permission() {
    let server = Server::with_restricted_user().await;
    server
        .grant_permission(gocore_etcd_core::etcd_client::Permission::read_write("/go-core/config/").with_prefix())
        .await;
    let auth = server.auth().unwrap();
    let shell =
        Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()).with_env("GOCORE_ETCD_PREFIX", "/go-core");
    let shell = shell.with_env("ETCDCTL_USER", &auth.user).with_env("ETCDCTL_PASSWORD", &auth.password);
    for port in ["1", "2"] {
        let set = shell.config(&["set", "app", "port", port], 0).await;
        assert!(set.err.contains("readwrite on the prefix /go-core/.gocore-history/app/"), "{set:?}");
    }
    let denied = shell.config(&["rollback", "app"], EXIT_DENIED).await;
    let preview = suggested_command(&denied.err);
    assert!(shell.config(&[&preview[..], &["--show-values"]].concat(), 0).await.out.contains("-port: 2\n+port: 1\n"));
    shell.config(&preview.into_iter().filter(|word| *word != "--dry-run").collect::<Vec<_>>(), 0).await;
    assert_eq!(shell.config(&["get", "app", "port"], 0).await.out, "1\n");

    for command in [
        "history app",
        "rollback app",
        "rollback app 1",
        "get app --version 1",
        "forget app",
        "unset app port --if-version 1",
    ] {
        let denied = shell.config(&command.split(' ').collect::<Vec<_>>(), EXIT_DENIED).await;
        assert!(denied.err.contains("permission read") && denied.err.contains("/.gocore-history/app/"), "{denied:?}");
    }
}

#[tokio::test]
async fn malformed_values_and_nested_configurations_are_not_changed_silently() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "a", "1"], 0).await;
    shell.client.kv().put(shell.client.key(["config", "app", "pw"]), "*abc").await.unwrap();
    let diff = shell.config(&["diff", "app", "--version", "1", "--show-secrets"], 1).await;
    assert!(diff.out.contains("\n-# not valid YAML: pw: *abc\n"), "{diff:?}");
    assert!(!shell.config(&["rollback", "app", "1"], 0).await.err.contains("nested"));
    let diff = shell.config(&["diff", "app", "--version", "2", "--show-secrets"], 1).await;
    assert!(diff.out.contains("\n+# not valid YAML: pw: *abc\n"), "{diff:?}");

    shell.config(&["set", "app/eu", "port", "1", "--allow-nested-name"], 0).await;
    assert!(shell.config(&["rollback", "app", "1"], 0).await.err.contains("keys such as eu/port"));
    let forget = shell.config(&["forget", "app/eu", "--allow-nested-name"], 0).await;
    assert!(
        forget.err.contains("`gocore-etcd config forget app`") && forget.err.contains("`config rollback --revision`"),
        "{forget:?}"
    );
}

#[tokio::test]
async fn a_rollback_refuses_unrecorded_changes_and_a_rollback_and_names_the_command() {
    let shell = Shell::open().await;
    let stored = async || shell.config(&["get", "app"], 0).await.out;
    shell.config(&["set", "app", "a", "1"], 0).await;
    shell.config(&["set", "app", "b", "2", "--no-history"], 0).await;
    // After a rollback, the only version that it could name is the one that was just undone.
    for (before, suggested) in [("a: 1\nb: 2\n", "rollback"), ("a: 1\n", "history")] {
        let previewed = shell.config(&["rollback", "app", "--dry-run"], EXIT_CONFLICT).await;
        let refused = shell.config(&["rollback", "app"], EXIT_CONFLICT).await;
        assert_eq!(suggested_command(&previewed.err), suggested_command(&refused.err));
        assert_eq!((stored().await.as_str(), suggested_command(&refused.err)[0]), (before, suggested));
        shell.config(&suggested_command(&refused.err), 0).await;
        assert_eq!(stored().await, "a: 1\n");
    }
    shell.config(&["rollback", "app", "--if-version", "3"], 0).await;
    assert_eq!(stored().await, "a: 1\nb: 2\n");
}

#[tokio::test]
async fn a_rollback_undoes_the_first_change() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "a", "1"], 0).await;
    assert!(shell.config(&["rollback", "app", "--dry-run"], 0).await.out.contains("-a: "));
    shell.config(&["rollback", "app"], 0).await;
    assert_eq!(shell.config(&["get", "app", "--json"], 0).await.out, "{}\n");
}
