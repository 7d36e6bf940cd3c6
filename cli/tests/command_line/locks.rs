//! `gocore-etcd lock` and `lead`: the command runs only while the lock is held, and none of its processes survives it.
//!
//! Exit codes: 70 an error without a code of its own, 75 another client holds the lock, 76 the lock was lost.

use std::fs;
use std::time::Duration;

use gocore_etcd_core::{Lock, Range};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;

use crate::shell::{Job, Shell, children};

/// Starts a daemon that has left the session, prints `ready`, and waits. The daemon keeps standard output open.
const DAEMON_SCRIPT: &str = "trap 'echo asked; exit 5' TERM; (setsid sleep 1000 &) ; echo ready; sleep 1000 & wait";

async fn lock_key_count(shell: &Shell) -> usize {
    shell.client.kv().list(Range::prefix(shell.client.key(["locks"]))).await.unwrap().kvs.len()
}

async fn next_owner(shell: &Shell) -> Lock {
    let next = shell.client.lock("a", Duration::from_secs(30));
    tokio::time::timeout(WAIT_TIMEOUT, next).await.expect("the lock is released").unwrap()
}

fn exists(pid: i32) -> bool {
    fs::exists(format!("/proc/{pid}")).unwrap()
}

#[tokio::test]
async fn the_command_has_the_fencing_token_and_its_exit_code_is_passed_on() {
    let shell = Shell::open().await.with_env("MINE", "passed");
    let script = "echo $GOCORE_ETCD_LOCK_TOKEN $MINE; cat; exit 7";
    let finished = shell.run(&["lock", "a", "--", "sh", "-c", script]).await;
    let (token, rest) = finished.out.split_once(' ').unwrap();
    assert!(token.parse::<i64>().unwrap() > 1 && rest == "passed\n", "{finished:?}");
    assert_eq!((finished.code, finished.err.as_str()), (7, ""));
    assert_eq!(shell.run(&["lock", "a", "--", "sh", "-c", "kill -9 $$"]).await.code, 128 + 9);
    assert_eq!(lock_key_count(&shell).await, 0);
}

#[tokio::test]
async fn a_taken_lock_gives_exit_code_75_after_the_timeout() {
    let shell = Shell::open().await;
    let _held = shell.client.lock("a", Duration::from_secs(10)).await.unwrap();
    for limit in ["0", "200ms"] {
        let finished = shell.run(&["lock", "a", "--timeout", limit, "--", "echo", "started"]).await;
        assert_eq!((finished.code, finished.out.as_str()), (75, ""), "{finished:?}");
    }
    assert_eq!(lock_key_count(&shell).await, 1);
}

#[tokio::test]
async fn daemons_end_with_the_command_and_before_the_lock() {
    let shell = Shell::open().await;
    // The daemon ignores SIGTERM, so it lives for the grace period after the command has exited.
    let mut job =
        shell.start(&["lock", "a", "--grace", "1", "--", "sh", "-c", "trap '' TERM; setsid sleep 1000 & echo $!"]);
    let daemon = job.line().await.parse().unwrap();
    let _next = next_owner(&shell).await;
    assert!(!exists(daemon), "the daemon runs while the next owner has the lock");
    assert_eq!(job.exited().await.code(), Some(0));
}

#[tokio::test]
async fn all_processes_are_killed_when_the_key_is_deleted() {
    let shell = Shell::open().await;
    let mut job = shell.start(&["lock", "a", "--", "sh", "-c", DAEMON_SCRIPT]);
    assert_eq!(job.line().await, "ready");
    shell.client.kv().delete(shell.client.below(["locks"])).await.unwrap();
    assert_eq!(job.remaining_output().await, "", "SIGKILL, not SIGTERM");
    assert_eq!(job.exited().await.code(), Some(76));
}

#[tokio::test]
async fn all_processes_are_killed_when_gocore_etcd_or_its_watchdog_is_killed() {
    let shell = Shell::open().await;
    // The watchdog is the child process of `gocore-etcd` that supervises the command.
    // Two locks, because the first one stays until its TTL expires.
    for (lock, kill_watchdog) in [("a", false), ("b", true)] {
        let mut job = shell.start(&["lock", lock, "--", "sh", "-c", DAEMON_SCRIPT]);
        assert_eq!(job.line().await, "ready");
        let pid = job.pid();
        Job::signal(if kill_watchdog { children(pid)[0] } else { pid }, libc::SIGKILL);
        job.remaining_output().await;
        assert_eq!(job.exited().await.code(), kill_watchdog.then_some(70));
    }
}

#[tokio::test]
async fn a_stopped_gocore_etcd_does_not_keep_its_command_longer_than_its_lock() {
    let shell = Shell::open().await;
    let mut job = shell.start(&["lock", "a", "--ttl", "4", "--", "sh", "-c", "echo $$; exec sleep 1000"]);
    let command = job.line().await.parse().unwrap();
    // Stop the process group, as Ctrl-Z does.
    Job::signal(-job.pid(), libc::SIGTSTP);
    let _next = next_owner(&shell).await;
    assert!(!exists(command), "the command exists while the next owner has the lock");
    Job::signal(job.pid(), libc::SIGCONT);
    assert_eq!(job.exited().await.code(), Some(76));
}

#[tokio::test]
async fn without_renewals_the_command_gets_sigterm_before_the_lock_expires() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let mut job = shell.start(&["lock", "a", "--ttl", "4", "--grace", "2", "--", "sh", "-c", DAEMON_SCRIPT]);
    assert_eq!(job.line().await, "ready");
    proxy.black_hole();
    assert_eq!(job.remaining_output().await, "asked\n");
    assert_eq!(job.exited().await.code(), Some(76));
}

#[tokio::test]
async fn signals_are_passed_on_once_and_the_lock_waits_for_the_exit() {
    let shell = Shell::open().await;
    let script = "trap 'echo got' USR1; trap 'echo end; exit 3' TERM; sleep 1000 & echo ready; while :; do wait; done";
    let mut job = shell.start(&["lock", "a", "--", "sh", "-c", script]);
    assert_eq!(job.line().await, "ready");
    // Signal the whole group, as the terminal sends SIGINT at Ctrl-C.
    Job::signal(-job.pid(), libc::SIGUSR1);
    assert_eq!(job.line().await, "got");
    // If SIGUSR1 were also passed on, the command would get it a second time before this SIGTERM.
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.remaining_output().await, "end\n");
    assert_eq!(job.exited().await.code(), Some(3));
    assert_eq!(lock_key_count(&shell).await, 0);
}

#[tokio::test]
async fn a_signal_after_the_exit_of_the_command_does_not_stop_the_release() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let mut job = shell.start(&["lock", "a", "--", "sh", "-c", "echo $$; exec sleep 1000"]);
    let command: i32 = job.line().await.parse().unwrap();
    // Stop `gocore-etcd`, so that it finds the exit of the command and the signal at the same time.
    Job::signal(job.pid(), libc::SIGSTOP);
    Job::signal(command, libc::SIGKILL);
    let ended = async || (!exists(command)).then_some(());
    eventually(WAIT_TIMEOUT, "the command ends", ended).await;
    proxy.hold_requests();
    Job::signal(job.pid(), libc::SIGTERM);
    Job::signal(job.pid(), libc::SIGCONT);
    let early = tokio::time::timeout(Duration::from_millis(500), job.child.wait()).await;
    assert!(early.is_err(), "it waits for etcd: {early:?}");
    proxy.end_fault();
    assert_eq!(job.exited().await.code(), Some(128 + 9));
    assert_eq!(lock_key_count(&shell).await, 0);
}

#[tokio::test]
async fn waiting_continues_after_an_outage_that_is_longer_than_the_ttl() {
    let (shell, proxy) = Shell::with_own_server().await.with_env("ETCDCTL_COMMAND_TIMEOUT", "3s").behind_proxy();
    // The owner is only a key, so it adds no watcher to etcd's metrics.
    let owner = shell.client.key(["locks", "a", "1"]);
    shell.client.kv().put(&*owner, "").await.unwrap();
    let mut job = shell.start(&["lock", "a", "--ttl", "2", "--", "echo", "started"]);
    // The job's key alone would not show that it has received etcd's response. It then watches two keys: the one that
    // the library writes for its lease, and the owner's key.
    let is_waiting = async || (shell.server.metrics().await.watchers() >= 2).then_some(());
    eventually(WAIT_TIMEOUT, "it waits", is_waiting).await;
    proxy.reset_and_refuse_connections();
    // First the place in the queue is lost, then etcd is still unavailable.
    for _ in 0..2 {
        let message = job.stderr_line().await;
        assert!(message.contains("trying again: "), "{message:?}");
    }
    proxy.end_fault();
    shell.client.kv().delete(&*owner).await.unwrap();
    assert_eq!(job.line().await, "started");
    assert_eq!(job.exited().await.code(), Some(0));
}

#[tokio::test]
async fn a_signal_while_waiting_leaves_the_queue() {
    let shell = Shell::open().await;
    let _held = shell.client.lock("a", Duration::from_secs(10)).await.unwrap();
    let mut job = shell.start(&["lock", "a", "--", "echo", "started"]);
    let queued = async || (lock_key_count(&shell).await == 2).then_some(());
    eventually(WAIT_TIMEOUT, "it waits", queued).await;
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.remaining_output().await, "");
    assert_eq!(job.exited().await.code(), Some(128 + 15));
    assert_eq!(lock_key_count(&shell).await, 1);
}

#[tokio::test]
async fn a_leader_starts_again_when_its_leadership_is_regained() {
    let shell = Shell::open().await;
    let script = "echo $GOCORE_ETCD_LEADER_TOKEN; exec sleep 1000";
    let mut job = shell.start(&["lead", "boss", "--id", "me", "--", "sh", "-c", script]);
    let first: i64 = job.line().await.parse().unwrap();
    assert_eq!(shell.client.leader("boss").await.unwrap().unwrap().identity, "me");
    shell.client.kv().delete(shell.client.below(["elections"])).await.unwrap();
    assert!(job.line().await.parse::<i64>().unwrap() > first);
    Job::signal(job.pid(), libc::SIGTERM);
    job.remaining_output().await;
    assert_eq!(job.exited().await.code(), Some(128 + 15));
    assert_eq!(shell.client.leader("boss").await.unwrap(), None);
}
