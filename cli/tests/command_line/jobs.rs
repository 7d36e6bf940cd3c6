//! `gocore-etcd once` and `jobs`, and shared locks.

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{LockOptions, OnceOptions};
use serde_json::{Value, json};

use crate::shell::{Job, Shell};

// The exit codes of sysexits.h.
const EX_USAGE: i32 = 64;
const EX_DATAERR: i32 = 65;
const EX_NOINPUT: i32 = 66;
const EX_TEMPFAIL: i32 = 75;

async fn run_json(shell: &Shell, command: &str) -> Value {
    serde_json::from_str(&shell.run(&[command, "--json"]).await.out).unwrap()
}

#[tokio::test]
async fn of_three_hosts_one_runs_the_command_and_the_others_are_silent() {
    let shell = Shell::open().await;
    let host = || shell.run(&["once", "a", "--every", "20000days", "--", "sh", "-c", "echo $GOCORE_ETCD_JOB_DUE"]);
    let hosts = <[_; 3]>::from(tokio::join!(host(), host(), host()));
    assert!(hosts.iter().all(|host| host.code == 0 && host.err.is_empty()), "{hosts:?}");
    assert_eq!(hosts.map(|host| host.out).concat(), "2024-10-04T00:00:00Z\n");
    let job = &run_json(&shell, "jobs").await[0];
    assert_eq!([&job["name"], &job["due"], &job["state"]], ["a", "2024-10-04T00:00:00Z", "succeeded"]);
    assert!(job["duration"].is_number(), "{job}");
}

#[tokio::test]
async fn a_failure_is_recorded_and_repeated_only_with_retry() {
    let shell = Shell::open().await;
    let fails = ["once", "a", "--due", "60", "--", "sh", "-c", "exit 3"];
    assert_eq!((shell.run(&fails).await.code, shell.run(&fails).await.code), (3, 0));
    assert!(shell.run(&["jobs"]).await.out.contains("failed: exit code 3"));
    let retry =
        async |command| shell.run(&["once", "a", "--due", "1970-01-01T00:01:00Z", "--retry", "--", command]).await;
    assert_eq!((retry("/missing").await.code, retry("true").await.code, retry("false").await.code), (127, 0, 0));
    assert!(shell.run(&["jobs"]).await.out.contains("succeeded (attempt 3)"));
}

#[tokio::test]
async fn an_earlier_run_is_a_warning_and_a_future_one_an_error_until_it_is_reset() {
    let shell = Shell::open().await;
    let hourly = async || shell.run(&["once", "a", "--every", "1h", "--", "echo", "started"]).await;
    let earlier = shell.client.once_with("a", OnceOptions::due(UNIX_EPOCH)).await.unwrap().unwrap();
    let skipped = hourly().await;
    assert_eq!((skipped.code, skipped.out.as_str(), skipped.err.lines().count()), (0, "", 1), "{skipped:?}");
    assert!(skipped.err.starts_with("gocore-etcd: a job was not started: an earlier run"), "{skipped:?}");
    earlier.finish().await.unwrap();

    assert_eq!(shell.run(&["once", "a", "--due", "2999-01-01T00:00:00Z", "--", "true"]).await.code, EX_USAGE);
    let ahead = (UNIX_EPOCH.elapsed().unwrap().as_secs() + 7200).to_string();
    assert_eq!(shell.run(&["once", "a", "--due", &ahead, "--", "true"]).await.code, 0);
    let refused = hourly().await;
    assert_eq!((refused.code, refused.out.as_str()), (EX_DATAERR, ""), "{refused:?}");
    // The error quotes the command that resets the job.
    let reset: Vec<_> = refused.err.split('`').nth(1).unwrap().split(' ').skip(1).collect();
    assert_eq!((shell.run(&reset).await.code, shell.run(&reset).await.code), (0, EX_NOINPUT));
    assert_eq!(hourly().await.out, "started\n");
}

#[tokio::test]
async fn a_lock_is_shared_with_readers_or_up_to_a_limit() {
    let shell = Shell::open().await;
    let mut held = Vec::new();
    for options in [LockOptions::new().shared(true), LockOptions::new().limit(2)] {
        held.push(shell.client.lock_with("a", Duration::ZERO, options).await.unwrap());
    }
    for (option, code) in [
        ("--shared", 0),
        ("--limit=3", 0),
        ("--limit=2", EX_TEMPFAIL),
        ("--limit=1", EX_TEMPFAIL),
        ("--limit=0", EX_USAGE),
    ] {
        for timeout in ["0", if code == 0 { "1m" } else { "200ms" }] {
            let finished = shell.run(&["lock", "a", option, "--timeout", timeout, "--", "true"]).await;
            assert!(
                finished.code == code && (code != EX_USAGE || finished.err.contains("--limit")),
                "{option}: {finished:?}"
            );
        }
    }
    let locks = run_json(&shell, "locks").await;
    assert_eq!(json!([locks[0]["shared"], locks[1]["state"], locks[1]["limit"]]), json!([true, "held", 2]));
}

#[tokio::test]
async fn a_due_time_may_have_an_offset() {
    let shell = Shell::open().await;
    let once = async |due| shell.run(&["once", due, "--due", due, "--", "printenv", "GOCORE_ETCD_JOB_DUE"]).await;
    for due in [
        "2025-07-01T03:00:00+02:00",
        "2025-06-30 21:30:00-03:30",
        "2025-07-01T06:45:00,000+0545",
        "2025-07-01T02:00:00+01",
    ] {
        assert_eq!(once(due).await.out, "2025-07-01T01:00:00Z\n", "{due}");
    }
    for offset in ["", "+", "+2", "+26:00", "+02:60", "+02:", "Z+02:00", "+é:00"] {
        let refused = shell.run(&["once", "a", "--due", &format!("2025-07-01T03:00:00{offset}"), "--", "true"]).await;
        assert!(refused.code == EX_USAGE && refused.err.contains("+02:00"), "{offset}: {refused:?}");
    }
}

#[tokio::test]
async fn months_and_years_are_refused_as_a_period() {
    let shell = Shell::open().await;
    for every in ["1month", "3 months", "1M", "1y", "2years", "1day 1M"] {
        let refused = shell.run(&["once", "a", "--every", every, "--", "true"]).await;
        assert!(refused.code == EX_USAGE && refused.err.contains("--due"), "{every}: {refused:?}");
    }
    for every in ["1m", "5weeks", "365d", "1e3"] {
        assert_eq!(shell.run(&["once", every, "--every", every, "--", "true"]).await.code, 0, "{every}");
    }
}

#[tokio::test]
async fn a_verbose_call_says_why_it_is_skipped() {
    let shell = Shell::open().await;
    let assert_skipped = async |flags: &[&str], why| {
        let skipped = shell.run(&[&["-v", "once", "a"], flags, &["--", "false"]].concat()).await;
        assert!(skipped.code == 0 && skipped.err.contains(why), "{why}: {skipped:?}");
    };
    let options = OnceOptions::due(UNIX_EPOCH + Duration::from_secs(60)).retry(true);
    let run = shell.client.once_with("a", options).await.unwrap().unwrap();
    assert_skipped(&["--due=60"], "this period was started before").await;
    assert_skipped(&["--due=60", "--retry"], "is in progress").await;
    assert_skipped(&["--due=30"], "a later period").await;
    run.fail("").await.unwrap();
    assert_skipped(&["--due=60"], "has failed").await;
    shell.client.once_with("a", options).await.unwrap().unwrap().finish().await.unwrap();
    assert_skipped(&["--due=60"], "has succeeded").await;
}

#[tokio::test]
async fn the_program_waits_until_the_result_is_recorded() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let script = "trap 'exit 3' USR1; echo $$; while :; do sleep 0.1; done";
    let mut job = shell.start(&["once", "a", "--due", "60", "--", "sh", "-c", script]);
    let command = job.line().await.parse().unwrap();
    proxy.reset_and_refuse_connections();
    Job::signal(command, libc::SIGUSR1);
    let message = job.stderr_line().await;
    assert!(message.contains("waiting for etcd"), "{message:?}");
    // Longer than closing the client may take.
    tokio::time::sleep(Duration::from_secs(6)).await;
    proxy.end_fault();
    assert_eq!(job.exited().await.code(), Some(3));
    assert_eq!(shell.client.jobs().await.unwrap()[0].reason, "exit code 3");
}
