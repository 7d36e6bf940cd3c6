//! Changes after which programs vanish: `--bake`, `--min-instances` and `status --wait`.

use std::env;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::agents::{Language, Program, Programs};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{eventually, omit_or_fail_in_ci};
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::instances::{instance, states};
use super::wait::{assert_exit, cut_off_instance, expire_last_report, shell_with_limit_5, start_set};
use crate::shell::{Shell, open_terminal, shown_until};

const FATAL_PORT: u16 = 666;
/// The pause of the supervisor before it starts a program again.
const RESTART_DELAY: Duration = Duration::from_secs(3);
/// If it is set, this test program is the program in Rust. It has the seconds that this outlives the fatal port.
const FATAL_DELAY: &str = "GOCORE_ETCD_FATAL_DELAY";

async fn run_as_rust_program(fatal_delay: Duration) {
    let config = ClientConfig::new([env::var("ETCDCTL_ENDPOINTS").unwrap()]);
    let client = Client::connect(config.prefix(env::var("GOCORE_ETCD_PREFIX").unwrap())).await.unwrap();
    let manager = Manager::new("app", json!({"port": 80})).source(client.config_source("app").unwrap()).report(true);
    manager.on_change(move |_, new: &Value| match (new["port"] == FATAL_PORT, fatal_delay.is_zero()) {
        (true, true) => std::process::exit(3),
        (true, false) => drop(tokio::spawn(async move {
            sleep(fatal_delay).await;
            std::process::exit(3)
        })),
        (false, _) => {}
    });
    manager.start_watch().await.unwrap();
    std::future::pending().await
}

/// Keeps the program in Rust and the agents running, until the result is dropped.
fn supervise(shell: &Shell, agents: &[Program], folder: &Path, fatal_delay: u64) -> JoinSet<()> {
    let mut supervisor = JoinSet::new();
    let mut rust = Command::new(env::current_exe().unwrap());
    rust.arg("a_value_that_kills_supervised_programs").envs(shell.variables.clone());
    rust.env(FATAL_DELAY, fatal_delay.to_string()).stdout(Stdio::null()).kill_on_drop(true);
    supervisor.spawn(async move {
        loop {
            rust.status().await.unwrap();
            sleep(RESTART_DELAY).await;
        }
    });
    let configure = json!({
        "do": "configure", "name": "app", "path": folder,
        "report": 1, "fatal_port": FATAL_PORT, "fatal_delay": fatal_delay,
    });
    for program in agents {
        let program = program.clone();
        let (prefix, endpoints, configure) = (shell.client.key([]), [shell.server.endpoint()], configure.clone());
        supervisor.spawn(async move {
            loop {
                let mut agent = program.start(&prefix, &endpoints);
                agent.send(&configure).unwrap();
                while agent.next().await.is_some() {}
                sleep(RESTART_DELAY).await;
            }
        });
    }
    supervisor
}

#[tokio::test]
async fn a_value_that_kills_supervised_programs_at_once_or_later_is_undone() {
    if let Ok(delay) = env::var(FATAL_DELAY) {
        return run_as_rust_program(Duration::from_secs(delay.parse().unwrap())).await;
    }
    let build = || Programs::build_for_languages(&[Language::C, Language::Python]);
    let programs = tokio::task::spawn_blocking(build).await.unwrap().unwrap_or_else(|why| panic!("{why:#}"));
    for (language, why) in &programs.missing {
        omit_or_fail_in_ci(&format!("a fatal change of a program in {}", language.name()), why);
    }
    let count = programs.available.len() + 1;
    let scenario = async |fatal_delay: u64, flags: &[&str]| {
        let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
        shell.config(&["set", "app", "port", "81"], 0).await;
        std::fs::write(folder.path().join("app.yaml"), "{}").unwrap();
        let _supervisor = supervise(&shell, &programs.available, folder.path(), fatal_delay);
        shell.until_reports("app", count as u64).await;

        let set = ["config", "set", "app", "port", &FATAL_PORT.to_string(), "--rollback-if-refused", "--json"];
        let set = shell.command(&[&set[..], &["--wait-timeout", "1m"], flags].concat()).output().await.unwrap();
        let result: Value = serde_json::from_slice(&set.stdout).unwrap();
        assert!(set.status.code() == Some(1) && states(&result["instances"]).contains(&"vanished"), "{set:?}");
        assert!(String::from_utf8_lossy(&set.stderr).ends_with("it was rolled back\n"), "{set:?}");
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "port: 81\n");

        // Version 3 is the rollback.
        let run_again = async || {
            let instances = shell.run(&["config", "status", "app", "--json"]).await.json();
            let is_restored = |it: &&Value| it["version"] == 3 && it["state"] == "applied";
            (instances.as_array()?.iter().filter(is_restored).count() == count).then_some(())
        };
        eventually(4 * WAIT_TIMEOUT, "all programs run with the old value", run_again).await;
    };
    tokio::join!(scenario(0, &[]), scenario(2, &["--bake", "3s"]));
}

#[tokio::test]
async fn an_instance_that_vanishes_is_named_and_fails_the_change() {
    for (others, flag, limit) in [(1, "--wait", 50), (0, "--rollback-if-refused", 5)] {
        let shell = shell_with_limit_5().await;
        let _other = if others == 1 { Some(instance(&shell.client, &["app"], 100).await) } else { None };
        shell.until_reports("app", others).await;
        let _vanishing = cut_off_instance(&shell, others + 1).await;
        let reports = shell.client.kv().list(shell.reports("app")).await.unwrap();
        let mut set = start_set(&shell, &[flag]).await;
        expire_last_report(&shell, &reports).await;
        assert_exit(&mut set, 1, "vanished: command_line").await;
        assert_eq!(shell.config(&["get", "app"], 0).await.out, format!("limit: {limit}\n"));
    }
}

/// Leaves the report of a program that has applied what is stored, and has crashed.
async fn leave_report(shell: &Shell, id: u32) -> i64 {
    let stored = Reports(&shell.client.config_source("app").unwrap()).target(0).await.unwrap();
    let report = json!({"digest": stored.digest, "revision": stored.revision, "state": "applied", "ended": false});
    let lease = shell.client.leases().grant(Duration::from_secs(15)).await.unwrap();
    let key = shell.client.key([".gocore-status", "app", &id.to_string()]);
    shell.client.kv().put_under(key, report.to_string(), lease).await.unwrap();
    lease
}

#[tokio::test]
async fn a_guarded_change_is_not_blamed_for_crashes_before_it() {
    let scenario = async |keeps_crashing: bool, code, message, stored| {
        let shell = shell_with_limit_5().await;
        let _running = instance(&shell.client, &["app"], 100).await;
        shell.until_reports("app", 1).await;
        let (lease, leases) = (leave_report(&shell, 0).await, shell.client.leases());
        let is_late = async || leases.time_to_live(lease, false).await.unwrap().is_none_or(|it| it.ttl.as_secs() < 8);
        let crashes = async {
            for id in (1..).take_while(|_| keeps_crashing) {
                sleep(RESTART_DELAY).await;
                leave_report(&shell, id).await;
            }
            std::future::pending().await
        };
        let change = async {
            eventually(4 * WAIT_TIMEOUT, "a missed renewal", async || is_late().await.then_some(())).await;
            let set = ["config", "set", "app", "limit", "6", "--rollback-if-refused", "--wait-timeout", "20s"];
            assert_exit(&mut shell.start(&set), code, message).await;
        };
        tokio::select! { () = crashes => {}, () = change => {} }
        assert_eq!(shell.config(&["get", "app"], 0).await.out, stored);
    };
    tokio::join!(scenario(false, 0, "", "limit: 6\n"), scenario(true, 1, "instances keep crashing", "limit: 5\n"));
}

#[tokio::test]
async fn an_instance_that_ends_in_order_after_it_has_applied_a_change_is_named() {
    let shell = shell_with_limit_5().await;
    let (_staying, ending) =
        (instance(&shell.client, &["app"], 100).await, instance(&shell.client, &["app"], 100).await);
    shell.until_reports("app", 2).await;
    let (screen, terminal) = open_terminal();
    let mut set =
        shell.command(&["config", "set", "app", "limit", "6", "--bake", "3s"]).stderr(terminal).spawn().unwrap();
    shown_until(&screen, "baking in 2 instances").await;
    drop(ending);
    let shown = shown_until(&screen, "1 instances have ended after they applied it, and 1 run").await;
    assert!(shown.contains("applied, then ended: command_line"), "{shown}");
    assert!(set.wait().await.unwrap().success());
}

#[tokio::test]
async fn a_manager_that_a_panic_drops_has_vanished() {
    let shell = shell_with_limit_5().await;
    let manager = instance(&shell.client, &["app"], 100).await;
    shell.until_reports("app", 1).await;
    let mut set = start_set(&shell, &["--bake", "1h"]).await;
    let panicking = tokio::spawn(async move { panic!("with {manager:?}") });
    panicking.await.unwrap_err();
    assert_exit(&mut set, 1, "vanished: command_line").await;
}

#[tokio::test]
async fn all_instances_may_be_replaced_in_order_while_a_change_bakes() {
    let shell = shell_with_limit_5().await;
    let closed = shell.client_at(shell.server.endpoint()).await;
    let old = [instance(&closed, &["app"], 100).await, instance(&shell.client, &["app"], 100).await];
    shell.until_reports("app", 2).await;
    let (screen, terminal) = open_terminal();
    let set = ["config", "set", "app", "limit", "50", "--rollback-if-refused", "--bake", "2s", "--min-instances", "2"];
    let set = shell.command(&set).stderr(terminal).spawn().unwrap();
    shown_until(&screen, "baking in 2 instances, 2 s left").await;
    closed.close().await.unwrap();
    drop(old);
    shell.until_reports("app", 0).await;
    let _new = [instance(&shell.client, &["app"], 100).await, instance(&shell.client, &["app"], 100).await];
    let set = set.wait_with_output().await.unwrap();
    assert!(set.status.success() && set.stdout.ends_with(b"applied by 2 of 2 instances\n"), "{set:?}");
}

#[tokio::test]
async fn an_outage_while_a_change_bakes_gives_neither_a_success_nor_a_rollback() {
    let mut shell = Shell::with_own_server().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let (manager, proxy) = cut_off_instance(&shell, 1).await;
    proxy.end_fault();
    let reports = shell.client.kv().list(shell.reports("app")).await.unwrap();
    let (screen, terminal) = open_terminal();
    let set = ["config", "set", "app", "limit", "6", "--rollback-if-refused", "--bake", "2s", "--wait-timeout", "20s"];
    let mut set = shell.command(&set).stderr(terminal).spawn().unwrap();
    shown_until(&screen, "baking").await;
    proxy.reset_and_refuse_connections();
    let server = Arc::get_mut(&mut shell.server).unwrap();
    server.kill();
    shown_until(&screen, "the watch is behind").await;
    server.restart().await;
    expire_last_report(&shell, &reports).await;
    shown_until(&screen, "silent: command_line").await;
    assert_eq!((set.wait().await.unwrap().code(), manager.get().limit), (Some(1), 6));
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 6\n");
}

#[tokio::test]
async fn too_few_instances_with_the_newest_version_are_a_failure() {
    let shell = shell_with_limit_5().await;
    shell.config(&["status", "app", "--min-instances", "1"], 1).await;
    shell.config(&["status", "app", "--wait-timeout", "100ms"], 1).await;
    let _first = instance(&shell.client, &["app"], 100).await;
    shell.until_reports("app", 1).await;
    let set = shell.config(&["set", "app", "limit", "6", "--min-instances", "2", "--wait-timeout", "3s"], 1).await;
    assert!(set.err.contains("1 instances run with the newest version, and --min-instances is 2"), "{set:?}");

    // An instance that is behind does not count, nor, for --wait, one that no longer renews its lease.
    let (_cut_off, proxy) = cut_off_instance(&shell, 2).await;
    shell.config(&["status", "app", "--min-instances", "2"], 0).await;
    let mut with_dead = shell.start(&["config", "status", "app", "--min-instances", "2", "--wait-timeout", "1s"]);
    shell.config(&["status", "app", "--wait"], 0).await;
    shell.config(&["set", "app", "limit", "7"], 0).await;
    shell.config(&["status", "app", "--min-instances", "2"], 1).await;
    assert_exit(&mut with_dead, 1, "--min-instances is 2").await;
    let mut status = shell.start(&["config", "status", "app", "--min-instances", "2", "--wait"]);
    proxy.end_fault();
    assert_exit(&mut status, 0, "").await;
}
