//! The result of a write, `--if-version`, `--version`, `--stdin` and `import --dry-run`.

use std::fs::{self, File};
use std::time::Duration;

use gocore_etcd_core::etcd_client::Permission;
use gocore_etcd_tests::{Auth, Server, ServerOptions};
use serde_json::json;

use crate::shell::{CommandOutput, Shell};

#[tokio::test]
async fn each_write_prints_its_version_and_is_a_conflict_with_another_one() {
    let shell = Shell::open().await.with_env("VISUAL", "").with_env("EDITOR", "sed -i s/2/3/");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "a: 2\nb: 1\n").unwrap();
    let import = ["import", "app", file.path().to_str().unwrap()];
    let writes: [(&[&str], i64, bool); 10] = [
        (&["set", "app", "a", "1"], 1, true),
        (&["set", "app", "a", "1"], 1, false),
        (&import, 2, true),
        (&import, 2, false),
        (&["edit", "app"], 3, true),
        (&["edit", "app"], 3, false),
        (&["unset", "app", "b"], 4, true),
        (&["rollback", "app"], 5, true),
        (&["rollback", "app", "3"], 5, false),
        (&["delete", "app"], 6, true),
    ];
    let mut newest = 0;
    for (write, version, changed) in writes {
        let refused = shell.config(&[write, &["--if-version", &(newest + 1).to_string()]].concat(), 75).await;
        assert_eq!(refused.out, "");
        let result = shell.config(&[write, &["--json", "--if-version", &newest.to_string()]].concat(), 0).await.json();
        assert_eq!((&result["version"], &result["changed"]), (&json!(version), &json!(changed)), "{write:?}");
        newest = version;
    }
    assert!(shell.config(&import, 0).await.out.starts_with("app: version 7, saved at revision "));
    assert_eq!(shell.config(&import, 0).await.out, "app: nothing has changed, still version 7\n");

    let unrecorded = ["set", "app", "a", "9", "--no-history", "--json", "--if-version", "7"];
    assert_eq!(shell.config(&unrecorded, 0).await.json()["version"], json!(null));
    assert!(shell.config(&unrecorded, 75).await.err.contains("has changed since version 7"));
}

#[tokio::test]
async fn of_operators_who_roll_back_the_same_version_only_one_does() {
    let shell = Shell::open().await;
    for value in ["good", "bad"] {
        shell.config(&["set", "app", "a", value], 0).await;
    }
    let mut codes = Vec::new();
    for mut job in [(); 8].map(|()| shell.start(&["config", "rollback", "app", "--if-version", "2"])) {
        codes.push(job.exited().await.code().unwrap());
    }
    codes.sort_unstable();
    assert_eq!(codes, [0, 75, 75, 75, 75, 75, 75, 75]);
    assert_eq!(shell.config(&["get", "app", "a"], 0).await.out, "good\n");
    assert_eq!(shell.config(&["get", "app", "a", "--version", "2"], 0).await.out, "bad\n");
    assert_eq!(shell.config(&["export", "app", "-", "--version", "2"], 0).await.out, "a: bad\n");
    shell.config(&["get", "app", "--version", "4"], 66).await;
}

#[tokio::test]
async fn the_version_is_checked_again_when_the_change_is_saved() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "a", "1"], 0).await;
    // `import` opens its file after the first check, and opening a pipe waits for the other end.
    let folder = tempfile::tempdir().unwrap();
    let pipe = folder.path().join("pipe");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let mut import = shell.start(&["config", "import", "app", pipe.to_str().unwrap(), "--if-version", "1"]);
    let mut writer = tokio::task::spawn_blocking(|| File::create(pipe)).await.unwrap().unwrap();
    shell.config(&["set", "app", "a", "2"], 0).await;
    std::io::Write::write_all(&mut writer, b"a: 3").unwrap();
    drop(writer);
    assert_eq!(import.exited().await.code(), Some(75));
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "a: 2\n");
}

#[tokio::test]
async fn a_value_is_read_from_standard_input() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    for (input, flags, code, stored) in [
        (&b"80\n"[..], &[][..], 0, "80"),
        (b"0123\r\n", &["--text"], 0, r#""0123""#),
        (b"a: #b\nc\n\n", &[], 0, r#""a: #b\nc\n""#),
        (b"hush", &[], 0, r#""hush""#),
        (b"\n", &[], 65, r#""hush""#),
        (b"\xff", &[], 65, r#""hush""#),
        (b"a", &["b"], 64, r#""hush""#),
    ] {
        fs::write(&file, input).unwrap();
        let mut command = shell.command(&[&["config", "set", "app", "a", "--stdin"], flags].concat());
        let set = CommandOutput::of(command.stdin(File::open(&file).unwrap())).await;
        assert!(set.code == code && !format!("{set:?}").contains("hush"), "{input:?}: {set:?}");
        assert_eq!(shell.config(&["get", "app", "a", "--json"], 0).await.out.trim(), stored);
    }
    shell.config(&["set", "app", "a"], 64).await;
}

#[tokio::test]
async fn a_dry_run_refuses_what_the_import_refuses_and_writes_nothing() {
    // With etcd's default limit, the values would be so large that a debug build computes for over a second.
    let options = ServerOptions::new().flag("--max-request-bytes=300000");
    let server = Server::start(options.auth(Auth::simple(Duration::from_secs(300)).prefix("/go-core/.gocore/"))).await;
    server.grant_permission(Permission::read("/go-core/config/").with_prefix()).await;
    for prefix in ["/go-core/config/app/", "/go-core/.gocore-history/app/", "/go-core/config/unrecorded/"] {
        server.grant_permission(Permission::read_write(prefix).with_prefix()).await;
    }
    let auth = server.auth().unwrap();
    let shell =
        Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()).with_env("GOCORE_ETCD_PREFIX", "/go-core");
    let shell = shell.with_env("ETCDCTL_USER", &auth.user).with_env("ETCDCTL_PASSWORD", &auth.password);
    let etcd = server.client().await;
    let revision = async || etcd.kv_client().get("/go-core/config/a", None).await.unwrap().header().unwrap().revision();
    let (file, long_message) = (tempfile::NamedTempFile::new().unwrap(), "m".repeat(2000));
    for (name, size, flags, code) in [
        ("app", 280_000, &[][..], 0),
        ("app", 320_000, &[], 70),
        ("app", 1, &["-m", &long_message], 64),
        ("app", 1, &["--if-version", "7"], 75),
        ("unrecorded", 1, &[], 0),
        ("other", 1, &[], 77),
    ] {
        fs::write(&file, format!("a: {}", "x".repeat(size))).unwrap();
        let (import, before) = ([&["import", name, file.path().to_str().unwrap()], flags].concat(), revision().await);
        let preview = shell.config(&[&import[..], &["--dry-run"]].concat(), code).await;
        assert_eq!(preview.err.contains("but not recorded"), name == "unrecorded", "{preview:?}");
        assert_eq!(revision().await, before);
        shell.config(&import, code).await;
    }
}
