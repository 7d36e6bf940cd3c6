//! `--wait`, `--wait-timeout` and `--rollback-if-refused`

use std::fs;
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_core::etcd_client::Permission;
use gocore_etcd_core::{Client, ClientConfig, Listing};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Proxy, Server, eventually, repeat_if_stalled};
use serde_json::json;
use tokio::time::timeout;

use super::instances::{Settings, instance, states};
use crate::shell::{Job, Shell, open_terminal, shown_until};

pub(super) async fn shell_with_limit_5() -> Shell {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "limit", "5"], 0).await;
    shell
}

/// An instance that refuses a limit above 10, and that has reported and then gets nothing from etcd.
pub(super) async fn cut_off_instance(shell: &Shell, reports: u64) -> (Manager<Settings>, Proxy) {
    let proxy = Proxy::start(shell.server.address());
    let manager = instance(&shell.client_at(proxy.endpoint()).await, &["app"], 10).await;
    shell.until_reports("app", reports).await;
    proxy.reset_and_refuse_connections();
    (manager, proxy)
}

/// Starts `config set app limit 50`, and returns when it has saved.
pub(super) async fn start_set(shell: &Shell, flags: &[&str]) -> Job {
    let mut set = shell.start(&[&["config", "set", "app", "limit", "50"], flags].concat());
    assert!(set.line().await.starts_with("app: version 2"));
    set
}

/// Ends the lease of the report that was created last, as its expiry does.
pub(super) async fn expire_last_report(shell: &Shell, reports: &Listing) {
    let lease = reports.kvs.iter().max_by_key(|kv| kv.create_revision).unwrap().lease;
    // On a busy machine, it may have expired already.
    drop(shell.server.client().await.lease_revoke(lease).await);
}

pub(super) async fn assert_exit(job: &mut Job, code: i32, message: &str) {
    let status = timeout(4 * WAIT_TIMEOUT, job.child.wait()).await.expect("it exits").unwrap();
    let mut messages = String::new();
    while let line = job.stderr_line().await
        && !line.is_empty()
    {
        messages += &line;
    }
    assert!(status.code() == Some(code) && messages.contains(message), "{status}: {messages}");
}

#[tokio::test]
async fn each_write_waits_and_a_refused_one_is_undone() {
    let shell = shell_with_limit_5().await.with_env("VISUAL", "").with_env("EDITOR", "sed -i s/5/50/");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "limit: 50").unwrap();
    // Its handler fails for the default, which `unset` restores.
    let picky = instance(&shell.client, &["app"], 100).await;
    picky.on_change(|_, new| assert_ne!(new.limit, 1));
    let managers = [instance(&shell.client, &["app"], 10).await, picky];
    shell.until_reports("app", 2).await;
    for (write, state) in [
        (&["set", "app", "limit", "50"][..], "refused"),
        (&["import", "app", file.path().to_str().unwrap()], "refused"),
        (&["edit", "app"], "refused"),
        (&["rollback", "app", "2"], "refused"),
        (&["unset", "app", "limit"], "failed"),
        (&["set", "app", "limit", "50", "--no-history"], "refused"),
    ] {
        let undone = shell.config(&[write, &["--wait", "--rollback-if-refused", "--json"]].concat(), 1).await;
        assert!(undone.err.contains(&format!("{state}: command_line")), "{undone:?}");
        let result = undone.json();
        assert_eq!(states(&result["instances"]), ["applied", state]);
        assert_eq!((&result["applied"], &result["rollback"]["applied"]), (&json!(false), &json!(true)), "{undone:?}");
        assert_eq!(managers.each_ref().map(|manager| manager.get().limit), [5, 5]);
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 5\n");
    }
    assert!(shell.config(&["history", "app"], 0).await.out.contains("rollback to version 1  version 2 was refused"));
    for _changed in [true, false] {
        let applied = shell.config(&["set", "app", "limit", "7", "--wait"], 0).await;
        assert!(applied.out.ends_with("app: applied by 2 of 2 instances\n") && applied.err.is_empty(), "{applied:?}");
        assert_eq!(managers.each_ref().map(|manager| manager.get().limit), [7, 7]);
    }
    shell.config(&["set", "app", "limit", "50", "--wait"], 1).await;
    let unchanged = shell.config(&["set", "app", "limit", "50", "--rollback-if-refused"], 1).await;
    assert!(unchanged.err.contains("nothing was rolled back"), "{unchanged:?}");
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 50\n");
}

#[tokio::test]
async fn the_rollback_of_a_first_change_reaches_the_instances_that_applied_it() {
    for flags in [&[][..], &["--no-history"]] {
        let shell = Shell::open().await;
        let managers = [instance(&shell.client, &["app"], 10).await, instance(&shell.client, &["app"], 100).await];
        shell.until_reports("app", 2).await;
        let set = ["set", "app", "limit", "50", "--rollback-if-refused", "--json"];
        let undone = shell.config(&[&set[..], flags].concat(), 1).await;
        assert_eq!(states(&undone.json()["instances"]), ["applied", "refused"]);
        assert_eq!(states(&undone.json()["rollback"]["instances"]), ["applied", "applied"]);
        assert_eq!(managers.each_ref().map(|manager| manager.get().limit), [1, 1]);
        assert_eq!(shell.config(&["get", "app", "--json"], 0).await.out, "{}\n");
    }
}

#[tokio::test]
async fn a_refused_change_is_undone_although_nobody_reads_the_output() {
    let shell = shell_with_limit_5().await;
    let _instance = instance(&shell.client, &["app"], 10).await;
    shell.until_reports("app", 1).await;
    for (limit, code) in [("7", 0), ("50", 1)] {
        // Unlike a closed pipe, this also fails while the child of another test has inherited the other end.
        let (closed, _reader) = UnixStream::pair().unwrap();
        closed.shutdown(Shutdown::Write).unwrap();
        let mut set = shell.command(&["config", "set", "app", "limit", limit, "--rollback-if-refused"]);
        let set = set.stdout(OwnedFd::from(closed)).spawn().unwrap().wait_with_output();
        let set = timeout(WAIT_TIMEOUT, set).await.expect("it exits").unwrap();
        assert_eq!(set.status.code(), Some(code), "{set:?}");
        assert!(String::from_utf8_lossy(&set.stderr).contains("app: version"), "{set:?}");
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 7\n");
    }
}

#[tokio::test]
async fn it_is_no_success_if_nobody_reports() {
    let set = Shell::open().await.config(&["set", "app", "limit", "5", "--wait", "--json"], 66).await;
    assert_eq!((&set.json()["version"], &set.json()["applied"]), (&json!(1), &json!(false)));
}

#[tokio::test]
async fn a_silent_instance_is_named_and_causes_no_rollback() {
    let shell = shell_with_limit_5().await;
    let _silent = cut_off_instance(&shell, 1).await;
    let set = shell.config(&["set", "app", "limit", "6", "--wait-timeout", "1s", "--rollback-if-refused"], 1).await;
    assert!(
        set.err.contains("silent: command_line") && set.err.contains(&format!("pid {}", std::process::id())),
        "{set:?}"
    );
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 6\n");
}

#[tokio::test]
async fn a_silent_instance_does_not_delay_a_rollback() {
    let shell = shell_with_limit_5().await;
    let _refusing = instance(&shell.client, &["app"], 10).await;
    let _silent = cut_off_instance(&shell, 2).await;
    let mut set = start_set(&shell, &["--rollback-if-refused", "--wait-timeout", "1h"]).await;
    assert!(set.stderr_line().await.contains("refused: "));
    assert!(set.stderr_line().await.contains("pending: "));
    assert!(set.stderr_line().await.contains("rolling app back"));
}

#[tokio::test]
async fn an_instance_of_version_0_4_that_goes_is_not_waited_for() {
    for (others, code, message) in [(1, 0, "ended: old"), (0, 66, "all instances have ended")] {
        let shell = shell_with_limit_5().await;
        let _other = if others == 1 { Some(instance(&shell.client, &["app"], 100).await) } else { None };
        let key = shell.client.key([".gocore-status", "app", "old"]);
        shell.client.kv().put(&*key, r#"{"program":"old","digest":"d","revision":1,"state":"applied"}"#).await.unwrap();
        shell.until_reports("app", others + 1).await;
        let mut set = start_set(&shell, &["--wait-timeout", "1h"]).await;
        shell.client.kv().delete(key).await.unwrap();
        assert_exit(&mut set, code, message).await;
    }
}

#[tokio::test]
async fn a_restart_of_etcd_with_expired_reports_gives_no_false_success() {
    // The instance that would refuse comes back or not, and another one applies the change or has vanished too.
    async fn scenario(has_other: bool, comes_back: bool) {
        let mut shell = Shell::with_own_server().await;
        shell.config(&["set", "app", "limit", "5"], 0).await;
        let _other = if has_other { Some(instance(&shell.client, &["app"], 100).await) } else { None };
        shell.until_reports("app", has_other.into()).await;
        let (_refusing, proxy) = cut_off_instance(&shell, u64::from(has_other) + 1).await;
        let reports = shell.client.kv().list(shell.reports("app")).await.unwrap();
        let mut set = start_set(&shell, &["--wait-timeout", if comes_back { "1h" } else { "20s" }]).await;
        let server = Arc::get_mut(&mut shell.server).unwrap();
        server.kill();
        assert!(set.stderr_line().await.contains("the watch is behind"));
        server.restart().await;
        expire_last_report(&shell, &reports).await;
        if comes_back {
            // Nothing happens, although the report is gone for longer than an instance needs to restore it.
            tokio::time::sleep(std::time::Duration::from_secs(5)).await;
            proxy.end_fault();
        }
        assert_exit(&mut set, 1, if comes_back { "refused: command_line" } else { "silent: command_line" }).await;
    }
    tokio::join!(scenario(true, true), scenario(true, false), scenario(false, false));
}

#[tokio::test]
async fn it_is_no_success_if_etcd_stays_away() {
    let (shell, proxy) = shell_with_limit_5().await.behind_proxy();
    let _silent = cut_off_instance(&shell, 1).await;
    let mut set = start_set(&shell, &["--wait-timeout", "3s"]).await;
    proxy.reset_and_refuse_connections();
    assert_exit(&mut set, 69, "etcd cannot be reached").await;
}

#[tokio::test]
async fn nothing_is_rolled_back_if_somebody_else_has_saved_since() {
    let shell = shell_with_limit_5().await;
    let (_refusing, proxy) = cut_off_instance(&shell, 1).await;
    let mut set = start_set(&shell, &["--rollback-if-refused"]).await;
    // The command is stopped until the instance has refused and the other save is done.
    Job::signal(set.pid(), libc::SIGSTOP);
    proxy.end_fault();
    let has_refused = async || (shell.run(&["config", "status", "app"]).await.code == 1).then_some(());
    eventually(WAIT_TIMEOUT, "the refusal", has_refused).await;
    // Otherwise its next report would replace the refusal.
    proxy.reset_and_refuse_connections();
    shell.config(&["set", "app", "other", "1"], 0).await;
    Job::signal(set.pid(), libc::SIGCONT);
    assert_exit(&mut set, 1, "somebody else has saved since").await;
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 50\nother: 1\n");
}

#[tokio::test]
async fn a_user_who_may_not_read_the_reports_saves_nothing() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write("/go-core/config/").with_prefix()).await;
    let auth = server.auth().unwrap();
    let shell =
        Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()).with_env("GOCORE_ETCD_PREFIX", "/go-core");
    let shell = shell.with_env("ETCDCTL_USER", &auth.user).with_env("ETCDCTL_PASSWORD", &auth.password);
    for command in [&["set", "app", "limit", "5", "--wait"][..], &["status", "app"]] {
        let denied = shell.config(command, 77).await;
        assert!(denied.err.contains("read on the prefix /go-core/.gocore-status/app/"), "{denied:?}");
    }
    shell.config(&["get", "app"], 66).await;
}

#[tokio::test]
async fn a_terminal_shows_the_progress_and_ctrl_c_ends_the_wait_after_an_editor() {
    let shell = shell_with_limit_5().await.with_env("VISUAL", "").with_env("EDITOR", "sed -i s/5/6/");
    let _applying = instance(&shell.client, &["app"], 10).await;
    let _silent = cut_off_instance(&shell, 2).await;
    let (screen, terminal) = open_terminal();
    let edit = shell.interruptible_command(&[], &["config", "edit", "app", "--wait"]).stderr(terminal).spawn().unwrap();
    shown_until(&screen, "applied by 1, waiting for 1\r").await;
    Job::signal(edit.id().unwrap() as i32, libc::SIGINT);
    let ended = edit.wait_with_output().await.unwrap();
    assert_eq!(ended.status.signal(), Some(libc::SIGINT));
    assert!(!String::from_utf8_lossy(&ended.stdout).contains("applied by"), "it has waited to the end");
}

#[tokio::test]
async fn a_signal_ends_the_wait_with_the_command_that_undoes_the_change() {
    for (signal, flags) in [(libc::SIGTERM, &[][..]), (libc::SIGINT, &["--no-history"])] {
        let shell = shell_with_limit_5().await;
        let _silent = cut_off_instance(&shell, 1).await;
        let (endpoint, prefix) = (shell.server.endpoint(), shell.client.key([]));
        let set = ["config", "set", "app", "limit", "6", "--rollback-if-refused"];
        let mut set = shell.start(&[&set[..], &["--endpoints", &endpoint, "--prefix", &prefix], flags].concat());
        set.line().await;
        Job::signal(set.pid(), signal);
        let message = set.stderr_line_with("stays saved").await;
        let (_, undo) = message.trim().split_once("stays saved; to undo it: gocore-etcd ").expect(&message);
        assert!(undo.contains(&endpoint) && undo.contains(&prefix), "{undo}");
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 6\n");
        assert_eq!(shell.run(&undo.split(' ').collect::<Vec<_>>()).await.code, 0, "{undo}");
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 5\n");
    }
}

#[tokio::test]
async fn a_warning_names_a_path_only_if_no_instance_knows_it() {
    let shell = shell_with_limit_5().await;
    let other = Manager::new("app", json!({"db": {"pool": 1}})).source(shell.client.config_source("app").unwrap());
    let managers = (instance(&shell.client, &["app"], 10).await, other.report(true));
    managers.1.start_watch().await.unwrap();
    shell.until_reports("app", 2).await;
    assert_eq!(shell.config(&["set", "app", "db.pool", "2", "--wait"], 0).await.err, "");
    shell.config(&["set", "app", "db.pol", "2"], 0).await;
    let set = shell.config(&["set", "app", "limti", "5", "--wait"], 0).await;
    assert_eq!(set.err, "gocore-etcd: warning: no instance knows db.pol, limti\n");
    assert!(shell.config(&["status", "app"], 0).await.out.contains("does not know db, limti"));
    let refused = shell.config(&["set", "app", "limit", "11", "--wait"], 1).await;
    assert!(!refused.err.contains("no instance knows"), "the one that refuses knows the limit: {refused:?}");
}

#[tokio::test]
async fn a_guarded_change_is_saved_only_after_a_bad_one_before_it_was_undone() {
    let shell = shell_with_limit_5().await;
    let (_refusing, proxy) = cut_off_instance(&shell, 1).await;
    let mut bad = start_set(&shell, &["--rollback-if-refused"]).await;
    let (screen, terminal) = open_terminal();
    let mut good = shell.command(&["config", "set", "app", "other", "1", "--rollback-if-refused"]);
    let mut good = good.stderr(terminal).spawn().unwrap();
    shown_until(&screen, "waiting for the change before this one").await;
    proxy.end_fault();
    assert_exit(&mut bad, 1, "it was rolled back").await;
    assert!(good.wait().await.unwrap().success());
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 5\nother: 1\n");
}

#[tokio::test]
async fn a_bad_change_that_instances_have_skipped_is_undone_after_the_later_one() {
    let shell = shell_with_limit_5().await;
    let _silent = cut_off_instance(&shell, 1).await;
    let mut bad = start_set(&shell, &["--rollback-if-refused"]).await;
    shell.config(&["set", "app", "other", "1"], 0).await;
    let refuse_what_is_stored = async || {
        let stored = Reports(&shell.client.config_source("app").unwrap()).target(0).await.unwrap();
        let revision = shell.client.kv().put(shell.client.key(["tick"]), "").await.unwrap();
        let report = json!({"digest": stored.digest, "revision": revision, "state": "refused"});
        let key = shell.client.kv().list(shell.reports("app")).await.unwrap().kvs.remove(0).key;
        shell.client.kv().put(key, report.to_string()).await.unwrap();
    };
    refuse_what_is_stored().await;
    shell.config(&["rollback", "app"], 0).await;
    refuse_what_is_stored().await;
    assert_eq!(bad.line().await, "app: applied by 0 of 1 instances");
    assert!(bad.line().await.starts_with("app: version 5"));
    assert_eq!(shell.config(&["get", "app"], 0).await.out, "limit: 5\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_costs_each_manager_one_proposal() {
    // During a stall, the leases of reports expire, and publishing them again costs proposals.
    repeat_if_stalled(async |stalls| {
        let shell = Shell::with_own_server().await;
        stalls.watch(&shell.server);
        assert_one_proposal_for_each_manager(&shell, 30).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_change_costs_each_manager_one_proposal_under_overload() {
    assert_one_proposal_for_each_manager(&Shell::with_own_server().await, 1000).await;
}

async fn assert_one_proposal_for_each_manager(shell: &Shell, count: u64) {
    shell.config(&["set", "app", "limit", "5"], 0).await;
    let mut managers = Vec::new();
    // A report whose write has timed out costs a second proposal, which finds out whether it was applied.
    let config = ClientConfig::new([shell.server.endpoint()]).prefix(shell.client.key([]));
    for _ in 0..10 {
        let client = Client::connect(config.clone().request_timeout(4 * WAIT_TIMEOUT)).await.unwrap();
        for _ in 0..count / 10 {
            managers.push(instance(&client, &["app"], 10).await);
        }
    }
    shell.until_reports("app", count).await;
    // The first write of a report has a short timeout. Once the next one is stored, nothing is left of it.
    let first = shell.command(&["config", "set", "app", "limit", "7", "--wait-timeout", "2m"]).output().await.unwrap();
    assert!(first.status.success(), "{first:?}");
    let before = shell.server.metrics().await.proposals();
    let set = ["config", "set", "app", "limit", "6", "--wait-timeout", "2m", "--rollback-if-refused", "--bake", "1s"];
    let set = shell.command(&set).output().await.unwrap();
    assert!(String::from_utf8_lossy(&set.stdout).contains(&format!("applied by {count} of {count}")), "{set:?}");
    assert!(managers.iter().all(|manager| manager.get().limit == 6));
    assert_eq!(shell.server.metrics().await.proposals() - before, count + 1);
}
