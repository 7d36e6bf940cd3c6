//! The scripts of docs/recipes.md that roll out a configuration.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use gocore_etcd_tests::documents::blocks_of;
use tokio::process::Command;

use super::instances::instance;
use crate::shell::{CommandOutput, Shell};

/// Runs the script that contains `word`, with the program `/usr/bin/{smoke_test}`. Returns its exit code.
async fn run(shell: &Shell, word: &str, yaml: &str, smoke_test: &str) -> i32 {
    let script = blocks_of("docs/recipes.md", "sh").into_iter().find(|block| block.code.contains(word)).unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("billing.yaml"), yaml).unwrap();
    symlink(Path::new("/usr/bin").join(smoke_test), folder.path().join("smoke-test")).unwrap();
    let bin = Path::new(env!("CARGO_BIN_EXE_gocore-etcd")).parent().unwrap();
    let mut sh = Command::new("sh");
    sh.args(["-c", &script.code]).current_dir(&folder).env_clear().envs(shell.variables.iter().cloned());
    let finished =
        CommandOutput::of(sh.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()))).await;
    println!("{finished:?}");
    finished.code
}

#[tokio::test]
async fn the_pipeline_undoes_only_its_own_change() {
    let shell = Shell::open().await;
    shell.config(&["set", "billing", "limit", "5"], 0).await;
    let manager = instance(&shell.client, &["billing"], 10).await;
    shell.until_reports("billing", 1).await;
    for (limit, smoke_test, code) in [(6, "true", 0), (6, "false", 1), (7, "false", 1), (50, "true", 1)] {
        assert_eq!(run(&shell, "billing.yaml", &format!("limit: {limit}"), smoke_test).await, code, "{limit}");
        assert_eq!(shell.config(&["get", "billing"], 0).await.out, "limit: 6\n");
        assert_eq!(manager.get().limit, 6);
    }
}

#[tokio::test]
async fn a_change_reaches_the_other_instances_only_if_the_first_ones_accept_it() {
    for (max, smoke_test, code, limit) in [(100, "true", 1, 5), (500, "false", 1, 5), (500, "true", 0, 200)] {
        let shell = Shell::open().await;
        shell.config(&["set", "billing", "limit", "5"], 0).await;
        let first = instance(&shell.client, &["billing", "billing-canary"], max).await;
        let other = instance(&shell.client, &["billing"], 500).await;
        shell.until_reports("billing", 2).await;
        shell.until_reports("billing-canary", 1).await;
        assert_eq!(run(&shell, "billing-canary", "", smoke_test).await, code);
        assert_eq!((first.get().limit, other.get().limit), (limit, limit));
        let versions = shell.config(&["history", "billing", "--json"], 0).await.json();
        assert_eq!(versions.as_array().unwrap().len(), if code == 0 { 2 } else { 1 });
        shell.config(&["get", "billing-canary", "limit"], 66).await;
        shell.config(&["status", "billing-canary"], 0).await;
    }
}
