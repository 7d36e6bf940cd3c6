//! `gocore-etcd schedule`, and how `gocore-etcd jobs` shows and steers its job.

use gocore_etcd_core::{Job as Run, JobState};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use serde_json::json;

use crate::shell::{Job, Shell, children};

/// No due time comes during a test.
const RARELY: [&str; 2] = ["--every", "20000days"];
/// Prints its process id, and exits with 0 at SIGTERM or SIGUSR1.
const WAITING: &str = "trap 'exit 0' TERM USR1; echo $$; while :; do sleep 0.05 & wait $!; done";

async fn until_hosts(shell: &Shell, count: usize) {
    let find = async || shell.client.job_status().await.unwrap().pop().filter(|job| job.hosts.len() == count);
    eventually(WAIT_TIMEOUT, "the hosts are listed", find).await;
}

/// Starts a host of the job "a".
async fn host(shell: &Shell, flags: &[&str], script: &str) -> Job {
    let host = shell.start(&[&["schedule", "a"], flags, &["--", "sh", "-c", script]].concat());
    until_hosts(shell, 1).await;
    host
}

/// Starts a host and one run of `WAITING`, and returns the process id of that too.
async fn host_with_run(shell: &Shell, flags: &[&str]) -> (Job, i32) {
    let mut host = host(shell, &[&RARELY, flags].concat(), WAITING).await;
    shell.client.request_run("a").await.unwrap();
    let command = host.line().await.parse().unwrap();
    (host, command)
}

async fn last_run(shell: &Shell) -> Run {
    shell.client.jobs().await.unwrap().remove(0)
}

#[tokio::test]
async fn a_job_is_listed_run_paused_and_reset() {
    let shell = Shell::open().await;
    let flags = ["--cron", "0 0 29 2 *", "--time-zone", "Europe/Berlin"];
    let mut host = host(&shell, &flags, "echo $GOCORE_ETCD_JOB_DUE; exit 3").await;
    let listed = shell.run(&["jobs", "--json", "--check"]).await;
    let job = &listed.json()[0];
    assert_eq!((listed.code, &job["state"], job.get("due")), (0, &json!("scheduled"), None));
    assert_eq!([&job["schedule"], &job["problem"]], ["0 0 29 2 * Europe/Berlin", ""]);
    assert!(job["next_due"].as_str().unwrap().ends_with("-02-28T23:00:00Z"), "{job}");

    let run = shell.run(&["jobs", "--run", "a", "--wait"]).await;
    assert!(run.code == 1 && run.out.contains("failed: exit code 3"), "{run:?}");
    assert!(host.line().await.ends_with("-02-28T23:00:00Z"));
    host.stderr_line_with("a job has failed").await;
    let (plain, checked) = (shell.run(&["jobs"]).await, shell.run(&["jobs", "--check"]).await);
    assert_eq!((plain.code, plain.err.as_str()), (0, ""));
    assert_eq!((checked.code, checked.err.as_str()), (1, "gocore-etcd: a: its last run has failed\n"));

    assert_eq!(shell.run(&["jobs", "--pause", "a"]).await.code, 0);
    assert_eq!(shell.run(&["jobs", "--run", "a", "--wait", "--json"]).await.json()["attempt"], 2);
    let history = shell.run(&["jobs", "a", "--check"]).await;
    assert!(history.code == 0 && history.out.lines().count() == 3 && history.out.contains("paused"), "{history:?}");
    assert_eq!(shell.run(&["jobs", "--resume", "a"]).await.code, 0);

    Job::signal(host.pid(), libc::SIGTERM);
    assert_eq!(host.exited().await.code(), Some(143));
    until_hosts(&shell, 0).await;
    assert!(shell.run(&["jobs"]).await.err.contains("a: no host schedules it"));
    for (flags, code) in [
        (&["--run", "a"][..], 66),
        (&["--reset", "a"], 0),
        (&["--check"], 0),
        (&["a"], 66),
        (&["--pause", "a"], 66),
        (&["--wait"], 64),
        (&["--pause", "a", "--resume", "a"], 64),
    ] {
        assert_eq!(shell.run(&[&["jobs"], flags].concat()).await.code, code, "{flags:?}");
    }
}

#[tokio::test]
async fn each_due_time_runs_the_command() {
    let shell = Shell::open().await;
    let mut host = host(&shell, &["--every", "200ms"], "echo $GOCORE_ETCD_JOB_DUE").await;
    let (first, second) = (host.line().await, host.line().await);
    assert!(first.starts_with("20") && second.starts_with("20") && first != second, "{first} {second}");
}

#[tokio::test]
async fn with_drain_a_command_finishes_after_sigterm() {
    let shell = Shell::open().await;
    let (mut host, command) = host_with_run(&shell, &["--drain", "1m"]).await;
    Job::signal(host.pid(), libc::SIGTERM);
    Job::signal(command, libc::SIGUSR1);
    assert_eq!((host.exited().await.code(), last_run(&shell).await.state), (Some(143), JobState::Succeeded));
}

#[tokio::test]
async fn a_command_that_has_got_the_signal_is_interrupted_whatever_its_exit_code() {
    for (drain, receivers) in [("0", "program"), ("50ms", "program"), ("1m", "group"), ("1m", "each process")] {
        let shell = Shell::open().await;
        let (mut host, command) = host_with_run(&shell, &["--drain", drain]).await;
        let pids = match receivers {
            "program" => vec![host.pid()],
            "group" => vec![-host.pid()],
            // As systemd does by default.
            _ => [vec![host.pid()], children(host.pid()), vec![command]].concat(),
        };
        pids.into_iter().for_each(|pid| Job::signal(pid, libc::SIGTERM));
        let ended = (host.exited().await.code(), last_run(&shell).await.state);
        assert_eq!(ended, (Some(143), JobState::Interrupted), "{drain}, {receivers}");
    }
}

#[tokio::test]
async fn a_signal_ends_the_schedule_also_while_it_waits_for_what_the_command_has_left() {
    let shell = Shell::open().await;
    let script = "trap '' TERM; sleep 1000 & echo $!";
    let mut host = host(&shell, &RARELY, script).await;
    shell.client.request_run("a").await.unwrap();
    let left = host.line().await.parse().unwrap();
    host.stderr_line_with("left processes running").await;
    Job::signal(host.pid(), libc::SIGTERM);
    Job::signal(left, libc::SIGKILL);
    assert_eq!(host.exited().await.code(), Some(143));
    assert!(last_run(&shell).await.reason.contains("its background work was terminated"));
}

#[tokio::test]
async fn at_its_time_limit_a_run_fails_and_the_command_is_terminated() {
    let shell = Shell::open().await;
    let flags = [&RARELY[..], &["--time-limit", "1s", "--grace", "200ms"]].concat();
    let _host = host(&shell, &flags, "trap '' TERM; sleep 1000").await;
    // The second run needs the lock of the first.
    for attempt in 1..=2 {
        let run = shell.run(&["jobs", "--run", "a", "--wait", "--json"]).await.json();
        assert_eq!(json!([run["attempt"], run["reason"]]), json!([attempt, "it has reached its time limit of 1s"]));
    }
}

#[tokio::test]
async fn a_wrong_schedule_or_a_missing_command_ends_it() {
    let shell = Shell::open().await;
    for flags in [
        &["--cron", "60 * * * *"][..],
        &["--cron", "0 3 */2 * MON"],
        &["--cron", "@daily", "--time-zone", "Europe/Berlim"],
        &["--every", "1h", "--time-zone", "UTC"],
        &["--every", "1h", "--attempts", "0"],
        &["--every", "1h", "--time-limit", "0"],
        &[],
    ] {
        let refused = shell.run(&[&["schedule", "a"], flags, &["--", "true"]].concat()).await;
        assert_eq!(refused.code, 64, "{flags:?}: {refused:?}");
    }
    assert_eq!(shell.run(&["schedule", "a", "--every", "100ms", "--", "/missing"]).await.code, 127);
    assert_eq!(last_run(&shell).await.state, JobState::Failed);
}

#[tokio::test]
async fn a_command_may_signal_its_own_process_group() {
    let shell = Shell::open().await;
    let _host = host(&shell, &RARELY, "trap '' TERM; kill 0").await;
    for attempt in 1..=2 {
        let run = shell.run(&["jobs", "--run", "a", "--wait", "--json"]).await.json();
        assert_eq!(json!([run["attempt"], run["state"]]), json!([attempt, "succeeded"]));
    }
}
