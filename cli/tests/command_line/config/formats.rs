//! `import`, `diff` and `export` take YAML, JSON and TOML.

use std::fs;

use crate::shell::Shell;

#[tokio::test]
async fn the_extension_or_the_flag_chooses_the_format() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    let [toml, json, other] = ["a.TOML", "a.json", "a.conf"].map(|name| folder.path().join(name).display().to_string());
    let text = "version = 1.10\nzip = \"01234\"\n\n[[routes]]\npath = \"/\"\n";
    fs::write(&other, text).unwrap();
    shell.config(&["import", "app", &other], 65).await;
    shell.config(&["import", "app", &other, "--format", "toml"], 0).await;
    for file in [&toml, &json] {
        assert_eq!(shell.config(&["export", "app", file], 0).await.err, "");
        shell.config(&["diff", "app", file], 0).await;
    }
    assert_eq!(fs::read_to_string(&toml).unwrap(), text);
    let exported = shell.config(&["export", "app", "-", "--format", "json"], 0).await;
    assert_eq!(exported.out, fs::read_to_string(&json).unwrap());
    assert_eq!(exported.json()["routes"][0]["path"], "/");

    fs::write(&toml, "# version = 1\n").unwrap();
    assert!(shell.config(&["import", "app", &toml], 65).await.err.contains("no values"));
    fs::write(&json, "{}").unwrap();
    shell.config(&["import", "empty", &json], 0).await;
    shell.config(&["export", "empty", &toml], 0).await;
    shell.config(&["import", "copy", &toml], 0).await;
}

#[tokio::test]
async fn an_export_names_the_values_that_its_format_changes() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    // An earlier version has exported YAML under any name.
    let backup = folder.path().join("backup.json").display().to_string();
    fs::write(&backup, "pool: 1\nproxy: null\ntokens: {hush: yes}\nzip: 01234\n").unwrap();
    shell.config(&["import", "app", &backup, "--format", "json"], 65).await;
    shell.config(&["import", "app", &backup], 0).await;
    let warnings = shell.config(&["export", "app", "-", "--format", "toml"], 0).await.err;
    assert_eq!(warnings.lines().count(), 3, "{warnings}");
    assert!(warnings.contains("proxy: ") && warnings.contains("zip: ") && !warnings.contains("hush"), "{warnings}");
}

#[tokio::test]
async fn a_backup_that_is_named_as_toml_is_imported_and_not_replaced_by_a_worse_one() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    let backup = folder.path().join("backup.toml").display().to_string();
    fs::write(&backup, "zip: 01234\n").unwrap();
    shell.config(&["import", "app", &backup, "--format", "toml"], 65).await;
    shell.config(&["import", "app", &backup], 0).await;
    assert!(shell.config(&["export", "app", &backup], 64).await.err.contains("--format yaml"));
    shell.config(&["diff", "app", &backup], 0).await;

    fs::write(&backup, "title = \"a: b\nport = \"c: d\n").unwrap();
    shell.config(&["import", "app", &backup], 65).await;
}

#[tokio::test]
async fn an_export_to_json_names_the_blanks_that_become_null() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    fs::write(&file, "proxy: null\nserver:\n  tls:\n  port: 1\n").unwrap();
    shell.config(&["import", "app", &file.path().display().to_string()], 0).await;
    for (format, count) in [("json", 1), ("toml", 2)] {
        let warnings = shell.config(&["export", "app", "-", "--format", format], 0).await.err;
        assert!(warnings.contains("server.tls: ") && warnings.lines().count() == count, "{warnings}");
    }
}

#[tokio::test]
async fn an_export_to_json_changes_a_value_only_if_the_format_is_given() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    let backup = folder.path().join("backup.json").display().to_string();
    shell.config(&["set", "app", "zip", "01234"], 0).await;
    assert!(shell.config(&["export", "app", &backup], 64).await.err.contains("--format json"));
    assert!(!fs::exists(&backup).unwrap());
    assert!(shell.config(&["export", "app", &backup, "--format", "json"], 0).await.err.contains("warning: zip: "));
}
