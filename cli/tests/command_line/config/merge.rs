//! `import --merge`.

use std::fs;

use serde_json::{Value, json};

use super::instances::instance;
use crate::shell::{CommandOutput, Shell};

async fn import(shell: &Shell, yaml: &str, flags: &[&str], code: i32) -> CommandOutput {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, yaml).unwrap();
    shell.config(&[&["import", "app", file.path().to_str().unwrap()], flags].concat(), code).await
}

async fn stored(shell: &Shell) -> Value {
    shell.config(&["get", "app", "--json"], 0).await.json()
}

#[tokio::test]
async fn a_merge_changes_only_the_values_of_its_file_as_one_version() {
    let shell = Shell::open().await;
    let first = json!({"db": {"host": "prod", "pool": 4}, "hosts": ["a", "b"], "tls": {"on": true}, "log": {"a": 1}});
    import(&shell, &first.to_string(), &[], 0).await;
    let change = "{db: {pool: many}, hosts: [c], tls: {}, log: , levels: {org.web: DEBUG}, proxy: {}, zip: 01234}";
    let preview = import(&shell, change, &["--merge", "--dry-run", "--show-values"], 0).await;
    assert!(preview.out.contains("+  pool: many") && preview.err.contains("db.pool was a number"), "{preview:?}");
    assert_eq!(stored(&shell).await, first);

    let merged = import(&shell, change, &["--merge", "--json"], 0).await;
    assert!(merged.json()["version"] == 2 && merged.err.contains("db.pool was a number"), "{merged:?}");
    let expected = json!({
        "db": {"host": "prod", "pool": "many"}, "hosts": ["c"], "tls": {"on": true}, "log": {"a": 1},
        "levels": {"org.web": "DEBUG"}, "proxy": {}, "zip": 668,
    });
    assert_eq!(stored(&shell).await, expected);
    assert_eq!(shell.config(&["get", "app", "zip"], 0).await.out, "01234\n");
    assert!(shell.config(&["history", "app"], 0).await.out.contains(" merge"));
}

#[tokio::test]
async fn a_merge_that_would_lose_a_value_stores_nothing() {
    let shell = Shell::open().await;
    import(&shell, "{db: {host: prod}, port: 1}", &["--merge"], 0).await;
    for refused in ["{a: 1, db: off}", "{a: 1, port: {tcp: 2}}", "{A: 1, a: 2}"] {
        import(&shell, refused, &["--merge"], 64).await;
    }
    import(&shell, "a: 1", &["--merge", "--recursive"], 64).await;
    assert_eq!(stored(&shell).await, json!({"db": {"host": "prod"}, "port": 1}));
}

#[tokio::test]
async fn a_refused_merge_is_rolled_back() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let _manager = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    import(&shell, "{limit: 50, banner: sale}", &["--merge", "--rollback-if-refused"], 1).await;
    assert_eq!(stored(&shell).await, json!({"limit": 5}));
}
