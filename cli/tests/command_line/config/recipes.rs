//! The scripts in examples/shell that roll out a configuration.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use gocore_etcd_core::{Client, KvWatch, WatchOptions, WatchUpdate};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Proxy, eventually};
use tempfile::TempDir;
use tokio::process::Command;
use tokio::task::JoinSet;

use super::instances::instance;
use super::wait::{assert_exit, expire_last_report};
use crate::shell::{Job, Shell};

const PIPELINE: &str = include_str!("../../../../examples/shell/pipeline.sh");
const CANARY: &str = include_str!("../../../../examples/shell/canary.sh");

/// The command that runs `script`, and its folder. `smoke_test` is a shell command.
fn recipe(shell: &Shell, script: &str, yaml: &str, smoke_test: &str, timeout: &str) -> (Command, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("billing.yaml"), yaml).unwrap();
    fs::write(folder.path().join("smoke-test"), smoke_test).unwrap();
    let bin = Path::new(env!("CARGO_BIN_EXE_gocore-etcd")).parent().unwrap();
    let mut sh = Command::new("sh");
    let script = script.replace("./smoke-test", "sh smoke-test").replace("--bake 5s", "--bake 1s");
    sh.args([
        "-c",
        &script.replace("--rollback-if-refused", &format!("--rollback-if-refused --wait-timeout {timeout}")),
    ]);
    sh.current_dir(&folder).env_clear().envs(shell.variables.iter().cloned());
    sh.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()));
    (sh, folder)
}

/// Runs a [`recipe`], and returns its exit code.
async fn run(shell: &Shell, script: &str, yaml: &str, smoke_test: &str) -> i32 {
    let (mut sh, _folder) = recipe(shell, script, yaml, smoke_test, "30s");
    let finished = tokio::time::timeout(8 * WAIT_TIMEOUT, sh.output()).await.expect("it exits").unwrap();
    println!("{finished:?}");
    finished.status.code().unwrap()
}

#[tokio::test]
async fn the_pipeline_undoes_only_its_own_change() {
    let shell = Shell::open().await;
    shell.config(&["set", "billing", "limit", "5"], 0).await;
    let manager = instance(&shell.client, &["billing"], 10).await;
    shell.until_reports("billing", 1).await;
    for (limit, smoke_test, code) in [(6, "true", 0), (6, "false", 1), (7, "false", 1), (50, "true", 1)] {
        assert_eq!(run(&shell, PIPELINE, &format!("limit: {limit}"), smoke_test).await, code, "{limit}");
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
        assert_eq!(run(&shell, CANARY, "", smoke_test).await, code);
        assert_eq!((first.get().limit, other.get().limit), (limit, limit));
        let versions = shell.config(&["history", "billing", "--json"], 0).await.json();
        assert_eq!(versions.as_array().unwrap().len(), if code == 0 { 2 } else { 1 });
        shell.config(&["get", "billing-canary", "limit"], 66).await;
        shell.config(&["status", "billing-canary"], 0).await;
    }
}

/// Renews a lease for an instance that is cut off, so that it counts as silent and not as crashed, however long a
/// script takes.
async fn keep_renewing(client: Client, lease: i64) {
    loop {
        // The test may have revoked it.
        drop(client.leases().renew(lease).await);
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Unlike polling, this cannot miss a change that is undone soon.
async fn until_changed(mut watch: KvWatch) {
    let changed = async { while !matches!(watch.next().await.unwrap(), WatchUpdate::Changes { .. }) {} };
    tokio::time::timeout(4 * WAIT_TIMEOUT, changed).await.expect("the save");
}

#[tokio::test]
async fn both_recipes_clean_up_after_a_crash_a_timeout_and_a_cancelled_job() {
    async fn scenario(script: &str, name: &str, fault: &str) {
        let shell = Shell::open().await;
        shell.config(&["set", "billing", "limit", "5"], 0).await;
        let proxy = Proxy::start(shell.server.address());
        let _instance = instance(&shell.client_at(proxy.endpoint()).await, &["billing", "billing-canary"], 500).await;
        shell.until_reports("billing", 1).await;
        shell.until_reports("billing-canary", 1).await;
        let reports = shell.client.kv().list(shell.reports(name)).await.unwrap();
        let key = shell.client.key(["config", name, "limit"]);
        let saves = shell.client.kv().watch_from_now(key, WatchOptions::new()).await.unwrap();
        let mut renewals = JoinSet::new();
        if fault != "cancelled in the test" {
            renewals.spawn(keep_renewing(shell.client.clone(), reports.kvs[0].lease));
            proxy.reset_and_refuse_connections();
        }
        let timeout = if fault == "timeout" { "2s" } else { "30s" };
        let (mut sh, folder) = recipe(&shell, script, "limit: 200", "touch testing; exec sleep 1000", timeout);
        let mut job = Job::of(sh.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
        until_changed(saves).await;
        match fault {
            "crash" => expire_last_report(&shell, &reports).await,
            "timeout" => {
                let mut messages = String::new();
                while !messages.contains(", pid ") {
                    let line = job.stderr_line().await;
                    assert!(!line.is_empty(), "{name}: no instance was named: {messages}");
                    messages += &line;
                }
            }
            "cancelled in the wait" => Job::signal(job.pid(), libc::SIGTERM),
            _ => {
                let is_testing = async || folder.path().join("testing").exists().then_some(());
                eventually(4 * WAIT_TIMEOUT, "the smoke test", is_testing).await;
                Job::signal(job.pid(), libc::SIGTERM);
            }
        }
        if fault != "crash" {
            proxy.end_fault();
        }
        assert_exit(&mut job, 1, "").await;
        let limit = shell.run(&["config", "get", name, "limit"]).await.out;
        assert_eq!(limit, if name == "billing" { "5\n" } else { "" }, "{name}, {fault}");
    }
    let both =
        async |fault| tokio::join!(scenario(PIPELINE, "billing", fault), scenario(CANARY, "billing-canary", fault));
    tokio::join!(both("crash"), both("timeout"));
    tokio::join!(both("cancelled in the wait"), both("cancelled in the test"));
}

#[tokio::test]
async fn a_value_after_which_the_canary_ends_reaches_no_other_instance() {
    let shell = Shell::open().await;
    shell.config(&["set", "billing", "limit", "5"], 0).await;
    let canary = instance(&shell.client, &["billing", "billing-canary"], 500).await;
    let _other = instance(&shell.client, &["billing"], 500).await;
    shell.until_reports("billing-canary", 1).await;
    let (mut sh, _folder) = recipe(&shell, CANARY, "", "true", "5s");
    let mut job = Job::of(sh.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    eventually(WAIT_TIMEOUT, "the change", async || (canary.get().limit == 200).then_some(())).await;
    drop(canary);
    assert_exit(&mut job, 1, "it was rolled back").await;
    assert_eq!(shell.config(&["get", "billing"], 0).await.out, "limit: 5\n");
}
